package cluster

import (
	"bytes"
	"errors"
	"fmt"
	"runtime"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/engine/object"
)

// A call with ReadsLong set may be evaluated without the elements of a long collection: object.KeyState.Long. The caller then reads them
// by Elements, after Finish and before Reset. No partition is locked meanwhile.

// yieldAfter is after how many elements a walk lets others run: about a fifth of a millisecond. Go's scheduler would let it run for 10 ms.
const yieldAfter = 256

// yielding returns fn for a long scan.
func yielding(fn func(key, row []byte) bool) func(key, row []byte) bool {
	seen := 0
	return func(key, row []byte) bool {
		if seen++; seen%yieldAfter == 0 {
			runtime.Gosched()
		}
		return fn(key, row)
	}
}

// request returns the request that the core has run for the call.
func (c *Call) request() *dynamo.Request {
	if c.several {
		return &c.coreRequest.Request
	}
	return &c.Request
}

// Elements are the elements of one type under a key, as they were when a call ran.
type Elements struct {
	snapshot object.Snapshot
	walks    chan struct{}
	row      []byte // engine key of the key row, and the type
	clear    object.Stamp
	at       object.HLC
	next     []byte // where the walk goes on
}

// Elements returns the elements of a key that the call left out: those above clear that live at a time. It may be used until Reset. REQUIRES: the call was
// evaluated on a key that is Long.
func (c *Call) Elements(ref object.KeyRef, kind byte, clear object.Stamp, at object.HLC) *Elements {
	return ElementSource{c.request(), c.part.node.long}.Elements(ref, kind, clear, at)
}

// ElementSource has the elements that the view of an operation has left out.
type ElementSource struct {
	request *dynamo.Request
	reads   *longReads
}

// Elements is as Call.Elements.
func (s ElementSource) Elements(ref object.KeyRef, kind byte, clear object.Stamp, at object.HLC) *Elements {
	row := append(object.AppendRowKey(nil, s.reads.secret, s.request.Slot, ref, nil), kind)
	return &Elements{snapshot: s.request.Snapshot, row: row, clear: clear, at: at, next: row, walks: s.reads.walks}
}

// Next calls fn with the living elements, sorted by name, until it returns false or there are no more. The next call goes on behind the last
// one. name and e are valid during the call of fn only.
func (all *Elements) Next(fn func(name []byte, e *object.ElementRow) bool) (more bool, err error) {
	var bad error
	var e object.ElementRow
	hi := bytes.Clone(all.row)
	hi[len(hi)-1]++
	err = all.snapshot.Scan(all.next, hi, yielding(func(key, row []byte) bool {
		if bad = e.DecodeRow(row); bad != nil {
			return false
		}
		if !all.shows(&e) || fn(key[len(all.row):], &e) {
			return true
		}
		all.next, more = append(bytes.Clone(key), 0), true
		return false
	}))
	if err = errors.Join(err, bad); err != nil {
		return more, fmt.Errorf("read elements: %w", err)
	}
	return more, nil
}

// shows reports whether an element lives, and gives one that counts its value.
func (all *Elements) shows(e *object.ElementRow) bool {
	if e.Key == nil {
		return e.Alive(all.clear, all.at)
	}
	v, ok := e.Shown(all.row[len(all.row)-1], all.clear, all.at)
	*e = object.ElementRow{Stamp: e.Stamp, Value: v}
	return ok
}

// Each calls fn with all living elements, sorted by name, until it returns false. Only Sizes.Walks calls run at the same time.
func (all *Elements) Each(fn func(name []byte, e *object.ElementRow) bool) error {
	all.walks <- struct{}{}
	defer func() { <-all.walks }()
	all.next = all.row
	_, err := all.Next(fn)
	return err
}
