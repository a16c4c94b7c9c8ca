package keycount

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
)

// remoteHost has no stored counts, and takes a second to read data rows.
type remoteHost struct {
	inventory.Host
	filled bool
}

func (h remoteHost) Scan(lo, _ []byte, fn func(key, row []byte) bool) error {
	if lo[0] == object.SpaceData {
		<-time.After(time.Second)
		if h.filled {
			fn(lo, nil)
		}
	}
	return nil
}

func TestOpenInventoriesOverlapsReads(t *testing.T) {
	for _, partitions := range []object.Slot{1, 100} {
		synctest.Test(t, func(t *testing.T) {
			options := make([]inventory.Options, partitions)
			for i := range partitions {
				options[i] = inventory.Options{Host: remoteHost{filled: i%3 == 0}, First: i, End: i + 1}
			}
			began := time.Now()
			for i, o := range openInventories(options) {
				if o.Err != nil || o.Partition.Counting() != (i%3 == 0) {
					t.Errorf("partition %d: counting %t, error %v", i, o.Partition.Counting(), o.Err)
				}
			}
			if took := time.Since(began); took > 10*time.Second {
				t.Errorf("%d partitions took %v of simulated time", partitions, took)
			}
		})
	}
}
