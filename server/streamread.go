package server

import (
	"errors"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/streamcmd"
	"github.com/rondokv/rondo/server/executor"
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
	read, bad := streamcmd.ParseStreamRead(args)
	if bad != "" || !read.Blocks {
		return nil
	}
	return func(b blocking) { (&blockingRead{blocking: b, read: read}).serve() }
}

// blockingRead is XREAD or XREADGROUP with BLOCK. It runs as an ordinary read. If that finds nothing, it runs again whenever one of its streams
// gets an entry, until its time is up.
type blockingRead struct {
	blocking
	read streamcmd.StreamRead
	keys []object.KeyRef
	all  []int // the indexes of its streams
	// wide says that it has many streams in several slots of a cluster. A try of all streams is expensive then.
	wide  bool
	heads *streamcmd.StreamHeads // nil before the first survey
}

// fewStreams is how many streams a blocked read may have without being wide.
const fewStreams = 8

// An entry becomes idle without a write, so a blocked XREADGROUP CLAIM tries again regularly. The interval grows with its streams.
const claimEvery, claimEveryStream = 100 * time.Millisecond, 10 * time.Millisecond

// serve gives the step its reply.
func (b *blockingRead) serve() {
	s := b.s
	b.all = indexes(len(b.read.Keys))
	keys := make([]object.KeyRef, len(b.all))
	for i, name := range b.read.Keys {
		keys[i] = object.KeyRef{DB: b.s.db, Name: name}
	}
	b.keys = keys
	if b.read.Claims {
		b.pollEvery = min(max(claimEvery, time.Duration(len(keys))*claimEveryStream), refreshEvery)
	}
	b.wide = len(keys) > fewStreams && !s.exec.Topology.Standalone() && s.exec.Locate(keys).Several && !s.exec.Linear(keys, b.e.write)
	if !b.wide && (!b.resolveLast() || b.try(b.all)) {
		return
	}
	what := turn.For{Type: object.TypeStream, Grouped: b.read.Grouped, Group: b.read.Queue(), Local: s.exec.Local(keys, b.e.write)}
	waiter := b.join(keys, what)
	if waiter == nil {
		return
	}
	defer waiter.End()
	if b.wide && b.firstWide(waiter) {
		return
	}
	if tried := b.wait(waiter, b.retry); tried {
		b.deliver(b.undoRead)
	}
}

// firstWide is the first try of a wide read. It reports whether the step has its reply.
func (b *blockingRead) firstWide(waiter *cluster.Waiter) bool {
	s := b.s
	s.mode = plainMode // the read of a single stream must not get MOVED
	// It takes its places before the first try, so no second try has to look for entries that came in between.
	for _, i := range waiter.Due() {
		waiter.Empty(i)
	}
	due := b.all
	if sieve := b.sieve(); sieve != nil && (b.read.Grouped || slices.ContainsFunc(b.read.IDs, isLastID)) {
		due = sieve.active(due, false) // it also learns the last ids, and the names of the consumer's rows
	}
	resolved := b.resolveLast()
	s.exec.InTurn = true // it must not yield to itself
	defer func() { s.exec.InTurn = false }()
	return !resolved || b.tryActive(due)
}

// resolveLast replaces each $ of an XREAD with the last id of its stream, so that all tries read from the same place. It returns false if the step
// has an error as its reply.
func (b *blockingRead) resolveLast() bool {
	r := &b.read
	r.IDs = slices.Clone(r.IDs)
	var asked []int
	for i, id := range r.IDs {
		if !isLastID(id) || r.Grouped {
			continue
		}
		if r.IDs[i] = nil; b.heads != nil {
			r.IDs[i] = b.heads.LastID(i)
		}
		if r.IDs[i] == nil {
			asked = append(asked, i)
		}
	}
	if len(asked) == 0 {
		return true
	}
	probes := b.probe("xinfo|stream", len(asked), func(i int) [][]byte { return [][]byte{[]byte("xinfo"), []byte("stream"), r.Keys[asked[i]]} })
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

func isLastID(id []byte) bool { return string(id) == "$" }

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
	done := b.readStreams(streams)
	if done && b.waiter != nil && b.t.Any(wrongType) && !b.read.Grouped {
		// A waiting XREAD passes over a key that has become another type: it may become a stream again.
		ready := slices.DeleteFunc(slices.Clone(streams), func(i int) bool { return !b.readStreams([]int{i}) || b.t.Any(wrongType) })
		done = len(ready) > 0 && b.readStreams(ready) && !b.t.Any(wrongType)
	}
	return done
}

func (b *blockingRead) readStreams(streams []int) bool {
	b.run(b.e, b.read.Args(streams))
	return b.t.Any(b.ends)
}

// retry is a try of a command that waits.
func (b *blockingRead) retry(due []int) bool {
	done := len(due) > 0 && b.tryActive(due)
	if !done {
		for _, i := range due {
			b.waiter.Empty(i)
		}
	}
	return done
}

// sieve returns a sieve for one try; nil if the try must read all streams.
func (b *blockingRead) sieve() *streamSieve {
	sieve, ok := newKeySieve(b.s, b.keys, b.e.write)
	if !ok || !b.wide || b.read.Claims { // a survey does not see idle entries
		return nil
	}
	if b.heads == nil {
		b.heads = streamcmd.NewStreamHeads(&b.read)
	}
	return &streamSieve{keySieve: sieve, heads: b.heads}
}

// A try reads all streams after narrowReads reads of some, or if more than one in narrowShare is active.
const narrowReads, narrowShare = 2, 4

// tryActive is a try of all streams that leaves out the quiet streams if it can. A reply covers more than the due streams, since the streams
// that one transaction has written become due one by one.
func (b *blockingRead) tryActive(due []int) bool {
	sieve := b.sieve()
	if sieve == nil {
		return b.try(b.all)
	}
	active := sieve.active(due, false)
	if len(active) == 0 {
		return false
	}
	sieve.choose(active)
	if b.s.exec.Splits(b.keys, b.e.write) {
		if len(due) < len(b.all) {
			sieve.confirm(false)
		}
		return b.try(sieve.chosen)
	}
	for n := 0; n < narrowReads && len(sieve.chosen)*narrowShare <= len(b.all); n++ {
		done, valid := b.tryChosen(sieve)
		if valid {
			return done
		}
	}
	return b.try(b.all)
}

// tryChosen is a try of the chosen streams. It is valid if an atomic read of all streams could have had its result, and has no effect otherwise.
func (b *blockingRead) tryChosen(sieve *streamSieve) (done, valid bool) {
	if !b.read.Grouped {
		done = b.try(sieve.chosen)
		return done, !done || b.t.Err() != nil || sieve.confirm(true)
	}
	b.s.exec.Confirm = func() error { // a delivery cannot be undone, so the survey comes before the commit
		quiet := sieve.confirm(false)
		if !quiet {
			return cluster.ErrUnconfirmed
		}
		return nil
	}
	defer func() { b.s.exec.Confirm = nil }()
	b.run(b.e, b.read.Args(sieve.chosen))
	valid = !errors.Is(b.t.Err(), cluster.ErrUnconfirmed)
	return valid && b.t.Any(b.ends), valid
}

// splitStreams divides XREAD or XREADGROUP into one part for each slot.
func splitStreams(layout command.Layout, c executor.Invocation) *executor.Scatter {
	r, _ := streamcmd.ParseStreamRead(c.Args) // the parser has refused wrong ones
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
	r, _ := streamcmd.ParseStreamRead(args)
	return r.Delivers(i)
}

// streamSieve divides the streams of a blocking read into those that one try must read, and the rest. See docs/design/streams.md.
type streamSieve struct {
	keySieve
	heads *streamcmd.StreamHeads

	chosen, rest []int // indexes of keys, ascending. The streams of one slot stay together, since a read of one slot is always atomic
}

// active returns those of some streams that may not be quiet. With orChanged, it adds the streams that have changed since their last survey.
func (v *streamSieve) active(streams []int, orChanged bool) []int {
	elements := make([][]byte, len(streams))
	for at, i := range streams {
		elements[at] = v.heads.Reads(i)
	}
	return v.sift(streams, elements, func(i int, in *object.Input, view *object.View) bool {
		quiet, same := v.heads.Look(i, in, view)
		return quiet && (same || !orChanged)
	})
}

// choose moves the slots of some streams from the rest to the chosen streams.
func (v *streamSieve) choose(streams []int) {
	slots := make(map[object.Slot]bool)
	for _, i := range slices.Concat(v.chosen, streams) {
		slots[v.slotOf(v.keys[i])] = true
	}
	v.chosen, v.rest = nil, make([]int, 0, len(v.keys))
	for i, key := range v.keys {
		if slots[v.slotOf(key)] {
			v.chosen = append(v.chosen, i)
		} else {
			v.rest = append(v.rest, i)
		}
	}
}

// confirm reports whether none of the rest is active. It chooses any stream that is.
func (v *streamSieve) confirm(orChanged bool) bool {
	found := v.active(v.rest, orChanged)
	if len(found) > 0 {
		v.choose(found)
	}
	return len(found) == 0
}
