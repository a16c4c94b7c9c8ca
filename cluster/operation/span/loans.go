package span

import (
	"bytes"
	"cmp"
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// loans are the keys that an attempt has locked, as their primaries have lent them.
type loans struct {
	t       *Transaction
	host    Host
	memory  *Memory
	began   timing.Time // the first attempt
	id, age object.Stamp
	ends    []byte // the references that are added for the keys of the first round trip: see listEnds

	parts  []*part // in the order of their first lock
	bySlot map[object.Slot]*part
	keys   map[keyName]*loan
	bytes  int // of the latest loan of each key, and of the rows to commit

	stringTrips int // how many round trips have fetched detached strings

	stepper *stepper // of the latest lock by multi-steps; nil if there was none
	crowded bool     // wire.SlotResult.Crowded, of any slot

	// Of the running evaluation:
	overwrites bool // it replaces its keys without a look at them
	heads      bool // wire.Step.Heads
	unread     bool // wire.MultiStep.Unread
}

// part is a slot in which the attempt has asked for locks.
type part struct {
	slot   object.Slot
	token  uint64        // 0: no lock has succeeded
	first  bool          // object.Input.First
	lender object.NodeID // the primary that has its hold
	voter  object.NodeID // the follower to which multi-steps have carried its entry; 0: none
	// together says that its entry may be applied by multi-steps: these have locked all its keys, or its rows need no order.
	together bool

	call    *Call   // that is being put together
	waiting []*want // by key of call
	spare   *Call   // that has ended without reaching a partition, which could still refer to it

	// Of the evaluation that counts:
	touched, changed bool
	step             *wire.Step // its Prepare or Commit

	// Most slots have one key, and get one lock. This memory spares them four allocations.
	firstCall Call
	firstKey  [1]wire.AskedKey
	firstWant [1]*want
	firstLoan loan
}

func (p *part) newCall(level quorum.Choice, step wire.Step) *Call {
	c := p.spare
	if c == nil {
		return newCall(p.slot, level, step)
	}
	*c, p.spare = Call{Slot: p.slot, Level: level, Step: request.SpanStep{Step: step}}, nil
	return c
}

type keyName struct {
	db   uint8
	name string
}

func nameOf(ref object.KeyRef) keyName { return keyName{ref.DB, string(ref.Name)} }

// loan is the latest loan of a key.
type loan struct {
	part     *part
	lender   object.Stamp
	disowned object.HLC
	asked    []byte // see object.AppendRef
	bytes    []byte
	whole    bool // it is known to have every element, and no result of a sample
	sampled  bool // it has the results of samples
	text     bool // it was asked for its detached string
	ends     bool // it was asked for loans.ends too
	// merged says that replicas have sent the primary elements of the key. Ranks in a later loan count these as stored, and in this one not.
	merged bool
}

// want is a key that an evaluation needs, with some of its elements.
type want struct {
	key      int // in the read set
	ref      object.KeyRef
	elements []object.ElementRef
	asked    []byte
	sampled  bool
	text     bool // its detached string is among the elements
	optional bool
	guessed  bool // it is not fetched: see discovery
	ends     bool // as in loan
}

// wantsOf returns the keys of a read set from an index on, and the earlier keys of which it names elements.
func wantsOf(reads *object.ReadSet, from int) []want {
	wants := make([]want, 0, len(reads.Keys)-from)
	for i, ref := range reads.Keys[from:] {
		wants = append(wants, want{key: from + i, ref: ref})
	}
	fresh := len(wants)
	for _, e := range reads.Elements {
		at := e.Key - from
		if at < 0 {
			if at = fresh + slices.IndexFunc(wants[fresh:], func(w want) bool { return w.key == e.Key }); at < fresh {
				at, wants = len(wants), append(wants, want{key: e.Key, ref: reads.Keys[e.Key]})
			}
		}
		w := &wants[at]
		w.elements, w.asked, w.sampled = append(w.elements, e), object.AppendRef(w.asked, &e), w.sampled || e.Sample != nil
		w.text = w.text || e.IsString()
	}
	return wants
}

// serves reports whether a loan, which may be nil, has all that is wanted.
func (l *loan) serves(w *want) bool {
	if l == nil || w.text && l.lacksString() {
		return false
	}
	if !w.sampled && bytes.Equal(l.asked, w.asked) || len(w.asked) == 0 && !l.sampled {
		return true
	}
	if len(l.asked) == 0 && !l.whole { // a small key is lent whole without being asked
		var k object.KeyState
		l.whole = object.DecodeLent(&k, nil, l.bytes) == nil && k.AllElements && !k.LiveOnly
	}
	return l.whole
}

// borrow locks and fetches what is wanted and not there yet, and tries the same for the likely keys.
func (ls *loans) borrow(wants []want, likely []object.KeyRef) error {
	if err := ls.announce(wants); err != nil {
		return err
	}
	var calls []*Call
	if ls.bySlot == nil {
		n := min(len(wants)+len(likely), largeKeys)
		ls.memory.reserve(n)
		ls.bySlot, ls.keys = ls.memory.bySlot, ls.memory.keys
		ls.parts, calls = make([]*part, 0, n), make([]*Call, 0, n)
	}
	count := len(ls.keys)
	ends := len(ls.parts) == 0 && len(wants)+len(likely) <= maxKeysWithEnds
	if len(ls.parts) == 0 && ls.t.Home != nil {
		calls = ls.askHome(calls)
	}
	for i := range wants {
		if wants[i].guessed {
			continue
		}
		l := ls.keys[nameOf(wants[i].ref)]
		wants[i].ends = ends || l != nil && l.ends
		if l == nil {
			count++
		}
		if !l.serves(&wants[i]) {
			calls = ls.ask(calls, &wants[i])
		}
	}
	if slices.ContainsFunc(wants, func(w want) bool { return w.text && !ls.keys[nameOf(w.ref)].serves(&w) }) {
		calls = ls.askOtherStrings(calls, wants)
	}
	most := ls.t.Limits.Keys
	if most > 0 && count > most {
		return &LimitError{LimitKeys, int64(most)}
	}
	ls.t.mostKeys = max(ls.t.mostKeys, count)
	if len(likely) > 0 && (most == 0 || count+len(likely) <= most/2) {
		calls = ls.askLikely(calls, wants, likely, ends)
	}
	for _, c := range calls {
		ls.completeLock(&c.Step.Step)
	}
	return ls.lock(calls)
}

// lock runs the locks, window by window. A few locks take longer than the timeout only if their primaries have let them wait for other work.
func (ls *loans) lock(calls []*Call) error {
	if len(calls) == 0 {
		return nil
	}
	sent := ls.host.Time()
	if len(calls) > window { // a slot that is locked again would keep its whole window from multi-steps
		slices.SortStableFunc(calls, func(a, b *Call) int { return cmp.Compare(min(a.Step.Token, 1), min(b.Step.Token, 1)) })
	}
	var err error
	for some := range slices.Chunk(calls, window) {
		if some, err = ls.lockTogether(some); err == nil {
			err = ls.runCalls(some, ls.take)
		}
		if err != nil {
			break
		}
	}
	if len(calls) <= window {
		ls.t.queued += max(ls.host.Time()-sent-ls.t.Timeout, 0)
	}
	return err
}

// runCalls is run for the calls of parts.
func (ls *loans) runCalls(calls []*Call, stops func(*Call) error) error {
	ls.memory.exposed = ls.memory.exposed || len(calls) > 0
	return run(ls.host, calls, stops)
}

// spent returns how long the transaction has run, without its waits for a turn.
func (ls *loans) spent() timing.Time { return ls.host.Time() - ls.began - ls.t.queued }

// announce calls Transaction.Finds with the keys that borrow is about to lock.
func (ls *loans) announce(wants []want) error {
	if ls.t.Finds == nil || len(ls.parts) == 0 && ls.t.Attempts == 1 {
		return nil
	}
	var found []object.KeyRef
	for i := range wants {
		if w := &wants[i]; !w.guessed && ls.keys[nameOf(w.ref)] == nil {
			found = append(found, w.ref)
		}
	}
	if found == nil {
		return nil
	}
	return ls.t.Finds(found)
}

func (ls *loans) askLikely(calls []*Call, wants []want, likely []object.KeyRef, ends bool) []*Call {
	asked := make(map[keyName]bool, len(wants)+len(likely))
	for i := range wants {
		asked[nameOf(wants[i].ref)] = true
	}
	for _, ref := range likely {
		if name := nameOf(ref); !asked[name] {
			asked[name] = true
			calls = ls.ask(calls, &want{ref: ref, optional: true, ends: ends})
		}
	}
	return calls
}

// partOf returns the part of a slot, with a lock that is being put together. It adds that lock to calls if it is new.
func (ls *loans) partOf(calls []*Call, slot object.Slot) (*part, []*Call) {
	var keys []wire.AskedKey
	p := ls.bySlot[slot]
	if p == nil {
		p = ls.memory.newPart()
		p.slot, p.first = slot, true
		ls.bySlot[slot], ls.parts = p, append(ls.parts, p)
		p.spare, p.waiting, keys = &p.firstCall, p.firstWant[:0], p.firstKey[:0]
	}
	if p.call == nil {
		p.call = p.newCall(ls.t.lockLevel(), wire.Step{Kind: wire.StepLock, ID: ls.id, Token: p.token, Keys: keys})
		calls = append(calls, p.call)
	}
	return p, calls
}

// ask adds a key to the lock of its slot.
func (ls *loans) ask(calls []*Call, w *want) []*Call {
	p, calls := ls.partOf(calls, ls.t.SlotOf(w.ref))
	// The partition may keep the step after the client's arguments are used again.
	ref := object.KeyRef{DB: w.ref.DB, Name: bytes.Clone(w.ref.Name)}
	refs := w.asked
	if w.ends && ls.ends != nil {
		refs = slices.Concat(refs, ls.ends)
	}
	p.call.Step.Keys, p.waiting = append(p.call.Step.Keys, wire.AskedKey{Ref: ref, Refs: refs}), append(p.waiting, w)
	return calls
}

const (
	// timePerSlot is how much longer a transaction may keep its keys from others for each of its slots.
	timePerSlot = 2 * timing.Millisecond
	// longestHold is how long keys stay locked without a limit on time.
	longestHold = 600_000 * timing.Millisecond
)

// completeLock sets the limits of a lock. Others may take its keys after a time that grows with each attempt: so a lost Release delays
// them for one timeout only, and yet a long transaction comes to its end.
func (ls *loans) completeLock(s *wire.Step) {
	t, spent := ls.t, ls.spent()
	millis := func(d timing.Time) uint32 { return uint32(min(max(d/timing.Millisecond, 1), math.MaxUint32)) }
	lasts := longestHold
	if t.Limits.Time > 0 {
		lasts = t.timeLimit() - spent + t.Timeout
	}
	s.Age, s.Writes, s.Heads, s.MaxBytes = ls.age, t.Write, ls.heads, math.MaxInt32
	s.Patience, s.Lasts = millis(t.Timeout+2*spent+timing.Time(len(ls.parts))*timePerSlot), millis(lasts)
	if t.Home != nil {
		s.Home = wire.HomeAt(t.Home.Slot)
	}
	if t.Limits.Bytes > 0 {
		s.MaxBytes = uint32(min(t.Limits.Bytes, math.MaxInt32))
	}
}

// take keeps the keys that a lock has returned.
func (ls *loans) take(c *Call) error {
	p, reply := ls.bySlot[c.Slot], &c.Step.Reply
	waiting, err := p.waiting, c.failure()
	p.call, p.waiting = nil, nil
	p.together = ls.overwrites && ls.stepper != nil && ls.stepper.serves(ls.t.courier, c.Slot) && ls.stepper.primary(c.Slot) == reply.Lender.Node
	if err == nil && len(reply.Keys) != len(waiting) {
		err = errReply
	}
	switch most := ls.t.Limits.Bytes; {
	case err == nil:
	case c.Step.Batch == 0 && !slices.ContainsFunc(waiting, func(w *want) bool { return !w.optional }):
		return nil
	case c.Err == nil && reply.Verdict == wire.VerdictLarge && most > 0 && most <= request.MaxSendBytes:
		return &LimitError{LimitBytes, int64(most)}
	default:
		return err
	}
	ls.t.noteRival(c.Slot, reply.Rival)
	p.token, p.first, p.lender = reply.Token, reply.First, reply.Lender.Node
	for i, w := range waiting {
		name := nameOf(w.ref)
		if old := ls.keys[name]; old != nil {
			ls.bytes -= len(old.bytes)
		}
		l := &p.firstLoan
		if l.part != nil {
			l = new(loan)
		}
		ls.keys[name] = l
		*l = loan{part: p, lender: reply.Lender, disowned: reply.Disowned, asked: w.asked, bytes: reply.Keys[i], sampled: w.sampled, text: w.text, ends: w.ends}
		ls.bytes += len(reply.Keys[i])
	}
	return ls.checkBytes()
}

// open fills a state from the loan of a key. REQUIRES: borrow has succeeded for w.
func (ls *loans) open(k *object.KeyState, w *want) error {
	l, refs := ls.keys[nameOf(w.ref)], w.elements
	if l == nil { // it is guessed
		*k = object.KeyState{Scope: object.ScopeCount, AllElements: true, Secret: &ls.t.Options.Secret}
		return nil
	}
	if l.whole {
		refs = nil
		for _, e := range w.elements {
			if e.Sample != nil {
				e.Sample.Subs = nil // as after a load of all elements in its place
			}
		}
	}
	if err := object.DecodeLent(k, refs, l.bytes); err != nil {
		return err
	}
	invariants.Assert(ls.unread || !k.Unread, "span: an evaluation needs a key that was lent unread")
	l.whole = l.whole || !w.sampled && k.AllElements && !k.LiveOnly
	if l.whole && len(l.asked) == 0 {
		k.Runs = nil // a draft of the whole key has no use for its ends
	}
	l.merged = slices.ContainsFunc(k.Elements, func(e object.ElementState) bool { return e.Dirty() })
	k.Secret, k.Lender = &ls.t.Options.Secret, &l.lender
	object.Disown(k, l.disowned) // only now does the view have the elements of a pack
	return nil
}

func (ls *loans) checkBytes() error {
	if most := ls.t.Limits.Bytes; most > 0 && ls.bytes > most {
		return &LimitError{LimitBytes, int64(most)}
	}
	return nil
}

func (ls *loans) checkTime() error {
	if most := ls.t.Limits.Time; most > 0 && ls.spent() > ls.t.timeLimit() {
		return &LimitError{LimitTime, int64(most)}
	}
	return nil
}

// release frees the keys of some slots, and aborts their prepared entries. If that is lost, the primaries find out by themselves.
func (ls *loans) release(parts []*part) {
	calls := make([]*Call, len(parts))
	for i, p := range parts {
		calls[i] = newCall(p.slot, atQuorum(), wire.Step{Kind: wire.StepRelease, ID: ls.id})
	}
	if len(calls) > 0 {
		ls.host.Post(calls)
	}
}
