package dynamo

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
	"github.com/rondokv/rondo/test/memstore"
)

// storyEpochMillis is the wall clock's reading, in ms, at which every story begins: it is printed as 0.
const storyEpochMillis = 1_700_000_000_000

var errStoreFull = errors.New("the disk is full")

// stage is a cluster on which a story is played: real cores, the real clock and the store in memory, a network of queues, and
// virtual time. All keys are of one partition, whose preference list is a, b, c ... in order; the nodes behind them are its
// fallbacks, in order.
type stage struct {
	unasked bool // see linked
	plain   bool // writes skip the register at every level, as those of expiry and eviction do
	fast    *storyFast
	now     timing.Time
	nodes   []*actor
	ring    *ring.Ring
	moving  string // of the latest plan, "abc>cde", or the lists as they are
	epochs  map[*actor]*ring.Ring
	limits  local.Limits

	queue    []letter // to deliver now, in order
	held     []letter
	holds    []rule
	cuts     []rule
	requests []*play
	seen     map[int][]object.Dot // what a VALUES had seen, by its number
	keys     []string             // every key that an operation named
	spans    map[string]*storySpan
	quiet    bool
	out      strings.Builder
}

// actor is one node of a stage.
type actor struct {
	sickness sickness.State // as all nodes know it
	receipts *receipt.Log
	pacer    storyPacer
	Pace
	s     *stage
	name  string
	id    object.NodeID
	lives int // incarnations so far

	store    *memstore.Store
	p        *Partition // nil while the node is crashed
	home     *HomeBatch // the latest, until the story serves it
	clock    *hlc.Clock
	ceiling  object.HLC // durable
	stuckAt  object.HLC // a ceiling that cannot be raised; 0: none
	wall     time.Duration
	suspects map[object.NodeID]bool
	heldDown object.NodeID         // a suspect that is up; 0: none
	starting bool                  // it parses no forwarded operation yet
	full     bool                  // the store refuses batches
	failed   bool                  // with full: it has failed
	short    bool                  // the store has only its reserve left, and all nodes know
	slow     bool                  // batches wait for a sync
	lazy     bool                  // a batch counts as durable before it is synced, unless the core asks for a sync
	unread   bool                  // rows cannot be read
	cold     func(key []byte) bool // reports whether a read of data at a key meets an outage; nil: none does
	lost     []object.Span         // likewise, unless left is set
	left     bool
	reads    int // rows
	regained int // how often all that was lost came back
	waiting  []storedBatch
	durable  uint64
	waiters  []*play // finished at once, answered when their batch is durable
	random   uint64
	asked    *letter // its latest question of a transfer; nil: none
}

type storedBatch struct {
	number uint64
	commit object.Commit
	sync   bool
}

// letter is a message on its way.
type letter struct {
	from, to *actor
	m        wire.Message
}

// play is one operation of a story.
type play struct {
	number int
	at     *actor
	life   int // of the node: answers of an earlier one never come
	text   string
	op     *storyOp
	step   *request.SpanStep // nil unless the operation is a step of span
	span   *storySpan
	r      *request.Request
	done   bool
	result string
}

func newStage(nodes, replicas int, dcs []string, limits local.Limits) (*stage, error) {
	return (&stage{limits: limits}).open(nodes, replicas, dcs)
}

// open starts the nodes of a stage.
func (s *stage) open(nodes, replicas int, dcs []string) (*stage, error) {
	s.seen, s.epochs, s.spans = map[int][]object.Dot{}, map[*actor]*ring.Ring{}, map[string]*storySpan{}
	for i := range nodes {
		a := &actor{s: s, name: string(rune('a' + i)), id: object.NodeID(i + 1), store: memstore.New(), suspects: map[object.NodeID]bool{}}
		s.nodes = append(s.nodes, a)
	}
	var err error
	if s.ring, err = s.ringOf(1, replicas, dcs); err != nil {
		return nil, err
	}
	for _, a := range s.nodes {
		s.epochs[a] = s.ring
		if err := a.start(); err != nil {
			return nil, err
		}
	}
	return s, nil
}

// ringOf places partition i on the nodes from i*replicas on, wrapping around.
func (s *stage) ringOf(epoch ring.Epoch, replicas int, dcs []string) (*ring.Ring, error) {
	const partitions = storyPartitions
	var members []ring.Node
	for i := range s.nodes {
		n := ring.Node{ID: ring.NodeID(i + 1), Weight: 1}
		if len(dcs) > 0 {
			n.DC = dcs[i%len(dcs)]
		}
		members = append(members, n)
	}
	lists := make([][]ring.NodeID, partitions)
	for p := range lists {
		for i := range replicas {
			lists[p] = append(lists[p], ring.NodeID((p*replicas+i)%len(members)+1))
		}
	}
	return listedRing(epoch, ring.Slots/partitions, members, lists)
}

// start begins a life of the node over what its store holds.
func (a *actor) start() error {
	a.lives++
	a.random = 0 // so that the requests of two lives have the same numbers
	a.clock = hlc.New(hlc.Options{
		Now:       func() time.Time { return time.UnixMilli(storyEpochMillis).Add(time.Duration(a.s.now) + a.wall) },
		Monotonic: func() time.Duration { return time.Duration(a.s.now) },
		Ceiling:   a.ceiling,
		Raise:     func(to object.HLC) error { a.ceiling = to; return nil },

		Uptime:     func() hlc.Uptime { return hlc.Uptime{} }, // unknown, so each life begins at the fixed ceiling
		KeepMoving: func(hlc.MovingCeiling) error { return nil },
	})
	a.receipts = receipt.NewLog(a.clock.Read(), time.Minute)
	p, err := NewPartition(a, 0, a.s.epochs[a], coretest.Complete(a, local.Options{
		ID: a.id, Inc: object.Incarnation(a.lives), Secret: object.Secret{K0: 1, K1: 2}, Limits: a.s.limits,
		KeyRules: local.KeyRules{KeepsSiblings: func(name []byte) bool { return string(name) == "kept" }, Lifetime: storyLifetime},
		Receipts: a.receipts, Disks: storyDisks{a}, HintPacer: &a.pacer,
	}))
	a.p, a.waiting, a.durable, a.waiters = p, nil, 0, nil
	if err != nil {
		return err
	}
	if a.lives == 1 {
		skipFirstExchanges(p)
	}
	if len(a.lost) > 0 {
		p.Lose(a.s.now, a.lost)
		p.Ready()
	}
	return a.saveAudit()
}

// skipFirstExchanges puts a new partition into the state that it has after the first write and the first round of its cluster: each owner
// has the permission of the later owners, and the replicas are in sync. So a test begins with its own subject.
func skipFirstExchanges(p *Partition) {
	place := &p.en.Place
	if place.Self < 0 {
		return
	}
	p.rounds.SetInSync(!p.en.Alone)
	p.permission.missing = slices.DeleteFunc(p.permission.missing, func(m missing) bool { return slices.Contains(place.IDs[place.Self:], m.node) })
}

// saveAudit stores that a new partition is audited, as the driver does soon after the start. Otherwise no round would purge after a restart.
func (a *actor) saveAudit() error {
	if !a.p.Audit.Status().Unsaved {
		return nil
	}
	a.p.Audit.Save()
	r := a.p.Ready()
	commit, err := a.store.Apply(r.Writes)
	if err != nil {
		return err
	}
	a.durable = r.Batch
	a.p.Durable(a.s.now, r.Batch)
	a.p.Ready()
	return commit.Wait()
}

// The Host of the node's core.

func (a *actor) Get(dst, key []byte) ([]byte, error) {
	a.reads++
	if a.unreachable(key) {
		return nil, object.ErrUnreachable
	}
	if a.unread && key[0] == object.SpaceData {
		if k, err := object.ParseRowKey(key); err == nil && !k.Database {
			return nil, object.ErrCorrupt
		}
	}
	if a.misses(object.Span{Lo: key, Hi: append(slices.Clip(key), 0)}) {
		return nil, object.ErrCorrupt
	}
	return a.store.Get(dst, key)
}

func (a *actor) unreachable(key []byte) bool {
	return a.cold != nil && key[0] == object.SpaceData && len(key) > object.ScanKeyLen && a.cold(key)
}

func (a *actor) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	if a.unreachable(lo) {
		return object.ErrUnreachable
	}
	if a.misses(object.Span{Lo: lo, Hi: hi}) {
		return object.ErrCorrupt
	}
	return a.store.Scan(lo, hi, func(key, row []byte) bool { a.reads++; return fn(key, row) })
}

func (a *actor) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	if a.misses(object.Span{Lo: lo, Hi: hi}) {
		return object.ErrCorrupt
	}
	return a.store.ScanBack(lo, hi, fn)
}

func (a *actor) Now() object.HLC { return a.clock.Read() }

func (a *actor) Tick(above object.HLC, n int) (object.HLC, bool) {
	if a.stuckAt != 0 && max(a.Now(), above)+1 >= a.stuckAt {
		return 0, false
	}
	return a.clock.Tick(max(a.clock.Physical(), above+1), n)
}

func (a *actor) Observe(peer object.HLC) error {
	if a.stuckAt != 0 && peer >= a.stuckAt {
		return request.ErrClockCeiling
	}
	if err := a.clock.Observe(peer); err != nil {
		return err
	}
	return a.clock.MakeRoom(hlc.Low)
}

func (a *actor) Peer(id object.NodeID) local.Peer {
	state := a.sicknessOf(id)
	return local.Peer{Alive: id == a.id || !a.suspects[id], HeldDown: id == a.heldDown, Overdue: state == sickness.Late, Sickness: state}
}

func (a *actor) HintRoom() bool { return true }

func (a *actor) Random() uint64 { a.random++; return a.random }

func (a *actor) Parse(_ object.Slot, body []byte) (request.ForwardedOp, error) {
	if a.starting {
		return nil, ErrStarting
	}
	if a.s.fast != nil {
		a.s.fast.parses++
	}
	op, err := parseStoryOp(a.s, string(body))
	if err != nil {
		return nil, err
	}
	return op.marked(), nil
}

// visit is one step of a node and what came of it, for the printed line.
type visit struct {
	at    *actor
	what  string
	notes []string
}

func (v *visit) note(format string, args ...any) {
	v.notes = append(v.notes, fmt.Sprintf(format, args...))
}

// step runs one step of a core and all that its driver owes it, and prints what happened.
func (s *stage) step(a *actor, what string, step func(*Partition)) {
	v := &visit{at: a, what: what}
	s.stepInto(v, step)
	s.print(v)
}

func (s *stage) stepInto(v *visit, step func(*Partition)) {
	a := v.at
	if !a.clock.HasRoom(a.clock.Physical()) {
		if err := a.clock.MakeRoom(hlc.Low); err != nil {
			panic(err)
		}
	}
	step(a.p)
	s.drain(v)
	a.regain()
	if len(a.waiting) > 0 && !a.slow {
		s.sync(v)
	}
}

// drain does what Ready asks for.
func (s *stage) drain(v *visit) {
	a := v.at
	r := a.p.Ready()
	if len(r.Writes) > 0 {
		if a.full || a.short && !a.p.MayUseReserve() {
			v.note("the store refuses")
			if a.failed {
				a.p.Refused(object.ErrMayBeStored)
			} else {
				a.p.Refused(errStoreFull)
			}
			r = a.p.Ready()
			if len(r.Writes) > 0 {
				panic("writes are left after Refused")
			}
		} else {
			s.store(v, r)
		}
	}
	for _, e := range r.Events {
		s.noteEvent(v, e)
	}
	s.post(v, linked(a, a.p, r, s.unasked))
	for _, req := range r.Done {
		s.finished(v, req)
	}
	if r.More {
		a.p.More(s.now)
		s.drain(v)
	}
}

func (s *stage) store(v *visit, r *Ready) {
	a := v.at
	commit, err := a.store.Apply(r.Writes)
	if err != nil {
		panic(err)
	}
	s.noteWrites(v, r.Writes)
	a.waiting = append(a.waiting, storedBatch{r.Batch, commit, r.Sync})
}

// sync makes all that the node has stored durable.
func (s *stage) sync(v *visit) {
	a := v.at
	for len(a.waiting) > 0 {
		last := a.waiting[len(a.waiting)-1]
		for _, b := range a.waiting {
			if a.lazy && !b.sync {
				continue
			}
			if err := b.commit.Wait(); err != nil {
				panic(err)
			}
		}
		a.waiting = a.waiting[:0]
		a.durable = last.number
		taken := s.fast.offer(v, func(f *FastPath) bool { return f.Durable(a.p, last.number) })
		if !taken {
			a.p.Durable(s.now, last.number)
		}
		s.drain(v)
	}
	a.waiters = slices.DeleteFunc(a.waiters, func(p *play) bool {
		if p.r.Seq > a.durable {
			return false
		}
		s.reply(v, p)
		return true
	})
}

// post hands messages to the network.
func (s *stage) post(v *visit, messages []local.Envelope) {
	for _, e := range messages {
		l := letter{v.at, s.nodes[e.To-1], e.Message}
		if w, ok := l.m.(*wire.Write); ok && w.Reason == wire.ReasonTransfer || l.m.Kind() == wire.KindCompare || l.m.Kind() == wire.KindFetch {
			l.from.asked = &l
		}
		fate := ""
		switch {
		case matches(s.cuts, l):
			fate = " (lost)"
		case matches(s.holds, l):
			fate = " (held)"
			s.held = append(s.held, l)
		default:
			s.queue = append(s.queue, l)
		}
		v.note("%s to %s%s", describe(s, l.m), l.to.name, fate)
	}
}

// maxLetters is more messages than any story sends while no time passes.
const maxLetters = 20_000

// deliverAll delivers until nothing is on its way.
func (s *stage) deliverAll() {
	for n := 0; len(s.queue) > 0; n++ {
		l := s.queue[0]
		if n > maxLetters {
			s.quiet = false
		}
		if n > maxLetters+20 {
			printed := s.out.String()
			panic("messages go in a circle:\n" + printed[max(len(printed)-2000, 0):])
		}
		s.queue = s.queue[1:]
		s.deliver(l)
	}
}

func (s *stage) deliver(l letter) {
	if l.to.p == nil {
		return // nobody is there
	}
	frame := wire.AppendFrame(nil, l.m)
	m, err := wire.Decode(frame)
	if err != nil {
		panic(fmt.Sprintf("%s from %s to %s does not survive the wire: %v", describe(s, l.m), l.from.name, l.to.name, err))
	}
	if w, ok := m.(*wire.Write); ok && w.ProvesReceipts() {
		l.to.receipts.Keep(w)
	}
	v := &visit{at: l.to, what: fmt.Sprintf("%s from %s", describe(s, l.m), l.from.name)}
	s.stepInto(v, func(p *Partition) {
		taken := s.fast.offer(v, func(f *FastPath) bool { return f.Receive(p, s.now, l.from.id, m) })
		if !taken {
			p.Receive(s.now, l.from.id, m)
		}
	})
	s.print(v)
}

// begin starts an operation at a node.
func (s *stage) begin(a *actor, text string) (*play, error) {
	levels, rest, err := takeLevels(strings.Fields(text))
	if err != nil {
		return nil, err
	}
	p := &play{number: len(s.requests) + 1, at: a, life: a.lives, text: strings.Join(rest, " ")}
	home := len(rest) == 2 && rest[0] == "home"
	switch {
	case home:
		p.op = &storyOp{write: true}
	case isStoryStep(rest):
		err = s.makeStep(p, rest)
	default:
		p.op, err = parseStoryOp(s, fmt.Sprintf("%d %s", p.number, p.text))
	}
	if err != nil {
		return nil, err
	}
	p.op.reads.Open = p.op.reads.Open || levels.script
	s.requests = append(s.requests, p)
	for _, ref := range p.op.reads.Keys {
		if !slices.Contains(s.keys, string(ref.Name)) {
			s.keys = append(s.keys, string(ref.Name))
		}
	}
	s.forward(timing.Millisecond)
	p.r = &request.Request{Op: p.op.marked(), Write: p.op.write, Atomic: home || s.isAtomic(p.op), ReadLevel: levels.read, WriteLevel: levels.write, Deadline: s.now + levels.within}
	if p.step != nil {
		p.r.Op = p.step
	}
	if home {
		p.r.Op = &request.HomeOp{Body: []byte(rest[1])}
	}
	s.submit(p, text)
	return p, nil
}

// submit hands a request to its node.
func (s *stage) submit(p *play, text string) {
	a := p.at
	v := &visit{at: a, what: fmt.Sprintf("#%d %s", p.number, text)}
	s.stepInto(v, func(core *Partition) {
		taken := s.fast.offer(v, func(f *FastPath) bool { return f.Begin(core, s.now, p.r) })
		if !taken {
			core.Begin(s.now, p.r)
		}
	})
	if p.r.Finished && !p.done {
		if p.r.Seq > a.durable {
			a.waiters = append(a.waiters, p)
		} else {
			s.reply(v, p)
		}
	}
	s.print(v)
	s.deliverAll()
}

// finished is for a request that Ready.Done lists.
func (s *stage) finished(v *visit, r *request.Request) {
	for i := len(s.requests) - 1; i >= 0; i-- {
		if s.requests[i].r == r {
			s.reply(v, s.requests[i])
			return
		}
	}
	panic("a request that nobody began is done")
}

func (s *stage) reply(v *visit, p *play) {
	if p.done {
		panic(fmt.Sprintf("#%d is answered twice", p.number))
	}
	if p.step != nil && p.r.Err == nil {
		p.op.reply = p.span.takeReply(p.step)
	}
	if o := request.CallOf(p.r).HomeOp(); o != nil {
		p.op.reply = homeAnswer(o)
	}
	p.done, p.result = true, outcome(p.op, p.r.Err)
	v.note("#%d answers %s", p.number, p.result)
}

// outcome is a reply as a client sees it.
func outcome(op *storyOp, err error) string {
	var unavailable *quorum.UnavailableError
	var timeout *request.TimeoutError
	switch {
	case err == nil:
		return op.reply
	case errors.As(err, &unavailable):
		return "UNAVAILABLE " + err.Error()
	case errors.As(err, &timeout):
		return "TIMEOUT " + strings.TrimPrefix(err.Error(), "dynamo: ")
	case errors.Is(err, request.ErrOverloaded):
		return "OVERLOADED"
	}
	return "ERROR " + err.Error()
}

// forward lets time pass, stopping wherever a timer is due.
func (s *stage) forward(d timing.Time) {
	end := s.now + d
	for stuck := 0; ; stuck++ {
		if stuck > 1000 {
			panic("a timer is due for ever: nothing comes of its Tick")
		}
		at := end
		for _, a := range s.nodes {
			if a.p != nil {
				if t, ok := a.p.NextTimer(); ok {
					at = min(at, t)
				}
			}
		}
		if at > s.now {
			s.now, stuck = at, 0
		}
		ticked := false
		for _, a := range s.nodes {
			if a.p == nil {
				continue
			}
			if t, ok := a.p.NextTimer(); ok && t <= s.now {
				ticked = true
				s.step(a, "", func(p *Partition) { p.Tick(s.now) })
				s.deliverAll()
			}
		}
		if !ticked && s.now >= end {
			return
		}
	}
}

// suspect changes whether a node thinks that another is dead.
func (s *stage) suspect(a, other *actor, dead bool) {
	if a == other || a.suspects[other.id] == dead {
		return
	}
	a.suspects[other.id] = dead
	if dead && a.p != nil && a.p.WaitsForPeers() { // as the driver does
		s.step(a, "suspects "+other.name, func(p *Partition) { p.Unreachable(s.now, other.id) })
	}
}

// crash ends a node's process. Of the batches that no sync covered the first keep survive.
func (s *stage) crash(a *actor, keep int) {
	a.store = a.store.Crash(keep)
	a.p = nil
}

// rule matches letters. Empty fields match all.
type rule struct {
	from, to *actor
	what     string // the kind, as describe names it
}

func (r rule) matches(s *stage, l letter) bool {
	return (r.from == nil || r.from == l.from) && (r.to == nil || r.to == l.to) &&
		(r.what == "" || isCalled(describe(s, l.m), r.what))
}

// isCalled reports whether a message is of the kind that a rule names: hint-for is every hint-for-x, no every no:reason.
func isCalled(name, what string) bool {
	return name == what || what == "hint-for" && strings.HasPrefix(name, "hint-for-") || what == "no" && strings.HasPrefix(name, "no:")
}

func matches(rules []rule, l letter) bool {
	return slices.ContainsFunc(rules, func(r rule) bool { return r.matches(l.from.s, l) })
}

// sicknessOf returns the state of a node as a sees it. A late node does not know that it is late.
func (a *actor) sicknessOf(id object.NodeID) sickness.State {
	if s := a.s.nodes[id-1].sickness; s != sickness.Late || id != a.id {
		return s
	}
	return sickness.Healthy
}
