package object

import "testing"

func TestStampText(t *testing.T) {
	narrow, _ := Era(20).ID().Next(true)
	for era, prefix := range map[EraID]string{0: "", LastEra.ID(): "63/", narrow + 2: "21.2/"} {
		want := prefix + "1700000000000.7@0000000000000001/1"
		if got := (Stamp{HLC: era.At(1_700_000_000_000) + 7, Node: 1, Inc: 1}).String(); got != want {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}
