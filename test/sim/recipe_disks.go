package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// fullNews is how late peers learn that a disk is full, or has space again.
	fullNews = 50 * millisecond
	// garbage is a row that fails its checksum.
	garbage = "damaged"
)

// diskFaults fills several disks at once, and damages the registers of nodes that crash. Its methods take a nil receiver.
//
// A register cannot always be fetched: two owners may be damaged, or an owner may be gone. So a later crash can make the old rows readable again.
// That is safe, since the node has not voted in between.
type diskFaults struct {
	w     *world
	r     rng
	ended bool
}

// damagedRegister has the rows of a register before the damage, the head first.
type damagedRegister []object.Write

func (d *diskFaults) start() {
	if d != nil {
		d.w.after(d.r.around(second), nil, d.strike)
	}
}

func (d *diskFaults) strike() {
	w := d.w
	if d.ended {
		return
	}
	d.start()
	if d.r.chance(0.6) {
		oneOf(d.r, w.nodes...).crash(d.r, 5*millisecond)
		return
	}
	for _, n := range w.nodes {
		if d.r.chance(0.8) {
			n.short = [2]Time{w.now, w.now + d.r.around(second)}
			w.after(d.r.around(second), n, diskView{n}.purge)
		}
	}
}

// refuses reports whether a full disk refuses the batch of a partition's step.
func (d *diskFaults) refuses(n *node, part *dynamo.Partition) bool {
	if d == nil || !(diskView{n}).Full(n.id) {
		return false
	}
	if !part.MayUseReserve() {
		return true
	}
	d.w.totals.effects[reserved]++
	return false
}

// crashed is called with the store of a node that has just crashed.
func (d *diskFaults) crashed(n *node) {
	if d == nil {
		return
	}
	d.forgetFetched(n)
	switch changes := d.r.chance(0.5); {
	case d.ended, changes && len(n.damaged) > 0:
		d.store(n, slices.Concat(n.damaged...))
		n.damaged = nil
	case changes:
		d.damage(n)
	}
}

func (d *diskFaults) damage(n *node) {
	var writes []object.Write
	span := register.Span()
	err := n.store.Scan(span.Lo, span.Hi, func(key, row []byte) bool {
		w := object.Write{Key: bytes.Clone(key)}
		if isHead := len(key) == len(span.Lo)+2; isHead {
			n.damaged, w.Row = append(n.damaged, nil), []byte(garbage)
		}
		last := &n.damaged[len(n.damaged)-1]
		writes, *last = append(writes, w), append(*last, object.Write{Key: w.Key, Row: bytes.Clone(row)})
		return true
	})
	if err != nil {
		panic(err)
	}
	d.store(n, writes)
}

func (d *diskFaults) forgetFetched(n *node) {
	before := len(n.damaged)
	n.damaged = slices.DeleteFunc(n.damaged, func(rows damagedRegister) bool {
		head, err := n.store.Get(nil, rows[0].Key)
		return err == nil && string(head) != garbage
	})
	d.w.totals.effects[refetched] += uint64(before - len(n.damaged))
}

func (*diskFaults) store(n *node, writes []object.Write) {
	_, err := n.store.Apply(writes)
	if err == nil {
		err = n.store.Sync()
	}
	if err != nil {
		panic(err)
	}
}

// end makes all registers readable again.
func (d *diskFaults) end() {
	if d == nil {
		return
	}
	d.ended = true
	for _, n := range d.w.nodes {
		d.forgetFetched(n)
		if n.up && len(n.damaged) > 0 {
			n.die(n.store.Unsynced(), millisecond)
		} else if !n.up {
			d.crashed(n)
		}
	}
}

// diskView implements local.Disks for a node.
type diskView struct{ n *node }

func (v diskView) Full(id object.NodeID) bool {
	w := v.n.w
	at, short := w.now, w.nodeOf(id).short
	if id != v.n.id {
		at -= fullNews
	}
	return w.phase == chaos && short[0] <= at && at < short[1]
}

func (v diskView) RecentlyFull() bool { return v.n.w.phase == chaos && v.n.short[1] != 0 }
func (v diskView) CanCatchUp() bool   { return v.n.index%2 == 0 }

func (v diskView) purge() {
	for p := range v.n.parts {
		v.n.step(p, (*dynamo.Partition).BeginPurge)
	}
}

// tierFaults makes reads of keys and elements fail for a while, on one node or on all nodes. Each read draws anew whether it fails, since a
// cache can evict a block between two reads. Its methods take a nil receiver.
type tierFaults struct {
	w *world
	r rng

	only  *node // nil: all nodes
	until Time
	share float64
}

func (f *tierFaults) start() {
	if f == nil || f.w.phase != chaos {
		return
	}
	lasts := f.r.log(5*millisecond, second)
	f.only, f.until, f.share = oneOf(f.r, nil, oneOf(f.r, f.w.nodes...)), f.w.now+lasts, oneOf(f.r, 0.05, 0.15, 0.3, 1)
	f.w.after(lasts+f.r.around(lasts), nil, f.start)
}

// fails reports whether a read at a key fails.
func (f *tierFaults) fails(n *node, key []byte) bool {
	if f == nil || f.w.phase != chaos || f.w.now >= f.until || f.only != nil && f.only != n || key[0] != object.SpaceData {
		return false
	}
	failed := f.r.chance(f.share)
	f.w.totals.effects[failedReads] += b2u(failed)
	return failed
}

// scan runs a scan, which may fail after its first rows.
func (f *tierFaults) scan(n *node, scan func(lo, hi []byte, fn func(key, row []byte) bool) error, span object.Span, fn func(key, row []byte) bool) error {
	failing := f.fails(n, span.Lo)
	if !failing {
		return scan(span.Lo, span.Hi, fn)
	}
	wanted := true
	err := scan(span.Lo, span.Hi, func(key, row []byte) bool {
		cached := f.r.chance(0.5)
		wanted = !cached || fn(key, row)
		return cached && wanted
	})
	if wanted {
		return object.ErrUnreachable
	}
	return err
}
