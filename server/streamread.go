package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster/turn"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/counter"
)

// streamRows are the rows that the commands on streams have in this package.
func streamRows() []row {
	reads := &driver{split: splitStreams, waits: readWaits}
	return []row{
		{name: "xread", driver: reads},
		{name: "xreadgroup", driver: reads},
		{name: "xgroup|help", run: helpCommand},
		{name: "xinfo|help", run: helpCommand},
	}
}

// readWaits returns nil for a read without BLOCK, and for wrong arguments, which the parser then refuses.
func readWaits(args [][]byte) func(blocking) {
	read, bad := command.ParseStreamRead(args)
	if bad != "" || !read.Blocks {
		return nil
	}
	return func(b blocking) { (&blockingRead{blocking: b, read: read}).serve() }
}

// blockingRead is XREAD or XREADGROUP with BLOCK. It runs as an ordinary read. If that finds nothing, it runs again whenever one of its streams
// gets an entry, until its time is up.
type blockingRead struct {
	blocking
	read command.StreamRead
	all  []int // the indexes of its streams
}

// serve gives the step its reply.
func (b *blockingRead) serve() {
	b.all = indexes(len(b.read.Keys))
	if !b.resolveLast() || b.try(b.all) {
		return
	}
	keys := make([]object.KeyRef, len(b.all))
	for i, name := range b.read.Keys {
		keys[i] = object.KeyRef{DB: b.s.db, Name: name}
	}
	b.wait(keys, turn.For{Type: object.TypeStream, Grouped: b.read.Grouped, Group: string(b.read.Group)}, b.retry)
}

// resolveLast replaces each $ of an XREAD with the last id of its stream, so that all tries read from the same place. It returns false if the step
// has an error as its reply.
func (b *blockingRead) resolveLast() bool {
	r := &b.read
	var asked []int
	for i, id := range r.IDs {
		if string(id) == "$" && !r.Grouped {
			asked = append(asked, i)
		}
	}
	if len(asked) == 0 {
		return true
	}
	probes := b.probe("xinfo|stream", len(asked), func(i int) [][]byte { return [][]byte{[]byte("xinfo"), []byte("stream"), r.Keys[asked[i]]} })
	r.IDs = slices.Clone(r.IDs)
	ok := true
	for i, at := range asked {
		t := &probes[i]
		if t.call.Err != nil && ok {
			b.t.reply, _ = b.s.failed(t.call.Err, counter.Read, t.level)
			ok = false
		}
		r.IDs[at] = lastIDOf(&t.reply)
		t.clear()
	}
	return ok
}

// lastIDOf returns the last id in a reply of XINFO STREAM. A key that is no stream yet is read from its start.
func lastIDOf(info *resp.Value) []byte {
	for i := 0; i < len(info.Elems); i += 2 {
		if info.Elems[i].Str == "last-generated-id" {
			return []byte(info.Elems[i+1].Str)
		}
	}
	return []byte("0-0")
}

// try reads some of the streams, and reports whether the step has its reply.
func (b *blockingRead) try(streams []int) bool {
	b.run(b.e, b.read.Args(streams))
	w := b.t.parts
	if w == nil {
		return b.ends(b.t)
	}
	return slices.ContainsFunc(w.parts, func(p part) bool { return b.ends(p.step) })
}

// retry is a try of a command that waits. It reads all streams, whichever are due.
func (b *blockingRead) retry(due []int) bool {
	if len(due) == 0 {
		return false
	}
	done := b.try(b.all)
	if done && b.wrongType() && !b.read.Grouped {
		// XREAD passes over a key that has become another type: it may become a stream again.
		done = slices.ContainsFunc(due, func(i int) bool { return b.try([]int{i}) && !b.wrongType() })
	}
	if !done {
		for _, i := range due {
			b.waiter.Empty(i)
		}
	}
	return done
}

// wrongType reports whether the last try has met a key of another type.
func (b *blockingRead) wrongType() bool {
	if w := b.t.parts; w != nil {
		return slices.ContainsFunc(w.parts, func(p part) bool { return p.step.wrongType() })
	}
	return b.t.wrongType()
}

// splitStreams divides XREAD or XREADGROUP into one part for each slot.
func splitStreams(layout command.Layout, e *entry, args [][]byte, db uint8) *scattered {
	r, _ := command.ParseStreamRead(args) // the parser has refused wrong ones
	w := &scattered{kind: e.split, write: e.write, keys: len(r.Keys)}
	w.join = func() resp.Value { return gatherStreams(w, r.Keys) }
	index := make(map[object.Slot]int)
	for i, name := range r.Keys {
		slot := layout.Slot(object.KeyRef{DB: db, Name: name})
		at, ok := index[slot]
		if !ok {
			at = len(w.parts)
			index[slot] = at
			w.parts = append(w.parts, part{slot: slot})
		}
		w.parts[at].at = append(w.parts[at].at, i)
	}
	for i := range w.parts {
		w.parts[i].args = r.Args(w.parts[i].at)
	}
	return w
}

// gatherStreams joins the replies of the parts, in the order of the arguments. New entries that XREADGROUP has delivered are returned even if
// another part has failed: the group would not deliver them again.
func gatherStreams(w *scattered, names [][]byte) resp.Value {
	byKey, delivered := make([][]resp.Value, w.keys), false
	for i := range w.parts {
		left := w.parts[i].reply.Elems
		for j, at := range w.parts[i].at {
			if len(left) > 0 && left[0].Str == string(names[at]) {
				delivered = delivered || w.write && len(left[1].Elems) > 0 && delivers(w.parts[i].args, j)
				byKey[at], left = left[:2], left[2:]
			}
		}
	}
	if i := slices.IndexFunc(w.parts, func(p part) bool { return p.reply.IsError() }); i >= 0 && !delivered {
		if lost := slices.IndexFunc(w.parts, func(p part) bool { return p.reply.IsError() && p.known == unknown }); lost >= 0 {
			i = lost
		}
		return w.parts[i].reply
	}
	if found := slices.Concat(byKey...); len(found) > 0 {
		return resp.Keyed(found...)
	}
	return resp.NilArray()
}

// delivers reports whether the XREADGROUP of a part takes new entries from its i-th stream.
func delivers(args [][]byte, i int) bool {
	r, _ := command.ParseStreamRead(args)
	return r.Delivers(i)
}
