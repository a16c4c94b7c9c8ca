package object

import (
	"encoding/json"
	"slices"
	"testing"
)

func TestDBSetHoldsEachDatabase(t *testing.T) {
	var first DBSet
	for db := range uint8(DBCount) {
		s := DBSetOf(db)
		if got := slices.Collect(s.All()); !slices.Equal(got, []uint8{db}) || !s.Has(db) || first.Has(db) {
			t.Errorf("the set of %d has %v", db, got)
		}
		if first != FirstDBs(int(db)) {
			t.Errorf("FirstDBs(%d) is %v", db, FirstDBs(int(db)))
		}
		first = first.With(db)
	}
	if first != AllDBs() || first.Has(DBCount) {
		t.Errorf("all databases are %v", first)
	}
}

// Backups of release 0.9 have numbers of 16 bits.
func TestDBSetIsOneJSONNumber(t *testing.T) {
	for text, want := range map[string]DBSet{
		"0": {}, "5": DBSetOf(0, 2), "65535": FirstDBs(16), "170141183460469231731687303715884105729": DBSetOf(0, 127),
	} {
		var got DBSet
		err := json.Unmarshal([]byte(text), &got)
		if written, _ := json.Marshal(want); err != nil || got != want || string(written) != text {
			t.Errorf("%s is read as %v (%v), and written as %s", text, got, err, written)
		}
	}
	for _, text := range []string{"-1", "1.5", "[1]", "340282366920938463463374607431768211456"} {
		if json.Unmarshal([]byte(text), new(DBSet)) == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}
