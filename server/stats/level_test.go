package stats

import (
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
)

// Every level has an index of its own, and the index gives the level back.
func TestLevelIndex(t *testing.T) {
	seen := map[uint8]quorum.Choice{}
	for _, sloppy := range []bool{false, true} {
		var all []quorum.Choice
		for n := range quorum.MaxReplicas {
			all = append(all, quorum.Choice{Level: quorum.Level(n + 1), Sloppy: sloppy})
		}
		for n := quorum.Any; n <= quorum.EachQuorum; n++ {
			all = append(all, quorum.Choice{Level: n, Sloppy: sloppy})
		}
		for _, l := range all {
			i := LevelIndex(l)
			if old, twice := seen[i]; twice || i == 0 || int(i) >= levelIndexes || LevelAt(int(i)) != l {
				t.Errorf("%v: index %d, also of %v, is %v", l, i, old, LevelAt(int(i)))
			}
			seen[i] = l
		}
	}
	if i := LevelIndex(quorum.Choice{}); i != 0 {
		t.Errorf("no level has index %d", i)
	}
}
