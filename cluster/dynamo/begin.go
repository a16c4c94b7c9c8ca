package dynamo

import (
	"errors"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/route"
)

// coordinator runs clients' operations: it gathers rows from replicas, evaluates, stores, replicates and counts the acks. See "The life of
// an operation" in the package comment.
type coordinator struct {
	*env
	begun uint64 // Stats.Operations
	ops   operations

	reads     int32 // since the last read that asked all replicas
	claim     *claim
	hints     *hintStore
	forwarder forwarder
	actors    fallbackActors
	voter     *voter
}

// Begin starts a client's operation, or starts one again that ended with ErrClockCeiling. The core holds on to req until it is
// Finished.
func (p *Partition) Begin(now Time, req *Request) {
	r := callOf(req)
	p.beginStep()
	p.en.out.current.req = r
	r.Finished, r.Err, r.Seq, r.passes, r.pages, r.afterMissing = false, nil, 0, 0, nil, 0
	r.taken, r.readLocks, r.unbatched, r.age, r.slack = route.Route{}, false, false, object.Stamp{}, 0
	r.byElements, r.weak, r.standsIn, r.patientUntil = false, notWaited, false, 0
	if r.Route.Fits(p.en.cluster()) {
		r.taken = r.Route
	}
	p.coord.begin(now, r)
}

func (co *coordinator) begin(now Time, r *call) {
	co.begun++
	r.needMemory()
	reads := r.reads()
	r.ensureRoute(co.cluster(), &reads)
	// The only replica may still need the permission of a former owner.
	single := co.single && (co.alone || len(co.claim.missing) == 0 || !co.place.exclusive(r)) && !co.needsLeader(r)
	if !single && co.ops.overloaded() {
		co.stats.Overloaded++
		co.ops.answer(r, ErrOverloaded, 0)
		return
	}
	if single {
		co.runAlone(r, &reads)
		return
	}
	r.Write = r.Write || reads.Frequency // a write that changes nothing is a read at the primary
	if co.votes && co.voter.isLost() {
		co.forwarder.refuseHere(now, r, errRegisterLost)
		return
	}
	if !r.atPrimary() && co.place.leads() && (!co.passesRead(r) || co.choose(r) == co.place.self) {
		co.runRead(now, r, &reads, fromData)
		return
	}
	first := co.choose(r)
	relayed := co.forwarder.relays(now, r, first)
	if relayed {
		return
	}
	switch forwarded := r.from.node != 0 && !r.divertedHere(); {
	case r.atPrimary() && co.place.leads() && (first == co.place.self || forwarded || r.standsIn):
		co.runPrimary(now, r, &reads)
	case first >= 0 && !forwarded:
		co.forwarder.forward(now, r, co.place.ids[first])
	case r.from.node != 0 && co.place.excludes(co.opts.ID):
		co.ops.refuse(r, errMoved) // the ring has changed since it was forwarded
	case first >= 0 && r.Write && co.place.self < 0 && reads.Blind && takesFallbacks(r) && reads.Flush == 0:
		// The node that forwarded it reaches no replica, and takes this one for the first fallback.
		co.runWrite(now, r, &reads, fromHints)
	case first >= 0:
		// This node does not coordinate the partition, or does not any more. An operation is forwarded only once: two nodes with
		// different views could forward it to each other for ever.
		co.ops.refuse(r, errMoved)
	default:
		co.beginWithoutReplicas(now, r, &reads)
	}
}

// choose returns which replica is to run an operation, -1 when none is alive: of a write the primary, but at the local
// levels the first in the client's datacenter, so that nobody waits for another one; of a read the first in this node's.
func (co *coordinator) choose(r *call) int {
	dc := co.ownDC()
	if r.atPrimary() {
		if l := r.WriteLevel.Level; l != quorum.LocalOne && l != quorum.LocalQuorum || r.inRegister() {
			dc = ""
		} else {
			dc = co.localDC(r)
		}
	}
	if dc != "" {
		if i := co.preferred(func(i int) bool { return co.place.replicas[i].DC == dc }); i >= 0 {
			return i
		}
	}
	return co.preferred(func(i int) bool { return !r.atPrimary() || !co.claim.keepsLead(co.place.ids[i]) })
}

// takesFallbacks reports whether a write may be answered when only fallbacks have it.
func takesFallbacks(r *call) bool {
	return (r.WriteLevel.Sloppy || r.WriteLevel.Level == quorum.Any) && !r.inRegister()
}

// atPrimary reports whether a request has to run at the primary.
func (r *call) atPrimary() bool { return r.Write || r.inRegister() }

// beginWithoutReplicas is for when no replica is alive: the first live fallback takes blind writes at ANY or SLOPPY, and
// answers SLOPPY reads from its hints. All else needs a replica.
func (co *coordinator) beginWithoutReplicas(now Time, r *call, reads *object.ReadSet) {
	allowed := r.ReadLevel.Sloppy && !r.inRegister()
	if r.Write {
		allowed = reads.Blind && reads.Flush == 0 && takesFallbacks(r)
	}
	if !allowed || co.place.self >= 0 && r.from.node != 0 {
		co.unavailable(r)
		return
	}
	it := co.place.ring.Fallbacks(co.place.number)
	id, ok := co.nextFallback(&it, nil)
	if r.from.node != 0 {
		id, ok = co.opts.ID, true // for the one who forwarded it this node is the first
	}
	switch {
	case !ok:
		co.unavailable(r)
	case id == co.opts.ID && r.Write:
		co.runWrite(now, r, reads, fromHints)
	case id == co.opts.ID:
		co.runRead(now, r, reads, fromHints)
	default:
		co.forwarder.forward(now, r, id)
	}
}

// nextFallback returns the next live node off the list that has no part in op yet; with op nil this node is one too.
func (co *coordinator) nextFallback(it *ring.FallbackIter, op *operation) (object.NodeID, bool) {
	for {
		next, ok := it.Next()
		if !ok {
			return 0, false
		}
		id := object.NodeID(next)
		switch {
		case id == co.opts.ID:
			if op == nil || op.from == fromHints && op.index(id) < 0 {
				return id, true
			}
		case co.host.Alive(id) && (op == nil || op.index(id) < 0 && (!co.sick(id) || op.countsFallbacks())):
			return id, true
		}
	}
}

// unavailable answers that too few nodes are alive. Nothing was stored.
func (co *coordinator) unavailable(r *call) {
	choice, nodes := r.ReadLevel, co.place.looks
	if r.Write {
		choice, nodes = r.WriteLevel, co.place.replicas
	}
	var t quorum.Tally
	err := t.Start(quorum.Requirement{Choice: choice, Write: r.Write, Local: co.localDC(r), Nodes: nodes})
	for i := range co.place.replicas {
		if i != co.place.self && (!co.host.Alive(co.place.ids[i]) || co.claim.silent(co.place.ids[i])) {
			t.Fail(i)
		}
	}
	if err == nil {
		err = &quorum.UnavailableError{Count: t.Reachable()}
	}
	co.ops.refuse(r, err)
}

// runAlone runs an operation of a partition that has one replica, this node.
func (co *coordinator) runAlone(r *call, reads *object.ReadSet) {
	if co.votes && co.voter.isLost() {
		co.ops.refuse(r, errRegisterLost)
		return
	}
	if s := r.spanStep(); s != nil {
		co.out.current.alone = r
		err := co.voter.stepAlone(r, s)
		co.ops.answer(r, err, co.out.applied)
		return
	}
	if err := co.meetsAlone(r); err != nil {
		co.ops.refuse(r, err)
		return
	}
	if r.from.register || r.Repeat != nil { // the test only saves time
		if err := co.receipts.admitAlone(r.try()); err != nil {
			co.ops.refuse(r, err)
			return
		}
	}
	if co.votes && co.voter.owesRows() {
		co.voter.doubtAlone()
		co.ops.refuse(r, ErrOverloaded)
		return
	}
	co.out.current.alone = r
	stamp, err := co.runHere(r, reads, func() error {
		if reads.Open {
			r.exec.in.Load = co.loader(r)
		}
		return co.loadOrLeave(r, reads, fromData)
	})
	if err != nil {
		co.ops.refuse(r, err)
		return
	}
	if stamp.Node != 0 {
		w := rows.Write{Once: true}
		if co.alone {
			w.Purge = lastTick(stamp, reads)
		}
		r.putHere(co.env, len(reads.Keys), w, func(i int) rows.Key { return co.store.Key(&r.exec.View.Keys[i], r.Slot, reads.Keys[i]) })
		for db := range reads.Flush.All() {
			co.putDatabase(db, stamp)
		}
	}
	co.ops.answer(r, nil, co.out.applied)
}

// runHere evaluates an operation on this node's own rows, more than once if it has to read more. load reads the rows of
// reads, from one partition or from the partitions of a Joint.
func (co *coordinator) runHere(r *call, reads *object.ReadSet, load func() error) (object.Stamp, error) {
	for {
		r.steps.ReadOnly = !r.Write
		var stamp object.Stamp
		err := load()
		if err == nil {
			stamp, err = co.evaluate(r, reads)
		}
		r.steps.ReadOnly, r.exec.in.Load = false, nil
		again := errors.Is(err, errReadMore)
		if again || reads.Open {
			*reads = r.reads()
		}
		if !again {
			return stamp, err
		}
	}
}

// putHere adds the changes of runHere to the batches of the keys' partitions. The batch of en reports the operation as stored.
func (r *call) putHere(en *env, keys int, w rows.Write, key func(i int) rows.Key) {
	w.Scratch = &r.steps
	buf := r.steps.Out[:0]
	for w.Index = range keys {
		buf = key(w.Index).Put(w, buf)
	}
	r.steps.Out = buf
	en.out.ready.Sync = r.linear()
	en.out.stored(r.Op)
}

// lastTick returns the last reading of the clock that a write has reserved. A standalone node is the only replica, so it may purge up to there.
func lastTick(stamp object.Stamp, reads *object.ReadSet) object.HLC {
	return stamp.HLC + object.HLC(max(reads.Ticks, 1)-1)
}

// evaluate runs the operation on the view of its request. Of one that writes it returns the stamp, which has a node only if
// anything changed.
func (co *coordinator) evaluate(r *call, reads *object.ReadSet) (object.Stamp, error) {
	r.exec.in.Frequency, r.exec.in.Secret, r.exec.in.MayPage = co.opts.Frequency, &co.opts.Secret, r.mayPage(co.env)
	r.limitMemory(co.opts.HasRoom)
	// The step runs even so, since it learns which pages the operation touches.
	r.exec.void = !co.single && !reads.Blind && r.raiseForPages(co.env)
	if !co.alone && co.disowned != 0 && r.Write && !co.disown(r) {
		return object.Stamp{}, ErrClockCeiling
	}
	if !r.Write {
		r.exec.Step(r.Op, object.Stamp{HLC: co.host.Now()}, co.host.Random())
		if err := r.wantsMore(); err != nil {
			return object.Stamp{}, err
		}
		if err := r.checkPages(co.env, reads); err != nil {
			return object.Stamp{}, err
		}
		if err := r.checkMissing(co.env); err != nil {
			return object.Stamp{}, err
		}
		return object.Stamp{}, checkKeyLevels(co.opts, r, reads, false)
	}
	hlc, ok := co.host.Tick(r.exec.latest(), max(reads.Ticks, 1))
	if !ok {
		return object.Stamp{}, ErrClockCeiling
	}
	stamp := object.Stamp{HLC: hlc, Node: co.opts.ID, Inc: co.opts.Inc}
	r.exec.in.Alone, r.exec.in.First = co.alone, co.place.first && !r.exec.in.Bypass
	changed := r.exec.Step(r.Op, stamp, co.host.Random())
	if err := r.wantsMore(); err != nil {
		return object.Stamp{}, err
	}
	if err := checkKeyLevels(co.opts, r, reads, changed); err != nil {
		return object.Stamp{}, err
	}
	if changed && co.opts.Lifetime != nil {
		keys := reads.Keys
		if reads.Open {
			keys = r.Op.Reads().Keys // it has found more
		}
		r.exec.limit(keys, co.opts.Lifetime, stamp)
	}
	if !changed && reads.Flush == 0 && (co.single && !r.repeats() || !r.needsEntry()) {
		return object.Stamp{}, nil
	}
	if err := (reserve{co.env}).admit(r, !r.exec.addsData()); err != nil {
		return object.Stamp{}, err
	}
	return stamp, r.admitWrite(reads, !co.single)
}
