package counter

import (
	"testing"

	"github.com/rondokv/rondo/cluster"
)

// Every level has an index of its own, and the index gives the level back.
func TestLevelIndex(t *testing.T) {
	seen := map[uint8]cluster.Level{}
	for _, sloppy := range []bool{false, true} {
		var all []cluster.Level
		for n := range cluster.MaxReplicas {
			all = append(all, cluster.Level{Level: cluster.LevelName(n + 1), Sloppy: sloppy})
		}
		for n := cluster.LevelAny; n <= cluster.LevelEachQuorum; n++ {
			all = append(all, cluster.Level{Level: n, Sloppy: sloppy})
		}
		for _, l := range all {
			i := LevelIndex(l)
			if old, twice := seen[i]; twice || i == 0 || int(i) >= levelIndexes || LevelAt(int(i)) != l {
				t.Errorf("%v: index %d, also of %v, is %v", l, i, old, LevelAt(int(i)))
			}
			seen[i] = l
		}
	}
	if i := LevelIndex(cluster.Level{}); i != 0 {
		t.Errorf("no level has index %d", i)
	}
}
