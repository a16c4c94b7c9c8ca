package locks

import (
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// on returns a candidate with one key for each letter.
func on(letters string) (c Candidate) {
	for _, name := range []byte(letters) {
		c.Keys = append(c.Keys, KeyOf(object.Secret{}, object.KeyRef{Name: []byte{name}}))
	}
	return c
}

func TestSelect(t *testing.T) {
	atAll, half, huge := on("a"), on("a"), on("a")
	atAll.Class.Write.Level, half.Bytes, huge.Bytes = quorum.All, MaxBatchBytes/2+1, MaxBatchBytes
	for _, c := range []struct {
		name    string
		waiting []Candidate
		want    []int
	}{
		{"no common key", []Candidate{on("a"), on("b")}, nil},
		{"one common key", []Candidate{on("ab"), on("x"), on("cb")}, []int{0, 2}},
		{"a chain", []Candidate{on("ab"), on("bc"), on("cd")}, []int{0, 1, 2}},
		{"a chain through a later member", []Candidate{on("ab"), on("cd"), on("bc")}, []int{0, 1, 2}},
		{"another class", []Candidate{atAll, on("a"), atAll}, []int{0, 2}},
		{"the first runs alone", []Candidate{{}, on("a"), on("a")}, nil},
		{"the second runs alone", []Candidate{on("a"), {}, on("a")}, []int{0, 2}},
		{"too many bytes", []Candidate{on("a"), half, half, on("a")}, []int{0, 1, 3}},
		{"the first is large", []Candidate{huge, on("a")}, nil},
	} {
		if got := SelectBatch(len(c.waiting), func(i int) Candidate { return c.waiting[i] }); !slices.Equal(got, c.want) {
			t.Errorf("%s: the members are %v, want %v", c.name, got, c.want)
		}
	}
}

func TestSelectStopsAtAFullBatch(t *testing.T) {
	described := 0
	members := SelectBatch(100*MaxBatchMembers, func(int) Candidate {
		described++
		return on("a")
	})
	if len(members) != MaxBatchMembers || described != MaxBatchMembers {
		t.Errorf("%d members of %d described candidates, want %d of each", len(members), described, MaxBatchMembers)
	}
}

func TestKeySetAgreesWithAMap(t *testing.T) {
	r := rand.New(rand.NewPCG(1, 2))
	var set KeySet
	for range 200 {
		set.Clear()
		twin := map[Key]bool{}
		for range 1 << r.IntN(11) {
			k := KeyOf(object.Secret{}, object.KeyRef{DB: uint8(r.IntN(3)), Name: []byte(strconv.Itoa(r.IntN(300)))})
			if set.Has(k) != twin[k] || set.Len() != len(twin) {
				t.Fatalf("Has is %t among %d keys, want %t among %d", set.Has(k), set.Len(), twin[k], len(twin))
			}
			set.Add([]Key{k})
			twin[k] = true
		}
	}
}

func TestKeySetKeepsOnlyASmallTable(t *testing.T) {
	var set KeySet
	few := on("abc").Keys
	if n := testing.AllocsPerRun(10, func() { set.Add(few); set.Release() }); n != 0 {
		t.Errorf("a set of few keys takes %v allocations for each use", n)
	}
	set.Add(on("abcdefghijklmnopqrstuvwxyz0123456789").Keys)
	set.Release()
	if len(set.slots) > keptSlots {
		t.Errorf("an idle set has %d slots", len(set.slots))
	}
}
