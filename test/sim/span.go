package sim

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/home"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/datatype/stream"
)

// With the feature spans, the keys of each group lie in several slots. An operation on keys of several slots then runs through
// package span, and the other operations on the same keys run as before.

// scatter moves the keys of the groups to several slots. Some keys still share a slot, and some slots share a partition. The
// fields of some hashes become counters.
func (p *plan) scatter(r rng) {
	if p.limits.InFlight > 0 {
		p.limits.InFlight = maxGroup + 1 // as in a real node, a partition can take all steps that one transaction sends at once
	}
	if p.profile == ProfileCalm {
		p.deadline = 8 * second // on a slow network, the operations of all clients on one key take seconds
	}
	for _, g := range p.register.groups {
		for _, key := range g.keys {
			p.keys[key].counts = p.keys[key].class == classHash && r.chance(0.5)
		}
		p.scatterGroup(r, g)
	}
}

func (p *plan) scatterGroup(r rng, g group) {
	for i, key := range g.keys[1:] {
		switch earlier := p.keys[oneOf(r, g.keys[:i+1]...)].slot; r.IntN(5) {
		case 0:
			p.keys[key].slot = earlier ^ object.Slot(b2u(i == 0))
		case 1:
			p.keys[key].slot = earlier ^ object.Slot(r.between(1, 15))
		default:
			p.keys[key].slot = (earlier + object.Slot(r.between(1, object.SlotCount-1))) % object.SlotCount
		}
	}
}

// spans reports whether commands have keys of several slots.
func (p *plan) spans(commands []command) bool {
	return slices.ContainsFunc(commands, func(c command) bool { return p.keys[c.key].slot != p.keys[commands[0].key].slot })
}

// spanning is a node's part in transactions over several slots.
type spanning struct {
	opts      *local.Options
	random    rng
	directory home.Directory
	sent      map[uint64]*sentSteps // the multi-steps that have time left, by ID
	lastID    uint64
}

// drawSpanLimits draws limits, which a few transactions exceed while there are faults.
func (w *world) drawSpanLimits(r rng) span.Limits {
	switch {
	case w.plan.profile == ProfileCalm, w.plan.onlyHiccups:
		return span.Limits{Time: 30 * second}
	case w.phase == chaos && r.chance(0.03):
		return span.Limits{Keys: oneOf(r, 0, 2), Bytes: oneOf(r, 0, 700), Time: r.log(5*millisecond, second)}
	}
	return span.Limits{Time: 6 * second} // so long the keys stay locked after a lost Release
}

// resolvePause is the least time between two tries to resolve an entry.
const resolvePause = 50 * millisecond

// resolve handles a local.EventDoubt.
func (n *node) resolve(e *wire.Entry) {
	if slices.ContainsFunc(n.tasks, func(t *task) bool { return t.resolves == e.Stamp }) {
		return
	}
	n.w.totals.Doubts++
	t := &task{node: n, timeout: n.w.plan.deadline, resolves: e.Stamp}
	t.start(func() error {
		err := span.Resolve(t, e)
		if err != nil {
			t.Sleep(resolvePause)
		}
		return err
	}, func(error) {})
}

// spanOutcome sorts the errors of a transaction over several slots. Only one of them leaves open whether anything was stored.
func (w *world) spanOutcome(rec *record, err error) outcome {
	timeout, late := errors.AsType[*request.TimeoutError](err)
	_, limited := errors.AsType[*span.LimitError](err)
	_, remote := errors.AsType[*request.RemoteError](err)
	switch {
	case late && timeout.Progress == request.Unknown:
		return unknown
	case late, limited, remote, errors.Is(err, span.ErrAlone) && w.alone:
		return refused
	}
	return w.outcomeOf(rec, err)
}

// checkCalm is a part of I12: without faults, no operation fails on a group of several slots, and no step does. So none starves, and there is
// no deadlock. A coordinator would get out of a deadlock after the timeout of a step, and its client would never know.
func (w *world) checkCalm(rec *record) {
	if key := rec.commands[0].key; w.plan.profile == ProfileCalm && w.plan.has(featureSpans) && w.plan.groupOf(key) != nil &&
		rec.err != nil && !errors.Is(rec.err, span.ErrAlone) && !rec.leftToPrimary(rec.err) {
		w.fail("I12 answers", key, "nothing is wrong, yet %v", rec)
	}
}

// overtaken returns when the earliest transaction began that a plain read may come before although a later write has ended. It returns the
// read's own beginning if there is none.
//
//	T has read A and is about to write B; the primary of A fails, and T's lock with it
//	W writes A, and is answered: it comes after T
//	R reads B without a lock, before T is committed: it comes before T, and so before W
func overtaken(p *plan, read *record, all []*record) Time {
	if read.write || read.spans && !read.unlocked || read.levels[0] == atLinear {
		return read.invoked
	}
	for _, t := range all {
		if t.invoked >= read.invoked {
			break
		}
		if !t.spans || t.outcome == refused || t.outcome == succeeded && t.finished < read.invoked {
			continue
		}
		for _, results := range t.tries {
			writes := func(slot object.Slot) bool {
				for i, c := range t.commands {
					if results[i].applied && p.keys[c.key].slot == slot {
						return true
					}
				}
				return false
			}
			onlyReads := slices.ContainsFunc(t.commands, func(c command) bool { return !writes(p.keys[c.key].slot) }) ||
				slices.ContainsFunc(t.batchKeys, func(key object.KeyRef) bool { return !writes(layout.Slot(key)) })
			if onlyReads && slices.ContainsFunc(read.commands, func(c command) bool { return writes(p.keys[c.key].slot) }) {
				return t.invoked
			}
		}
	}
	return read.invoked
}

// Two in three transactions over several slots may use multi-steps. The others take the slow path, to which multi-steps fall back.

var _ span.Courier = (*task)(nil)

// sentSteps is span.MultiCall.Owner.
type sentSteps struct {
	call   *span.MultiCall
	ended  bool
	waiter *task // nil until Await
}

// end gives a call its first results.
func (s *sentSteps) end(results []wire.SlotResult) {
	if s.ended {
		return
	}
	s.ended, s.call.Results = true, results
	if s.waiter != nil {
		s.waiter.wake(0)
	}
}

// Ring implements span.Courier.
func (t *task) Ring() *ring.Ring {
	if t.rec != nil && t.rec.id%3 == 0 {
		return nil
	}
	return t.node.w.ringOf(t.node.target)
}

// Healthy implements span.Courier.
func (t *task) Healthy(id object.NodeID) bool {
	n := t.node
	return (id == n.id || n.Alive(id)) && !n.sick(id)
}

// Send implements span.Courier.
func (t *task) Send(call *span.MultiCall) {
	n, m, sent := t.node, &call.Message, &sentSteps{call: call}
	call.Owner = sent
	for _, s := range m.Steps {
		t.watch(phaseOf(&s), s.Slot)
	}
	if n.spans.sent == nil {
		n.spans.sent = map[uint64]*sentSteps{}
	}
	n.spans.lastID++
	m.ID, n.spans.sent[n.spans.lastID] = n.spans.lastID, sent
	n.w.after(Time(m.Budget)*millisecond, n, func() {
		delete(n.spans.sent, m.ID)
		sent.end(nil)
	})
	if call.To != n.id {
		n.send(call.To, m)
		return
	}
	results, seen := n.stepSlots(m)
	call.Results = results
	n.whenDurable(seen, func() { sent.end(results) })
}

// phaseOf returns the kind of the Call that a step replaces.
func phaseOf(s *wire.SlotStep) wire.StepKind {
	switch {
	case len(s.Keys) > 0:
		return wire.StepLock
	case s.Kind == wire.SlotApply:
		return wire.StepFinish
	case s.Entry == nil:
		return wire.StepCheck
	case s.Entry.Prepared():
		return wire.StepPrepare
	}
	return wire.StepCommit
}

// Drop implements span.Courier. Each drop waits for a time of its own, so a decision may be dropped before the prepared entries.
func (t *task) Drop(to object.NodeID, d wire.SlotDrop) {
	n := t.node
	t.watch(wire.StepForget, d.Slot)
	n.w.after(oneOf(n.spans.random, 0, n.spans.random.around(10*millisecond)), n, func() {
		m := &wire.MultiStep{Header: wire.Header{HLC: n.Now(), Asker: n.inc}, Drops: []wire.SlotDrop{d}}
		if to == n.id {
			n.stepSlots(m)
		} else {
			n.send(to, m)
		}
	})
}

// Flush implements span.Courier. The wait of a drop stands for a slow link then.
func (*task) Flush() {}

// Await implements span.Courier.
func (t *task) Await(calls []*span.MultiCall) {
	for _, call := range calls {
		if sent := call.Owner.(*sentSteps); !sent.ended {
			sent.waiter = t
			t.wait()
		}
	}
}

// NewCall implements span.Courier.
func (*task) NewCall() *span.MultiCall { return new(span.MultiCall) }

// Recycle implements span.Courier. The network may still repeat a message.
func (*task) Recycle([]*span.MultiCall) {}

// receiveSteps reports whether a message belongs to a multi-step, and handles it.
func (n *node) receiveSteps(from *node, m wire.Message) bool {
	switch m := m.(type) {
	case *wire.MultiStep:
		results, seen := n.stepSlots(m)
		if len(m.Steps) == 0 {
			break
		}
		n.whenDurable(seen, func() {
			n.send(from.id, &wire.MultiStepReply{Header: wire.Header{HLC: n.Now(), ID: m.ID, Asker: m.Asker}, Results: results})
		})
	case *wire.MultiStepReply:
		if sent := n.spans.sent[m.ID]; sent != nil && m.Asker == n.inc && n.Observe(m.HLC) == nil {
			sent.end(m.Results)
		}
	default:
		return false
	}
	return true
}

// stepSlots returns the results of a request, and the batches that must be durable before they count.
func (n *node) stepSlots(m *wire.MultiStep) (results []wire.SlotResult, seen []batch) {
	n.makeRoom()
	results = make([]wire.SlotResult, len(m.Steps))
	for i := 0; i < len(results) && len(n.parts) > 0; i++ {
		p, last := n.w.partitionOf(m.Steps[i].Slot), uint64(0)
		n.step(p, func(part *dynamo.Partition) {
			part.StepSlot(n.time(), m, i, &results[i])
			last = part.Applied()
		})
		if results[i].Done {
			n.w.totals.slotSteps[m.Steps[i].Kind]++
		}
		if results[i].Done && m.Steps[i].AwaitsRows() {
			seen = append(seen, batch{part: p, number: last})
		}
	}
	for i := 0; i < len(m.Drops) && len(n.parts) > 0; i++ {
		n.step(n.w.partitionOf(m.Drops[i].Slot), func(part *dynamo.Partition) { part.DropSlot(n.time(), m.Drops[i]) })
	}
	return results, seen
}

// homeEvent is what has happened to a transaction on hot keys.
type homeEvent uint8

const (
	homeAnswered homeEvent = iota
	homeDeclined
	homeRecovered
	homeBatched
	homeLeftOut
	homeEvents = iota
)

func (e homeEvent) String() string {
	return [homeEvents]string{"answered", "declined", "answered after a recovery", "batches", "shrunk batches"}[e]
}

// coordinator returns the product's coordinator, which waits as a task.
func (t *task) coordinator() *home.Coordinator {
	n, w := t.node, t.node.w
	return &home.Coordinator{
		Host: t, Options: n.spans.opts, Send: t.sendHome, Parse: w.parseSpanning, SlotsPerPartition: object.SlotCount / len(n.parts),
		Directory: func(fn func(*home.Directory)) { fn(&n.spans.directory) },
		Leads:     func(s object.Slot) bool { return w.ringOf(n.target).Lookup(ring.Slot(s))[0] == ring.NodeID(n.id) },
		Transact: func(tx *span.Transaction) error {
			tx.Options, tx.Timeout, tx.Detach = n.spans.opts, t.timeout, t.detach
			err := tx.Run(t)
			w.totals.SpanAttempts += uint64(tx.Attempts)
			return err
		},
	}
}

// coordinate starts a client's operation on keys of several slots.
func (c *client) coordinate(n *node, rec *record) {
	rec.spans, rec.atomic = true, rec.write
	w, o := n.w, n.w.newOp(rec)
	tx := span.Transaction{Op: o, Write: rec.write, ReadLevel: rec.levels[0], WriteLevel: rec.levels[1], SlotOf: o.SlotOf}
	tx.Limits = w.drawSpanLimits(n.spans.random)
	t := &task{node: n, rec: rec, timeout: rec.timeout, ambush: c.ambush}
	t.start(func() error {
		_, err := t.coordinator().Run(&tx, w.plan.has(featureHomes))
		return err
	}, func(err error) {
		w.conclude(rec, err, o.results)
		w.totals.Spans[rec.outcome]++
		w.totals.effects[mixedSpans] += b2u(rec.outcome == succeeded && w.plan.groupOf(rec.commands[0].key) == nil)
		if rec.outcome == succeeded {
			w.chaser.chase(rec)
		}
		c.answered(rec)
	})
}

// recoveredHomeOp implements request.Recoverable.
type recoveredHomeOp struct {
	*request.HomeOp
	request.NoRenewal
}

func (recoveredHomeOp) Abandoned() bool { return false }

// sendHome is home.Coordinator.Send.
func (t *task) sendHome(req *request.Request, _ request.Op) error {
	o, counts := req.Op.(*request.HomeOp), &t.node.w.totals.homes
	c := t.newCall(t.stepRecord(t.rec.commands[0].key), *req)
	recoverable := c.run()
	if recoverable {
		c.runRecovery(recoveredHomeOp{HomeOp: o})
	}
	err := c.Err
	counts[homeRecovered] += b2u(recoverable && err == nil && len(o.Reply) > 0)
	counts[homeAnswered] += b2u(err == nil && len(o.Reply) > 0)
	counts[homeDeclined] += b2u(err == nil && len(o.Reply) == 0)
	return err
}

// serveHome handles a local.EventHome.
func (t *task) serveHome(b *dynamo.HomeBatch) {
	n := t.node
	var replies [][]byte
	t.start(func() error {
		replies = t.coordinator().Serve(b)
		n.w.totals.homes[homeBatched] += b2u(len(replies) > 1)
		n.w.totals.homes[homeLeftOut] += b2u(0 < len(replies) && len(replies) < len(b.Bodies))
		return nil
	}, func(crashed error) {
		if crashed == nil {
			n.step(n.w.partitionOf(b.Slot), func(p *dynamo.Partition) { b.End(p, n.time(), replies) })
		}
	})
}

// In a mixed run, transactions over several slots use the clients' ordinary keys. So they meet flushes, expiry, pages, siblings and
// writes at every level, and all checks of single keys apply to them.

// mixedLongBytes is local.Limits.LongBytes in a mixed run. A padded value is longer.
const mixedLongBytes = 4 << 10

// mix spreads the clients' keys over slots, and turns some hashes into paged strings.
func (p *plan) mix(r rng) {
	if !p.has(featureMixed) {
		return
	}
	p.ops, p.multi, p.flush = min(p.ops, 600), 0.4, 4*p.flush
	p.limits.InFlight, p.limits.LongBytes = 0, mixedLongBytes
	p.padded = r.chance(0.3)
	if p.profile == ProfileCalm {
		p.deadline, p.padded = 8*second, true
	}
	for i := range p.common {
		k := &p.keys[i]
		k.slot ^= object.Slot(r.IntN(3))
		k.paged = k.class == classHash && !k.resets && r.chance(0.7)
	}
	if k := &p.keys[0]; p.profile == ProfileChaos && r.chance(0.3) { // for hideIncrements
		*k = keyPlan{class: classTally, name: k.name, slot: k.slot}
	}
}

// mayJoin reports whether one operation may have two of the clients' keys. A standalone node does not use package span.
func (c *client) mayJoin(first, key int) bool {
	p := c.w.plan
	return p.keys[key].slot == p.keys[first].slot || p.has(featureMixed) && len(c.w.doc.Members) > 1
}

// levelsFor returns the levels at which a node runs commands: a transaction over several slots runs at QUORUM.
func (p *plan) levelsFor(commands []command, asked [2]quorum.Choice) [2]quorum.Choice {
	if commands[0].verb != verbFlush && p.spans(commands) {
		return [2]quorum.Choice{atQuorum, atQuorum}
	}
	return asked
}

// hideIncrements begins the storm of a mixed run with a split. One replica adds to a field of a tally at ONE, and a transaction over several slots then
// adds to that field without seeing it.
func (w *world) hideIncrements() {
	p, r := w.plan, w.plan.rng("hidden increments")
	if !p.has(featureMixed) || !w.maySplit() {
		return
	}
	for key, k := range p.keys[:p.common] {
		replicas := w.replicasOf(key)
		other := slices.IndexFunc(p.keys[:p.common], func(o keyPlan) bool { return o.slot != k.slot })
		if k.class != classTally || other < 0 || len(replicas) < 3 {
			continue
		}
		first, apart := replicas[0], replicas[1]
		add := func(*client) command { return command{verb: verbHIncr, key: key, field: fieldName(1), n: 1} }
		w.cut(second, func(from, to *node) bool { return from != to && (from == apart || to == apart) })
		apart.suspect(first, w.now+second)
		w.callWith(apart, r, [2]quorum.Choice{atOne, atOne}, func() {
			w.callWith(first, r, [2]quorum.Choice{atQuorum, atQuorum}, nil, add, command{verb: verbGet, key: other})
		}, add)
		return
	}
}

// forPages returns what a command is on a paged string, whose pages stand in for the fields of a hash. A page is never deleted, and
// never written blindly or appended to.
func forPages(c command) command {
	switch c.verb {
	case verbHDel, verbHSetBlind:
		c.verb = verbHSet
	case verbAppend:
		c.verb = verbGetSet
	}
	c.paged = true
	return c
}

// readsText reports whether a command asks for a paged string as GET does: it names no page, and the core finds that it lacks them.
func (c *command) readsText() bool { return c.paged && c.verb == verbGet && c.token>>3%2 == 0 }

// fieldOf returns the field that a sub names; 0 if it names none.
func fieldOf(sub []byte) byte {
	switch {
	case len(sub) < 2:
		return 0
	case sub[0] == object.SubStringPage:
		return fieldName(int(sub[len(sub)-1]))
	}
	return sub[1]
}

// ordered reports whether the links of a run keep the order of messages as real links do: see link.arrival.
func (p *plan) ordered() bool { return p.has(featureMixed) && p.profile == ProfileCalm }

// startFollowers lets a client of each node follow the stream of an ordered run, as with XREAD. Its read repairs bring a slow replica
// entries without the earlier entries.
func (l *streamLog) startFollowers() {
	if !l.w.plan.ordered() {
		return
	}
	for i, n := range l.w.nodes {
		s := &streamer{visitor{w: l.w, key: l.key, r: l.w.plan.rng("follower", i), ops: 200}}
		s.follow(n, stream.ID{Seq: 1})
	}
}

func (s *streamer) follow(n *node, from stream.ID) {
	if s.ops--; s.ops < 0 {
		return
	}
	c := client{w: s.w, r: s.r}
	s.w.after(c.think(), nil, func() {
		s.send(n, command{verb: verbXLen, key: s.key, entry: from}, c.drawLevels(), func(rec *record) {
			if rec != nil && rec.outcome == succeeded {
				for _, id := range rec.results[0].entries {
					from, _ = id.Next()
				}
			}
			s.follow(n, from)
		})
	})
}

// follows reports whether a command is a follower's read.
func (c *command) follows() bool { return c.verb == verbXLen && !c.entry.IsZero() }

// checkNoGap is I41: without faults, a read of a stream that shows an entry shows all earlier entries too, unless they were removed.
// The entry of an XADD that times out may come late, so an entry without an answer is judged when its answer comes.
func (l *streamLog) checkNoGap(rec *record, shown []stream.ID) {
	if !l.w.plan.ordered() || len(shown) == 0 {
		return
	}
	floor, deleted := l.removed()
	for _, e := range l.effects {
		_, stored := l.tokens[e.added]
		inRange := floor.Before(e.added) && !e.added.Before(rec.commands[0].entry) && e.added.Before(shown[len(shown)-1])
		if stored && inRange && !deleted[e.added] && !slices.Contains(shown, e.added) {
			l.skipped[e.added] = rec
			l.checkNotSkipped(e.rec)
		}
	}
}

func (l *streamLog) checkNotSkipped(add *record) {
	if add.outcome != succeeded {
		return
	}
	if id := add.results[0].added; l.skipped[id] != nil {
		l.w.fail("I41 gaps", l.key, "%v was acknowledged, and is missing before a later entry in %v", id, l.skipped[id])
	}
}
