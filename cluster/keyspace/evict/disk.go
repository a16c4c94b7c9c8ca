package evict

import (
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// Disk is the disk of the node's data. No method may wait for long. Only Evictor.Run calls Limit and Release.
type Disk interface {
	// Limit returns how many bytes of data fit on the disk, given their present number; 0 while the disk is far from full.
	Limit(data int64) int64
	// Release says that the policy evicts nothing, until the next call of Limit.
	Release()
	// Short reports whether writers should wait until the space of deleted keys has returned.
	Short() bool
}

const (
	// diskPause is the longest pause between two checks of the disk.
	diskPause = 100 * time.Millisecond
	// diskPoll is how often a waiting writer checks the disk, and maxDiskWait is how long it waits at most.
	diskPoll, maxDiskWait = 10 * time.Millisecond, 2 * time.Second
	// diskPatience: writers stop waiting once the disk has been short for so long, since its space evidently does not return.
	diskPatience = 10 * time.Second
)

// diskWatch turns a filling disk into a limit of the data. Only Evictor.Run calls follow.
type diskWatch struct {
	o *Options

	waits atomic.Bool // writers wait while the disk is short

	ampleAt time.Time // when the disk was last not short

	sharedAt time.Time // when the next fields were computed
	led      float64   // the share of the slots with keys whose primary this node is
	others   int64     // bytes in the other slots
}

// follow returns the limit that the disk sets for the data; 0 for none.
//
// The limits of the nodes always differ a little. If the node with the lowest limit had to keep it alone, it would evict all keys whose primary
// it is. So a node evicts its own keys only down to their share of its limit.
func (d *diskWatch) follow(evicts bool) (limit int64) {
	disk, now := d.o.Disk, time.Now()
	switch {
	case disk == nil:
		return 0
	case evicts:
		limit = disk.Limit(d.o.bytes())
	default:
		disk.Release()
	}
	if limit == 0 || !disk.Short() || d.ampleAt.IsZero() {
		d.ampleAt = now
	}
	d.waits.Store(limit > 0 && now.Sub(d.ampleAt) < diskPatience)
	if limit == 0 || d.o.bytes() <= limit {
		return limit
	}
	if now.Sub(d.sharedAt) >= idlePause {
		d.sharedAt = now
		d.divide()
	}
	return max(limit, d.others+int64(d.led*float64(limit)))
}

// divide finds out which part of the data has another primary.
func (d *diskWatch) divide() {
	var led, all int
	d.others = 0
	for slot := range object.Slot(object.SlotCount) {
		var bytes int64
		for db := range uint8(d.o.Counts.Databases()) {
			if d.o.hasKeys(db) {
				bytes += d.o.Counts.In(slot, db).Bytes
			}
		}
		if bytes == 0 {
			continue
		}
		all++
		if d.o.Node.IsPrimary(slot) {
			led++
		} else {
			d.others += bytes
		}
	}
	d.led = float64(led) / float64(max(1, all))
}

// short reports whether writers must wait for disk space.
func (d *diskWatch) short() bool { return d.waits.Load() && d.o.Disk.Short() }

// await waits while the disk is short, for maxDiskWait at most.
func (d *diskWatch) await() {
	for waited := time.Duration(0); waited < maxDiskWait && d.short(); waited += diskPoll {
		time.Sleep(diskPoll)
	}
}
