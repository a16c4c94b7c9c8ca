package span

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/dynamo/txn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// committer takes an attempt that was evaluated through two-phase commit.
type committer struct {
	*attempt
	readers []*part  // the slots that were only read
	writers []*part  // the first is the home slot
	steps   []*Call  // by writer: the Commit, and the Prepares
	carrier *stepper // nil: Prepare, Check and Commit are Calls
}

func commit(a *attempt) error {
	c := committer{attempt: a}
	keys, written := a.Op.Reads().Keys, a.assembly.Written()
	a.releaseUnchanged(c.chooseHome(c.sortParts(keys, written)))
	err := c.makeEntries(keys, written)
	if err == nil {
		err = c.prepare()
	}
	if err == nil {
		err = c.validate()
	}
	if err == nil {
		err = c.addReplies()
	}
	if err != nil {
		a.release(slices.Concat(c.readers, c.writers))
		return err
	}
	if len(c.writers) == 0 {
		return nil
	}
	committed, met, err := c.decide()
	if !committed {
		if mayTakeEffect(err) {
			c.writers = nil
		}
		a.release(slices.Concat(c.readers, c.writers))
		return err
	}
	a.releaseUnchanged(c.readers)
	if !c.finish() || !met {
		return timeout(request.Unknown)
	}
	return nil
}

func mayTakeEffect(err error) bool {
	t, ok := errors.AsType[*request.TimeoutError](err)
	return ok && t.Progress == request.Unknown
}

// sortParts finds the readers and the writers, and returns the slots that were not touched.
func (c *committer) sortParts(keys []object.KeyRef, written []bool) (untouched []*part) {
	n := len(c.parts)
	c.writers, c.Touched = make([]*part, 0, n), make([]object.Slot, 0, n)
	for i := range written {
		p := c.keys[nameOf(keys[i])].part
		p.touched, p.changed = true, p.changed || written[i]
	}
	for _, p := range c.parts {
		switch {
		case !p.touched:
			untouched = append(untouched, p)
			continue
		case p.changed:
			c.writers, c.Written = append(c.writers, p), append(c.Written, p.slot)
		default:
			c.readers = append(c.readers, p)
		}
		c.Touched = append(c.Touched, p.slot)
	}
	return untouched
}

// makeEntries makes the step of each writer. Two slots may share a register, so each entry is named by a stamp of its own.
func (c *committer) makeEntries(keys []object.KeyRef, written []bool) error {
	if len(c.writers) == 0 {
		return nil
	}
	delay := uint32(c.delay() / timing.Millisecond)
	frees := c.assembly.Frees()
	c.steps = make([]*Call, 0, len(c.writers))
	sync := c.assembly.NeedsSync()
	for i, p := range c.writers {
		e := wire.NewSpanEntry()
		e.Stamp, e.Last, e.Slot = c.stamp.Tick(i), c.stamp.Tick(c.ticks-1).HLC, p.slot
		e.Sync, e.Linear = sync, c.WriteLevel.Level == quorum.Linear
		*e.Span = wire.Span{ID: c.id, Prepared: true, Home: c.writers[0].slot}
		call := p.newCall(c.WriteLevel, wire.Step{Kind: wire.StepPrepare, ID: c.id, Token: p.token, Delay: delay, Frees: frees, Entry: e})
		c.steps, p.step = append(c.steps, call), &call.Step.Step
	}
	home := &c.steps[0].Step
	home.Kind, home.Entry.Span.Prepared, home.Entry.Span.Others = wire.StepCommit, false, slotsOf(c.writers[1:])
	for i := range written {
		if s := c.keys[nameOf(keys[i])].part.step; s != nil {
			if err := c.assembly.AddKey(s, i, keys[i], written[i]); err != nil {
				return err
			}
		}
	}
	if err := c.addRecords(); err != nil {
		return err
	}
	largest := 0
	for _, call := range c.steps {
		size := call.Step.Entry.Size()
		c.bytes, largest = c.bytes+size, max(largest, size)
	}
	if err := c.checkBytes(); err != nil || largest <= request.MaxSendBytes {
		return err
	}
	return request.ErrTooLarge
}

// addRecords gives each entry what the readers of the outbox need.
func (c *committer) addRecords() error {
	if c.Options.Outbox.NeedsParts() {
		cut, err := c.issue(0, 1) // the evaluation may have taken long
		if err != nil {
			return err
		}
		for _, p := range c.writers {
			r := p.record()
			r.Cut, r.Parts = cut.HLC, uint16(len(c.writers))
		}
	}
	events, err := c.assembly.Events()
	for i := range events {
		l := c.keys[nameOf(events[i].Key)]
		if l == nil || l.part.step == nil { // the command has changed nothing
			continue
		}
		r := l.part.record()
		r.Events = events[i].Append(r.Events)
	}
	return err
}

// record returns the record of a writer's entry, which it may create. The slot's primary owns it, because it orders the other writes of the keys.
func (p *part) record() *wire.Record {
	e := p.step.Entry
	if e.Record == nil {
		e.Record = &wire.Record{Stamp: e.Stamp, Owner: p.lender}
	}
	return e.Record
}

// delay returns how much longer than usual a prepared entry waits for its coordinator.
//
// A slot that finishes by itself proves only a majority. At a higher level, the client would then get a timeout.
func (c *committer) delay() timing.Time {
	d := timing.Time(len(c.Touched))*timePerSlot + timing.CarryTime(c.bytes)
	if !txn.MajorityMeets(c.WriteLevel.Level) {
		d += c.Timeout
	}
	return d
}

// prepare makes sure of all slots but the home slot. Readers keep their keys until the commit, so that a plain read, which takes no lock,
// cannot come after a later write of these keys and yet before this transaction.
func (c *committer) prepare() error {
	calls := slices.Clone(c.steps[min(len(c.steps), 1):])
	for _, p := range c.readers {
		calls = append(calls, p.newCall(atQuorum(), wire.Step{Kind: wire.StepCheck, ID: c.id, Token: p.token, Last: len(c.writers) == 0}))
	}
	c.carrier = c.newCarrier()
	for some := range slices.Chunk(calls, window) {
		if err := c.runCalls(c.carry(some), (*Call).failure); err != nil {
			return err
		}
		if err := c.checkTime(); err != nil {
			return err
		}
	}
	return nil
}

// validate runs the Validation, if there is one. REQUIRES: prepare has succeeded.
func (c *committer) validate() error {
	valid := c.Validation == nil || c.Validation.Holds()
	if !valid {
		return ErrInvalid
	}
	return nil
}

// assertPrepared checks all that a decision relies on.
func (c *committer) assertPrepared() {
	invariants.Assert(!c.void && c.failed == nil && c.discovery.guesses == 0, "span: an evaluation is committed that has not run under all its locks")
	invariants.Assert(len(c.writers) <= c.ticks, "span: an entry has a stamp that the clock has not issued")
	for _, call := range c.steps[1:] {
		invariants.Assert(call.failure() == nil, "span: a transaction is decided before all its slots are prepared")
	}
}

// decide commits at the home slot, and asks for the outcome if that fails. met says that the home slot's rows meet the level.
func (c *committer) decide() (committed, met bool, err error) {
	if invariants.Enabled {
		c.assertPrepared()
	}
	call := c.steps[0]
	wait := patience*c.Timeout + 2*timing.CarryTime(call.Step.Bytes())
	end, until := c.host.Time()+wait, c.host.Now().Add(int64((wait+c.Timeout)/timing.Millisecond)).EndOfMilli()
	call.Step.Entry.Span.Until = until
	var failures pauses
	for cause := errLost; ; {
		c.runDecision(call)
		switch err := call.failure(); {
		case err == nil:
			return true, call.Step.Reply.Verdict == wire.VerdictDone || txn.MajorityMeets(c.WriteLevel.Level), nil
		case errors.Is(err, errLost) && c.host.Now() <= until: // later the decision may have been dropped, and the reply has brought that clock
			return false, false, cause
		case call.Err == nil, c.host.Time() > end, !failures.sleep(c.host):
			return false, false, timeout(request.Unknown)
		case call.Step.Kind == wire.StepCommit:
			if _, late := errors.AsType[*request.TimeoutError](err); !late {
				cause = err
			}
		}
		call = newCall(call.Slot, atQuorum(), wire.Step{Kind: wire.StepOutcome, ID: c.id, Last: true})
	}
}

// entriesSuffice reports whether the client's later reads will meet the prepared entries. REQUIRES: prepare has succeeded.
func (c *committer) entriesSuffice() bool {
	prepares := c.steps[1:]
	enough := !slices.ContainsFunc(prepares, func(call *Call) bool { return !call.Step.Reply.Enough })
	return len(prepares) > 0 && enough && meetsEntries(c.ReadLevel)
}

// answersEarly reports whether the answer precedes Finish. A large transaction waits even if its entries suffice: SCAN waits only briefly
// for entries. REQUIRES: prepare has succeeded.
func (c *committer) answersEarly() bool {
	small := len(c.steps)-1 <= window && c.bytes <= wire.LongAbove
	return c.Detach != nil && small && c.entriesSuffice()
}

// finish has the prepared entries applied. It reports whether their rows meet the level.
func (c *committer) finish() (met bool) {
	f := c.finisher()
	if !c.answersEarly() {
		c.applyInWindows(f)
		return f.conclude(c.host, f.send(c.host), c.host.Post)
	}
	var a *applier
	if c.stepper != nil {
		f.left = f.left[:0]
		a = c.applyTogether(f, c.writers)
	}
	calls := f.calls()
	if a != nil {
		c.Detach(calls, func(h Host) { a.conclude(h, f, calls) })
		return true
	}
	c.Detach(calls, func(h Host) { f.conclude(h, calls, h.Run) })
	return true
}

// finisher returns the finisher of the prepared entries. REQUIRES: prepare has succeeded.
func (c *committer) finisher() *finisher {
	f := &finisher{id: c.id, home: c.writers[0].slot, level: c.WriteLevel, left: make([]preparedSlot, len(c.steps)-1)}
	for i, call := range c.steps[1:] {
		f.left[i] = preparedSlot{call.Slot, call.Step.Reply.Enough}
	}
	return f
}
