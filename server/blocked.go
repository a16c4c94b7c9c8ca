package server

import (
	"sync"
	"sync/atomic"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// blockingPop is a command that waits, such as BLPOP. It runs as an ordinary pop. If that finds nothing it waits for its turn at one of the keys,
// and pops from that key, until its time is up. Nothing else is kept anywhere, so a client that goes takes nothing with it.
//
// In a cluster, keys of several slots are popped one at a time from the start, in the order of the arguments.
type blockingPop struct {
	s       *session
	t       *step
	e       *entry
	args    [][]byte
	awaited command.Awaited
	waiter  *cluster.Waiter // nil during the first try
}

const (
	// refreshEvery is how often a waiting command refreshes its places, and so how soon it notices that its client has gone.
	refreshEvery = time.Second
	// maxWait is from where on a timeout is none.
	maxWait = 100 * 365 * 24 * time.Hour
)

const errUnblocked resp.Error = "UNBLOCKED client unblocked via CLIENT UNBLOCK"

// runWaiting runs a command that may wait. What came before it is answered first.
func (s *session) runWaiting(e *entry, args [][]byte) {
	s.answer()
	b := blockingPop{s: s, t: s.pipe.push(e, args), e: e, args: args}
	b.t.silent = s.nextSilent()
	if !b.first() {
		s.out.flush()
		b.wait()
	}
	if b.t.e != nil { // else it was redirected
		b.t.e, b.t.args = e, args
	}
	s.turn()
	s.answer()
}

// first is the first try. It reports whether the step has its reply.
func (b *blockingPop) first() bool {
	s := b.s
	if op, _ := b.e.parse[s.mode](b.args, s.db); op != nil {
		b.awaited = command.AwaitedBy(op)
		if _, one := s.slotOf(op); !one && !s.ring.Standalone() && !b.awaited.Moves {
			s.mode = plainMode // no node has all the keys, so MOVED cannot help
			all := make([]int, len(b.awaited.Keys))
			for i := range all {
				all[i] = i
			}
			return b.popFirstOf(all)
		}
	}
	s.runOperation(b.t)
	s.settle()
	return b.answered()
}

// wait pops when it is the command's turn, until it has found something or its time is up.
func (b *blockingPop) wait() {
	s := b.s
	var expired <-chan time.Time                                             // never
	if ms, _ := b.e.timeout(b.args); ms > 0 && ms < maxWait.Milliseconds() { // the parser has refused a wrong one
		timer := time.NewTimer(time.Duration(ms) * time.Millisecond)
		defer timer.Stop()
		expired = timer.C
	}
	refresh := time.NewTicker(refreshEvery)
	defer refresh.Stop()
	b.waiter = s.srv.node.Wait(b.awaited.Keys, b.awaited.Type, s.srv.opt.Layout.Slot)
	defer b.waiter.End()
	due := b.waiter.Due()
	unblock := s.blocked.begin()
	defer func() {
		s.blocked.end()
		s.pipe.since = s.srv.nanos() // the time that it waited is not the command's
	}()
	for ; !b.popFirstOf(due); due = b.waiter.Due() {
		b.t.give(resp.NilArray())
		select {
		case <-b.waiter.Woken():
		case <-refresh.C:
			b.waiter.Refresh()
		case <-expired:
			return
		case fail := <-unblock:
			if fail {
				b.t.give(errUnblocked.Value())
			}
			return
		case <-s.srv.closed:
		case <-s.conn.Done():
		}
		if s.srv.conns.Stopping() {
			s.out.abort()
		}
		if s.out.closing || s.dropIfGone() {
			return
		}
	}
}

// popFirstOf pops from the first of some keys that has an element, and reports whether the step has its reply.
func (b *blockingPop) popFirstOf(keys []int) bool {
	if paused, _ := b.s.srv.pause.state(b.s.srv.nanos(), b.e.write); paused > 0 && b.waiter != nil {
		return false
	}
	b.s.ring = b.s.srv.topology()
	for _, i := range b.existing(keys) {
		args := b.args
		if len(b.awaited.Keys) > 1 {
			args = command.FromOne(args, b.awaited.Keys[i].Name)
		}
		b.run(b.e, args)
		// A key of another type is refused by the first try only: while the command waits, it may become the right type.
		if b.waiter != nil && b.t.reply.Str == string(resp.ErrWrongType) && b.t.failure() == nil {
			if b.awaited.Moves && b.refusedByTarget() {
				return true
			}
		} else if b.answered() {
			return true
		}
		b.empty(i)
	}
	return false
}

// existing returns those of several keys that may have an element. It reads them all at once, where pops would have to run one by one.
func (b *blockingPop) existing(keys []int) []int {
	if len(keys) < 2 {
		return keys
	}
	s, name := b.s, []byte("exists")
	e := s.srv.table.find(name)
	probes := make([]step, len(keys))
	for i, key := range keys {
		t := &probes[i]
		t.e, t.args = e, [][]byte{name, b.awaited.Keys[key].Name}
		op, _ := e.parse[s.mode](t.args, s.db)
		slot, _ := s.slotOf(op)
		s.start(t, op, slot, false)
	}
	s.settle()
	var found []int
	for i, key := range keys {
		if t := &probes[i]; t.call.Err != nil || t.reply.Int > 0 { // the pop meets the error again, or does not
			found = append(found, key)
		} else {
			b.empty(key)
		}
		probes[i].clear()
	}
	return found
}

func (b *blockingPop) empty(key int) {
	if b.waiter != nil {
		b.waiter.Empty(key)
	}
}

// run runs a command in place of what the step ran before.
func (b *blockingPop) run(e *entry, args [][]byte) {
	s, t := b.s, b.t
	silent := t.silent
	t.clear()
	t.e, t.args, t.silent = e, args, silent
	s.pipe.since = s.srv.nanos()
	s.runOperation(t)
	s.settle()
}

// answered reports whether the pop that has just run ends the command. A failure that stored nothing does not, once the command waits: the other
// nodes may be back soon. The first try goes on after such a failure only if the ring has enough replicas.
func (b *blockingPop) answered() bool {
	t := b.t
	err := t.failure()
	switch {
	case t.op == nil:
		return true
	case err == nil:
		return !t.reply.IsNil()
	case cluster.Transient(err):
		return false
	}
	_, known := b.s.srv.callError(err, b.s.port)
	return b.waiter == nil || known != nothing
}

// refusedByTarget reports whether it is the target of a move that has the wrong type, while the source has an element.
func (b *blockingPop) refusedByTarget() bool {
	name := []byte("llen")
	b.run(b.s.srv.table.find(name), [][]byte{name, b.args[1]})
	there := b.t.reply.Int > 0
	b.t.give(resp.ErrWrongType.Value())
	return there
}

// failure returns the error of an operation that is finished.
func (t *step) failure() error {
	if t.joint != nil {
		return t.joint.Err
	}
	return t.call.Err
}

// give sets the reply of a step in place of what its operation gave.
func (t *step) give(reply resp.Value) {
	t.call.Reset()
	t.op, t.joint, t.reply = nil, nil, reply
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
