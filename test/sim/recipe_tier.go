package sim

import "github.com/rondokv/rondo/datatype/object"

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
