package server

import (
	"cmp"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/operation/turn"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/executor"
)

// blocking is a command that may wait for a write of one of its keys. All its tries use the same step.
type blocking struct {
	s      *session
	t      *step
	e      *entry
	args   [][]byte
	waiter *cluster.Waiter // nil during the first try
	// pollEvery, unless 0, replaces refreshEvery. The first waiter of a queue tries at each refresh, so it finds what no write announces.
	pollEvery time.Duration
}

// blockingPop is BLPOP or one of its variants. It runs as an ordinary pop. If that finds nothing it waits for its turn at one of the keys,
// and pops from that key, until its time is up. If its client goes during that pop, the element is given back.
//
// In a cluster and below LINEAR, it first finds the earliest of its keys that exists. It pops from that key in a transaction with the earlier
// keys, or alone if it runs slot by slot. A move between two slots is a spanning transaction, which begins only if the source exists.
type blockingPop struct {
	blocking
	awaited command.Awaited
	linear  bool // it is at LINEAR
	apart   bool // its keys are in several slots of a cluster, and it looks which of them exist
	bySlot  bool // it need not be atomic
}

const (
	// refreshEvery is how often a waiting command refreshes its places, and so how soon it notices that its client has gone.
	refreshEvery = time.Second
	// slowReply is how long a client that does not read its reply keeps its turn.
	slowReply = 100 * time.Millisecond
	// maxWait is from where on a timeout is none.
	maxWait = 100 * 365 * 24 * time.Hour
)

const errUnblocked resp.Error = "UNBLOCKED client unblocked via CLIENT UNBLOCK"

// runWaiting runs a command that may wait. What came before it is answered first.
func (s *session) runWaiting(e *entry, args [][]byte) {
	serve := servePop
	if e.driver != nil {
		if serve = e.driver.waits(args); serve == nil { // it may share a chunk with other commands
			t := s.pipe.push(e, args, s.db)
			t.silent = s.nextSilent()
			s.runOperation(t)
			return
		}
	}
	s.answer()
	if s.login.Limiter() != nil { // it may have waited for the rate, and would take an element that was pushed after its client had gone
		s.out.checkClient()
		if s.out.broken {
			s.out.abort()
			return
		}
	}
	s.lastCmd.Store(e.cmd)
	b := blocking{s: s, t: s.pipe.push(e, args, s.db), e: e, args: args}
	b.t.silent = s.nextSilent()
	serve(b)
	b.answer()
	s.refreshLogin()
}

// answer encodes the step's reply, unless that is done already.
func (b *blocking) answer() {
	if b.t.e != nil { // else it was redirected or answered
		b.t.e, b.t.Args = b.e, b.args
	}
	b.s.turn()
	b.s.answer()
}

// servePop gives the step of a pop its reply.
func servePop(b blocking) {
	if pop := (blockingPop{blocking: b}); !pop.first() {
		what := turn.For{Type: pop.awaited.Type, Local: b.s.exec.Local(pop.awaited.Keys, true)}
		waiter := pop.join(pop.awaited.Keys, what)
		if waiter == nil {
			return
		}
		defer waiter.End()
		if tried := pop.wait(waiter, pop.retry); tried {
			pop.deliver(pop.undoPop)
		}
	}
}

// join takes a place in the queue of each key. It returns nil if the places take too much memory, and the step then has its reply.
func (b *blocking) join(keys []object.KeyRef, what turn.For) *cluster.Waiter {
	s, size := b.s, int64(len(keys)*awaitedKeyBytes+awaitedNameCopies*command.SizeOf(b.args))
	if !s.keep(size) {
		b.t.Override(errTooMuchState.Value())
		return nil
	}
	return s.srv.node.Wait(keys, what, s.srv.opt.Layout.Slot)
}

// first is the first try. It reports whether the step has its reply.
func (b *blockingPop) first() bool {
	s := b.s
	if op, _ := b.e.onKeys[s.mode].Parse(b.args, s.db); op != nil {
		b.awaited = corecmd.AwaitedBy(op)
		keys := op.Reads().Keys
		b.linear = s.exec.Linear(keys, true)
		if s.exec.Locate(keys).Several && !s.exec.Topology.Standalone() {
			s.mode = plainMode // no node has all the keys, so MOVED cannot help
			b.apart, b.bySlot = !b.linear && !command.OverLimit(op), s.exec.Splits(keys, true)
		}
		if b.apart {
			return b.popFirstOf(indexes(len(b.awaited.Keys)))
		}
	}
	s.runOperation(b.t)
	s.exec.Settle()
	return b.ends(&b.t.Step)
}

// indexes returns the numbers below n.
func indexes(n int) []int {
	all := make([]int, n)
	for i := range all {
		all[i] = i
	}
	return all
}

// wait calls try with the indexes of the keys at which it is the command's turn, until try reports that the step has its reply, or the time is up.
// It reports whether the reply is that of a try.
func (b *blocking) wait(waiter *cluster.Waiter, try func(due []int) bool) (tried bool) {
	s := b.s
	s.out.flush()
	var expired <-chan time.Time                                             // never
	if ms, _ := b.e.timeout(b.args); ms > 0 && ms < maxWait.Milliseconds() { // the parser has refused a wrong one
		timer := time.NewTimer(time.Duration(ms) * time.Millisecond)
		defer timer.Stop()
		expired = timer.C
	}
	refresh := time.NewTicker(cmp.Or(b.pollEvery, refreshEvery))
	defer refresh.Stop()
	b.waiter, s.exec.InTurn = waiter, true
	due := b.waiter.Due()
	var unblock <-chan bool
	defer func() {
		s.blocked.end()
		s.exec.InTurn = false
		s.exec.Since = s.srv.nanos() // the time that it waited is not the command's
	}()
	for ; ; due = b.waiter.Due() {
		s.exec.Topology = s.srv.topology()
		if bad := s.recheckRights(b.e, b.args); bad != "" {
			b.t.Override(bad.Value())
			return false
		}
		s.setWriting(b.e.write)
		if paused, _ := s.srv.pause.state(s.srv.nanos(), b.e.write); paused <= 0 && try(due) {
			return true
		}
		s.setWriting(false)
		b.t.Override(resp.NilArray())
		b.waiter.Rest()
		if unblock == nil { // the look after joining the queues may be out of turn, so the client counts as blocked only from here on
			unblock = s.blocked.begin()
		}
		s.exec.Tracking.EndChunk()
		s.out.box.Release() // the dispatcher writes the pushes, because a full socket must not keep this client from its turn
		select {
		case <-b.waiter.Woken():
		case <-refresh.C:
			b.waiter.Refresh()
		case <-expired:
			return false
		case fail := <-unblock:
			if fail {
				b.t.Override(errUnblocked.Value())
			}
			return false
		case <-s.srv.closed:
		case <-s.conn.Done():
		}
		if s.srv.conns.Stopping() {
			s.out.abort()
		}
		s.out.checkClient()
		if s.out.closing || s.out.gone { // even with replies off, a pop would take an element that nobody gets
			s.out.abort() // the commands behind it must not run without it
			return false
		}
	}
}

// deliver writes the reply of a command that has waited, or gives back what it has taken if the client has gone meanwhile. The turn ends only
// then. So the push is confirmed after the reply, and the next waiter finds an element that was given back in its old place.
func (b *blocking) deliver(undos func(reply resp.Value) []undo) {
	s := b.s
	s.exec.InTurn = true
	defer func() { s.exec.InTurn = false }()
	if s.out.checkClient(); s.out.broken {
		s.out.abort()
		b.giveBack(undos)
		return
	}
	end := sync.OnceFunc(b.waiter.End)
	defer end()
	defer time.AfterFunc(slowReply, end).Stop()
	b.answer()
	s.out.flush()
}

// retry is a try of a pop that waits. At LINEAR it runs the whole command, since an earlier key than the due one may have an element by now.
func (b *blockingPop) retry(due []int) bool {
	if b.linear && !b.apart && len(due) > 0 && len(b.awaited.Keys) > 1 {
		b.run(b.e, b.args)
		if !wrongType(&b.t.Step) {
			ends := b.ends(&b.t.Step)
			for i := 0; i < len(due) && !ends; i++ {
				b.empty(due[i])
			}
			return ends
		}
	}
	return b.popFirstOf(due)
}

// popFirstOf pops from the first of some keys that has an element, and reports whether the step has its reply.
func (b *blockingPop) popFirstOf(keys []int) bool {
	for _, i := range b.existing(keys) {
		names := b.namesUpTo(keys, i)
		b.popFrom(names)
		if b.waiter != nil && wrongType(&b.t.Step) && len(names) > 1 { // the key of another type may be an earlier key
			b.popFrom(names[len(names)-1:])
		}
		// A key of another type is refused by the first try only: while the command waits, it may become the right type.
		if b.waiter != nil && wrongType(&b.t.Step) {
			if b.awaited.Moves && b.refusedByTarget() {
				return true
			}
		} else if b.ends(&b.t.Step) {
			return true
		}
		b.empty(i)
	}
	return false
}

// popFrom runs the command on some of its keys.
func (b *blockingPop) popFrom(names [][]byte) {
	args := b.args
	if len(b.awaited.Keys) > 1 {
		args = corecmd.FromSome(args, names)
	}
	b.run(b.e, args)
}

// namesUpTo returns the names of the keys that a pop from one of some keys needs. An earlier key may have got an element since it was read.
func (b *blockingPop) namesUpTo(keys []int, last int) (names [][]byte) {
	for _, i := range keys[:slices.Index(keys, last)+1] {
		if i == last || !b.bySlot {
			names = append(names, b.awaited.Keys[i].Name)
		}
	}
	return names
}

// existing returns the keys that may have an element. It reads them all at once, where pops would have to run one by one,
// or a move would lock its keys.
func (b *blockingPop) existing(keys []int) []int {
	if sieve, ok := newKeySieve(b.s, b.awaited.Keys, false); ok && !b.linear && len(keys) > 0 {
		keys = sieve.sift(keys, nil, func(key int, _ *object.Input, v *object.View) bool {
			missing := !v.Keys[0].Exists()
			if missing {
				b.empty(key)
			}
			return missing
		})
	}
	if len(keys) < 2 && !(b.apart && b.awaited.Moves) || b.linear { // the read level may be lower, and miss an element
		return keys
	}
	name := []byte("exists")
	probes := b.probe("exists", len(keys), func(i int) [][]byte { return [][]byte{name, b.awaited.Keys[keys[i]].Name} })
	var found []int
	for i, key := range keys {
		if t := &probes[i]; t.Err() != nil || t.Reply.Int > 0 { // the pop meets the error again, or does not
			found = append(found, key)
		} else {
			b.empty(key)
		}
		probes[i].Reset()
	}
	return found
}

// probe runs n reads of one key each at once. The caller resets the steps.
func (b *blocking) probe(name string, n int, args func(i int) [][]byte) []executor.Step {
	s := b.s
	e := s.srv.table.named[name]
	probes := make([]executor.Step, n)
	for i := range probes {
		t := &probes[i]
		t.Invocation = e.invocation(s.mode, args(i), s.db)
		op, _ := t.Parse()
		s.exec.Probe(t, op)
	}
	s.exec.Settle()
	return probes
}

func (b *blockingPop) empty(key int) {
	if b.waiter != nil {
		b.waiter.Empty(key)
	}
}

// run runs a command in place of what the step ran before.
func (b *blocking) run(e *entry, args [][]byte) {
	s, t := b.s, b.t
	t.Reset()
	t.e, t.Args, t.DB = e, args, s.db
	s.exec.Since = s.srv.nanos()
	s.runOperation(t)
	s.exec.Settle()
}

// ends reports whether a step that has just run ends the command. A failure that stored nothing does not, once the command waits: the other
// nodes may be back soon. The first try goes on after such a failure only if the ring has enough replicas, and never at LINEAR:
// the command could then reply nil without having seen its keys.
func (b *blocking) ends(t *executor.Step) bool {
	err := t.Err()
	switch {
	case t.Op() == nil:
		return true
	case err == nil:
		return !t.Reply.IsNil()
	case recovery.Transient(err):
		return b.waiter == nil && t.Linear()
	}
	outcome := b.s.srv.executors.ResultOf(err).Outcome
	return b.waiter == nil || outcome != executor.NotStored
}

// refusedByTarget reports whether it is the target of a move that has the wrong type, while the source has an element.
func (b *blockingPop) refusedByTarget() bool {
	name := []byte("llen")
	b.run(b.s.srv.table.find(name), [][]byte{name, b.args[1]})
	there := b.t.Reply.Int > 0
	b.t.Override(resp.ErrWrongType.Value())
	return there
}

// wrongType reports whether an operation that is finished has met a key of another type.
func wrongType(t *executor.Step) bool {
	return t.Err() == nil && t.Reply.Str == string(resp.ErrWrongType)
}

// blockState shows other clients whether a connection is blocked, and lets CLIENT UNBLOCK end its wait.
type blockState struct {
	active atomic.Bool // blocked by CLIENT PAUSE, or by a command that waits

	mu     sync.Mutex
	cancel chan<- bool // nil unless a command waits for a write
}

// begin marks the start of a command's wait. The channel receives CLIENT UNBLOCK: true for an error.
func (b *blockState) begin() <-chan bool {
	c := make(chan bool, 1)
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cancel = c
	b.active.Store(true)
	return c
}

func (b *blockState) end() {
	b.mu.Lock()
	defer b.mu.Unlock()
	b.cancel = nil
	b.active.Store(false)
}

// unblock ends the wait of a command, as if its time were up or with an error. It reports whether there was one. Any goroutine may
// call it.
func (b *blockState) unblock(fail bool) bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.cancel == nil {
		return false
	}
	b.cancel <- fail // the channel has space for one
	b.cancel = nil
	return true
}

// manyKeys is the least number of keys for which a blocking command first reads all keys together, with a cluster.Survey. It then runs
// only on the keys that may have an element.
const manyKeys = 32

// keySieve rules out the keys on which a blocking command need not run. It serves one try, since levels and the ring can change while the command waits.
type keySieve struct {
	node   Node
	keys   []object.KeyRef
	slotOf func(object.KeyRef) object.Slot
	level  quorum.Choice
}

// newKeySieve returns false if the command must do without surveys.
func newKeySieve(s *session, keys []object.KeyRef, write bool) (keySieve, bool) {
	if len(keys) < manyKeys {
		return keySieve{}, false
	}
	level, ok := s.exec.SurveyLevel(keys, write)
	return keySieve{node: s.srv.node, keys: keys, slotOf: s.srv.opt.Layout.Slot, level: level}, ok
}

// sift surveys some keys, given by their indexes, and returns those that drop has not ruled out. elements is in step with some, or nil.
func (k *keySieve) sift(some []int, elements [][]byte, drop func(key int, in *object.Input, v *object.View) bool) []int {
	s := cluster.Survey{Keys: make([]object.KeyRef, len(some)), SlotOf: k.slotOf, Elements: elements, Level: k.level}
	for at, i := range some {
		s.Keys[at] = k.keys[i]
	}
	const dropped = -1
	left := slices.Clone(some)
	k.node.Survey(s, func(at int, in *object.Input, v *object.View) {
		out := drop(some[at], in, v)
		if out {
			left[at] = dropped
		}
	})
	return slices.DeleteFunc(left, func(i int) bool { return i == dropped })
}
