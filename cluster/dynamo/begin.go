package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

// Begin starts a client's operation, or starts one again that ended with ErrClockCeiling. The core holds on to r until it is
// Finished.
func (p *Partition) Begin(now Time, r *Request) {
	p.beginStep()
	p.current.req = r
	r.Finished, r.Err, r.Seq, r.passes = false, nil, 0, 0
	p.begin(now, r)
	r.ReadsLong = false // a view of a later step is not that of the driver's snapshot
}

func (p *Partition) begin(now Time, r *Request) {
	p.operations++
	r.needMemory()
	if !p.single && p.overloaded() {
		p.stats.Overloaded++
		p.answer(r, ErrOverloaded, 0)
		return
	}
	reads := r.Op.Reads()
	if p.single {
		p.runAlone(r, &reads)
		return
	}
	r.Write = r.Write || reads.Frequency // a write that changes nothing is a read at the primary
	if !r.Write && p.leads() {
		p.runRead(now, r, &reads, fromData)
		return
	}
	first := p.coordinator(r)
	switch forwarded := r.from.node != 0; {
	case r.Write && p.leads() && (first == p.self || forwarded):
		p.runPrimary(now, r, &reads)
	case first >= 0 && !forwarded:
		p.forward(now, r, p.ids[first])
	case first >= 0 && r.Write && p.self < 0 && reads.Blind && takesFallbacks(r) && reads.Flush == 0:
		// The node that forwarded it reaches no replica, and takes this one for the first fallback.
		p.runWrite(now, r, &reads, fromHints)
	case first >= 0:
		// This node does not coordinate the partition, or does not any more. An operation is forwarded only once: two nodes with
		// different views could forward it to each other for ever.
		p.refuse(r, errMoved)
	default:
		p.beginWithoutReplicas(now, r, &reads)
	}
}

// overloaded reports whether too many clients wait, or too many operations linger for replicas that are silent.
func (p *Partition) overloaded() bool {
	if n := p.ops.len(); n == 0 || n < p.opts.Limits.InFlight {
		return false
	}
	waiting := 0
	for _, e := range p.ops.entries {
		if e.op != nil && e.op.req != nil {
			waiting++
		}
	}
	return waiting >= p.opts.Limits.InFlight || p.ops.len() >= maxLingering*p.opts.Limits.InFlight
}

// maxLingering is how many operations there may be, answered ones among them, for each that may wait.
const maxLingering = 8

// coordinator returns which replica is to run an operation, -1 when none is alive: of a write the primary, but at the local
// levels the first in the client's datacenter, so that nobody waits for another one; of a read the first in this node's.
func (p *Partition) coordinator(r *Request) int {
	dc := p.opts.DC
	if r.Write {
		if l := r.WriteLevel.Level; l != quorum.LocalOne && l != quorum.LocalQuorum {
			dc = ""
		} else {
			dc = p.localDC(r)
		}
	}
	if dc != "" {
		for i, id := range p.ids[:p.lead] {
			if p.replicas[i].DC == dc && (i == p.self || p.host.Alive(id)) {
				return i
			}
		}
	}
	for i, id := range p.ids[:p.lead] {
		if i == p.self || p.host.Alive(id) && !(r.Write && p.keepsLead(id)) {
			return i
		}
	}
	return -1
}

// takesFallbacks reports whether a write may be answered when only fallbacks have it.
func takesFallbacks(r *Request) bool { return r.WriteLevel.Sloppy || r.WriteLevel.Level == quorum.Any }

// beginWithoutReplicas is for when no replica is alive: the first live fallback takes blind writes at ANY or SLOPPY, and
// answers SLOPPY reads from its hints. All else needs a replica.
func (p *Partition) beginWithoutReplicas(now Time, r *Request, reads *object.ReadSet) {
	allowed := r.ReadLevel.Sloppy
	if r.Write {
		allowed = reads.Blind && reads.Flush == 0 && takesFallbacks(r)
	}
	if !allowed || p.self >= 0 && r.from.node != 0 {
		p.unavailable(r)
		return
	}
	it := p.ring.Fallbacks(p.number)
	id, ok := p.nextFallback(&it, nil)
	if r.from.node != 0 {
		id, ok = p.opts.ID, true // for the one who forwarded it this node is the first
	}
	switch {
	case !ok:
		p.unavailable(r)
	case id == p.opts.ID && r.Write:
		p.runWrite(now, r, reads, fromHints)
	case id == p.opts.ID:
		p.runRead(now, r, reads, fromHints)
	default:
		p.forward(now, r, id)
	}
}

// nextFallback returns the next live node off the list that has no part in op yet; with op nil this node is one too.
func (p *Partition) nextFallback(it *ring.FallbackIter, op *operation) (object.NodeID, bool) {
	for {
		next, ok := it.Next()
		if !ok {
			return 0, false
		}
		id := object.NodeID(next)
		switch {
		case id == p.opts.ID:
			if op == nil || op.from == fromHints && op.index(id) < 0 {
				return id, true
			}
		case p.host.Alive(id) && (op == nil || op.index(id) < 0):
			return id, true
		}
	}
}

// unavailable answers that too few nodes are alive. Nothing was stored.
func (p *Partition) unavailable(r *Request) {
	choice, nodes := r.ReadLevel, p.looks
	if r.Write {
		choice, nodes = r.WriteLevel, p.replicas
	}
	var t quorum.Tally
	err := t.Start(quorum.Requirement{Choice: choice, Write: r.Write, Local: p.localDC(r), Nodes: nodes})
	for i := range p.replicas {
		if i != p.self && (!p.host.Alive(p.ids[i]) || p.claim.silent(p.ids[i])) {
			t.Fail(i)
		}
	}
	if err == nil {
		err = &quorum.UnavailableError{Count: t.Reachable()}
	}
	p.refuse(r, err)
}

// refuse answers with an error of an operation of which nothing was stored.
func (p *Partition) refuse(r *Request, err error) {
	var unavailable *quorum.UnavailableError
	if errors.As(err, &unavailable) {
		p.stats.Unavailable++
	}
	p.answer(r, err, 0)
}

// runAlone runs an operation of a partition that has one replica, this node.
func (p *Partition) runAlone(r *Request, reads *object.ReadSet) {
	if err := p.meetsAlone(r); err != nil {
		p.refuse(r, err)
		return
	}
	p.current.alone = r
	s := &r.steps
	stamp, err := p.runHere(r, reads)
	if err != nil {
		p.refuse(r, err)
		return
	}
	if stamp.Node != 0 {
		buf := s.Out[:0]
		g := object.HLC(0)
		if p.alone {
			g = stamp.HLC + object.HLC(max(reads.Ticks, 1)-1) // all the replicas there are have seen this
		}
		for i := range reads.Keys {
			buf = p.store.Key(&r.exec.View.Keys[i], r.Slot, reads.Keys[i]).Put(rows.Write{Scratch: s, Index: i, Once: true, Purge: g}, buf)
		}
		s.Out = buf
		p.stored(r.Op)
		for db := range reads.Flush.All() {
			p.putDatabase(db, stamp)
		}
	}
	p.answer(r, nil, p.applied)
}

// runHere evaluates an operation on this node's own rows, more than once if it has to read more.
func (p *Partition) runHere(r *Request, reads *object.ReadSet) (object.Stamp, error) {
	for {
		r.steps.ReadOnly = !r.Write
		if reads.Open {
			r.exec.in.Load = p.loader(r)
		}
		var stamp object.Stamp
		err := p.loadOrLeave(r, reads, fromData)
		if err == nil {
			stamp, err = p.evaluate(r, reads)
		}
		r.steps.ReadOnly, r.exec.in.Load = false, nil
		again := errors.Is(err, errReadMore)
		if again || reads.Open {
			*reads = r.Op.Reads()
		}
		if !again {
			return stamp, err
		}
	}
}

// evaluate runs the operation on the view of its request. Of one that writes it returns the stamp, which has a node only if
// anything changed.
func (p *Partition) evaluate(r *Request, reads *object.ReadSet) (object.Stamp, error) {
	r.exec.in.Frequency = p.opts.Frequency
	if !r.Write {
		r.exec.Step(r.Op, object.Stamp{HLC: p.host.Now()}, p.host.Random())
		return object.Stamp{}, r.exec.wantsMore()
	}
	hlc, ok := p.host.Tick(r.exec.latest(), max(reads.Ticks, 1))
	if !ok {
		return object.Stamp{}, ErrClockCeiling
	}
	stamp := object.Stamp{HLC: hlc, Node: p.opts.ID, Inc: p.opts.Inc}
	r.exec.in.Alone = p.alone
	changed := r.exec.Step(r.Op, stamp, p.host.Random())
	if err := r.exec.wantsMore(); err != nil {
		return object.Stamp{}, err
	}
	if changed && p.opts.Lifetime != nil {
		keys := reads.Keys
		if reads.Open {
			keys = r.Op.Reads().Keys // it has found more
		}
		r.exec.limit(keys, p.opts.Lifetime, stamp)
	}
	if !changed && reads.Flush == 0 {
		return object.Stamp{}, nil
	}
	return stamp, nil
}

// answer finishes a request: with err, or with the reply that it holds once batch is durable.
func (p *Partition) answer(r *Request, err error, batch uint64) {
	r.Err = err
	switch {
	case p.current.req == r:
		r.Finished, r.Seq = true, batch
	case r.from.node != 0:
		p.release(batch, held{message: p.forwardReply(r)})
	default:
		p.release(batch, held{request: r})
	}
}

// release lets h out once batch is durable: at once, or when Durable says so.
func (p *Partition) release(batch uint64, h held) {
	if batch > p.durable {
		p.hold(batch, h)
		return
	}
	p.letOut(h)
}

// hold keeps h back until batch is durable.
func (p *Partition) hold(batch uint64, h held) {
	h.batch = batch
	p.step.some = true
	p.held.push(h)
}

func (p *Partition) letOut(h held) {
	if m := h.message.Message; m != nil {
		if t := WorkOf(m).Time(); t > 0 { // all that is held is a reply
			p.sendDelay(h.message.To, m.Head(), t)
		}
		p.send(h.message.To, m)
	}
	if h.copied != nil {
		p.copiedDurably(h.copied)
	}
	if h.request != nil {
		h.request.Finished = true
		p.step.some = true
		p.ready.Done = append(p.ready.Done, h.request)
	}
}
