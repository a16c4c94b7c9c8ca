package server

import (
	"slices"

	"github.com/rondokv/rondo/cluster/turn"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/executor"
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
	// wide says that it has many streams in several slots of a cluster. A try of all streams is expensive then.
	wide bool
}

// fewStreams is how many streams a blocked read may have without being wide.
const fewStreams = 8

// serve gives the step its reply.
func (b *blockingRead) serve() {
	s := b.s
	b.all = indexes(len(b.read.Keys))
	keys := make([]object.KeyRef, len(b.all))
	for i, name := range b.read.Keys {
		keys[i] = object.KeyRef{DB: b.s.db, Name: name}
	}
	b.wide = len(keys) > fewStreams && !s.exec.Topology.Standalone() && s.exec.Locate(keys).Several && !s.exec.Linear(keys, b.e.write)
	if !b.resolveLast() || !b.wide && b.try(b.all) {
		return
	}
	waiter := s.srv.node.Wait(keys, turn.For{Type: object.TypeStream, Grouped: b.read.Grouped, Group: string(b.read.Group)}, s.srv.opt.Layout.Slot)
	defer waiter.End()
	if b.wide {
		s.mode = plainMode // the read of a single stream must not get MOVED
		// It takes its places before the first try, so no second try has to look for entries that came in between.
		for _, i := range waiter.Due() {
			waiter.Empty(i)
		}
		s.exec.InTurn = true // it must not yield to itself
		done := b.try(b.all)
		s.exec.InTurn = false
		if done {
			return
		}
	}
	b.wait(waiter, b.retry)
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
		if t.Err() != nil && ok {
			b.t.Reply = b.s.exec.Fail(t, t.Err()).Reply
			ok = false
		}
		r.IDs[at] = lastIDOf(&t.Reply)
		t.Reset()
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
	return b.t.Any(b.ends)
}

// retry is a try of a command that waits. It reads all streams, since the streams that one transaction has written become due one by one.
func (b *blockingRead) retry(due []int) bool {
	if len(due) == 0 {
		return false
	}
	done := b.try(b.all)
	if done && b.t.Any(wrongType) && !b.read.Grouped {
		// XREAD passes over a key that has become another type: it may become a stream again.
		ready := slices.DeleteFunc(slices.Clone(b.all), func(i int) bool { return !b.try([]int{i}) || b.t.Any(wrongType) })
		done = len(ready) > 0 && b.try(ready) && !b.t.Any(wrongType)
	}
	if !done {
		for _, i := range due {
			b.waiter.Empty(i)
		}
	}
	return done
}

// splitStreams divides XREAD or XREADGROUP into one part for each slot.
func splitStreams(layout command.Layout, c executor.Invocation) *executor.Scatter {
	r, _ := command.ParseStreamRead(c.Args) // the parser has refused wrong ones
	w := new(executor.Scatter)
	w.Join = func() resp.Value { return gatherStreams(w, r.Keys, c.Command.Write) }
	index := make(map[object.Slot]int)
	for i, name := range r.Keys {
		slot := layout.Slot(object.KeyRef{DB: c.DB, Name: name})
		at, ok := index[slot]
		if !ok {
			at = len(w.Parts)
			index[slot] = at
			w.Parts = append(w.Parts, executor.Part{Slot: slot})
		}
		w.Parts[at].Keys = append(w.Parts[at].Keys, i)
	}
	for i := range w.Parts {
		w.Parts[i].Args = r.Args(w.Parts[i].Keys)
	}
	return w
}

// gatherStreams joins the replies of the parts, in the order of the arguments. New entries that XREADGROUP has delivered are returned even if
// another part has failed: the group would not deliver them again.
func gatherStreams(w *executor.Scatter, names [][]byte, write bool) resp.Value {
	byKey, delivered := make([][]resp.Value, len(names)), false
	for i := range w.Parts {
		left := w.Parts[i].Reply.Elems
		for j, at := range w.Parts[i].Keys {
			if len(left) > 0 && left[0].Str == string(names[at]) {
				delivered = delivered || write && len(left[1].Elems) > 0 && delivers(w.Parts[i].Args, j)
				byKey[at], left = left[:2], left[2:]
			}
		}
	}
	if i := slices.IndexFunc(w.Parts, func(p executor.Part) bool { return p.Reply.IsError() }); i >= 0 && !delivered {
		if lost := slices.IndexFunc(w.Parts, func(p executor.Part) bool { return p.Reply.IsError() && p.Outcome == executor.Unknown }); lost >= 0 {
			i = lost
		}
		return w.Parts[i].Reply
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
