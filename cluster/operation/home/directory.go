package home

import (
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// A key is hot after hotConflicts conflicts, each within coolAfter of the conflict before. One conflict may be chance.
	hotConflicts = 2
	coolAfter    = 1000 * timing.Millisecond
	// records is the size of a directory. A key whose record another key uses is not followed.
	records = 1 << 14
)

// Directory is one node's knowledge of hot keys and their homes. The zero Directory is empty. Calls must not overlap.
//
// The first home of a key is its own slot. Hot keys that meet in a transaction take the lowest of their homes, so all keys of a queue come
// to one home, on all nodes.
type Directory struct{ records []record }

type record struct {
	id        locks.Key
	coolAt    timing.Time
	running   int32 // transactions of this node's clients
	home      wire.Home
	conflicts uint8
}

// key is a key that a transaction has declared or found.
type key struct {
	id      locks.Key
	slot    object.Slot
	running bool // it counts in its record
}

// recordOf returns the record of a key, or nil.
func (d *Directory) recordOf(now timing.Time, k key) *record {
	if d.records == nil {
		d.records = make([]record, records)
	}
	r := d.place(k)
	switch cool := now >= r.coolAt; {
	case r.id != k.id && (r.running > 0 || !cool && r.hot()):
		return nil
	case r.id != k.id || cool:
		*r = record{id: k.id, running: r.running, home: wire.HomeAt(k.slot)}
	}
	return r
}

func (d *Directory) place(k key) *record { return &d.records[(k.id>>8^k.id)%records] }

func (r *record) hot() bool { return r.conflicts >= hotConflicts }

func (r *record) conflict(now timing.Time, rival wire.Home) {
	r.conflicts, r.coolAt, r.home = min(r.conflicts+1, hotConflicts), now+coolAfter, r.home.Min(rival)
}

// begin counts a transaction as running, and returns its home; zero if no key is hot. It may be called again with further keys.
// REQUIRES: the keys differ.
func (d *Directory) begin(now timing.Time, keys []key) wire.Home {
	for i := range keys {
		if keys[i].running {
			continue
		}
		r := d.recordOf(now, keys[i])
		if r == nil {
			continue
		}
		if r.running > 0 {
			r.conflict(now, 0)
		}
		r.running, keys[i].running = r.running+1, true
	}
	return d.unite(now, keys, 0)
}

// end takes back begin.
func (d *Directory) end(keys []key) {
	for _, k := range keys {
		if k.running {
			d.place(k).running--
		}
	}
}

// conflict notes that another transaction has wanted a key at the same time.
func (d *Directory) conflict(now timing.Time, k key, rival wire.Home) {
	if r := d.recordOf(now, k); r != nil {
		r.conflict(now, rival)
	}
}

// unite gives the hot keys the lowest of their homes and of another home, and returns it.
func (d *Directory) unite(now timing.Time, keys []key, home wire.Home) wire.Home {
	for pass := 0; pass == 0 || pass == 1 && home != 0; pass++ {
		for _, k := range keys {
			if r := d.recordOf(now, k); r != nil && r.hot() {
				home = home.Min(r.home)
				r.home = home
			}
		}
	}
	return home
}
