package object

import "testing"

// A count and the clear that it holds for go together, also when an expiry passes among the elements after they were counted.
func TestCounted(t *testing.T) {
	at := func(ms int64) Stamp { return Stamp{HLC: HLCOf(ms), Node: 1, Inc: 1} }
	k := KeyState{Row: KeyRow{
		Tombstone: at(10), Expiry: Expiry{Stamp: at(11), At: 50}, HasElements: true,
		Summaries: []Summary{{Kind: SubHashField, Floor: at(10), Count: 3, Digest: 9, Oldest: at(20), Latest: at(80)}},
	}}
	for _, c := range []struct {
		now   int64
		count uint64
		clear Stamp
	}{{40, 3, at(10)}, {60, 3, at(10)}} {
		k.Look(HLCOf(c.now))
		if s, _ := k.Counted(SubHashField); s.Count != c.count || s.Floor != c.clear || k.Alive() != int(c.count) {
			t.Errorf("at %d: %d above %v, %d alive", c.now, s.Count, s.Floor, k.Alive())
		}
		if s, _ := k.Counted(SubSetMember); s.Count != 0 || s.Floor != k.Clear {
			t.Errorf("at %d: %d members above %v", c.now, s.Count, s.Floor)
		}
	}
	if !at(20).Before(k.Clear) {
		t.Error("the expiry does not fall among the elements")
	}
	k.Row.Expiry.At = 90
	k.Look(HLCOf(100))
	if s, _ := k.Counted(SubHashField); s.Count != 0 || s.Floor != k.Clear {
		t.Errorf("after the latest element: %+v", s)
	}
}
