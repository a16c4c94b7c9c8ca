package ordered

import (
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/coord"
	"github.com/rondokv/rondo/cluster/dynamo/inflight"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/replog"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Role is a partition's part in its log.
type Role struct {
	*local.Env
	Port *replog.Port

	ops        *inflight.Table
	co         *coord.Coordinator
	dispatcher Dispatcher

	view      replog.View   // as of the latest Take
	news      []replog.News // taken, and not handled yet
	turns     []*turn       // in the order of their arrival
	taken     lockSet       // the keys that the next turn cannot have, as far as the latest pass has got
	merging   replog.News   // the entry of this step's batch
	mergingAt timing.Time
	stuck     []stuck     // committed entries that could not be merged
	retryAt   timing.Time // of the stuck entries; 0: there are none

	pages []page // in the order of their arrival

	kicked, stepping bool
}

// Dispatcher chooses the node and the role of a request.
type Dispatcher interface {
	// BeginAgain and Drop are those of coord.Dispatcher.
	BeginAgain(timing.Time, *inflight.Op)
	Drop(timing.Time, *inflight.Op, error)
	// WritePlain runs a weak write on the Dynamo path, at this node.
	WritePlain(timing.Time, *request.Call)
	// Answered takes the leader's reply to a write that this node has forwarded.
	Answered(now timing.Time, leader object.NodeID, reply *wire.ForwardReply)
	// MergePage takes a page that DelaysPage has kept.
	MergePage(now timing.Time, from object.NodeID, m *wire.Fetched)
}

// turn is the state of an operation, and its inflight.Role and inflight.Lock. It outlives the operation until its entry is merged.
type turn struct {
	role  *Role
	op    *inflight.Op // nil once it has ended
	stage stage
	keys  keyList
	room  [1]locks.Key

	ballot wire.Ballot // under which it has got its keys
	round  uint64      // the confirmation that it waits for; 0: none
	heard  bool        // a confirmation has ended since it arrived
	eager  bool
	// receipt is the reply of an earlier try, if repeated is set.
	receipt  []byte
	repeated bool

	index uint64 // of its entry
	data  []byte
	noted []object.KeyRef // the keys of notes
	notes []wire.KeyNote  // nil unless one says anything
}

// stage is what a turn waits for.
type stage uint8

const (
	reading    stage = iota // a confirmation, at any replica and without locks
	queued                  // the ballot and its keys
	gathering               // the rows of replicas. It has its keys
	appended                // the merge of its entry. It has its keys
	spreading               // the merges at the replicas of its level; if it is eager, this node's disk
	confirming              // a confirmation, after an evaluation without changes
	leaving                 // nothing: it is about to begin again, or has ended
)

// New returns the role of a closed partition.
func New(port *replog.Port, ops *inflight.Table, co *coord.Coordinator, d Dispatcher) *Role {
	return &Role{Env: ops.Env, Port: port, ops: ops, co: co, dispatcher: d}
}

// Open follows the reading of the partition's stored state.
func (o *Role) Open() {
	o.view = o.Port.View()
	o.view.Ballot = wire.Ballot{}
	if o.Port.HoldsOwn() { // such an entry may have the next id of a stream
		o.Disowned = o.Host.Now()
	}
	if o.Port.HasUnmerged() || o.Port.IsListed() { // a closed partition has ignored the log's visits
		o.retryAt = 1
		o.Wake()
	}
}

// add lists an operation with a new turn.
func (o *Role) add(op *inflight.Op, s stage) *turn {
	t := &turn{role: o, op: op, stage: s}
	op.Role, op.Lock = t, t
	o.turns = append(o.turns, t)
	o.ops.List(op)
	return t
}

// kick asks for a step.
func (o *Role) kick() {
	if !o.kicked {
		o.kicked = true
		o.Agenda.Add(local.Work{Kind: local.WorkOrdered})
	}
	o.Out.Ready.More = true
}

// Step handles the log's news, and lets the waiting operations go on. It makes at most one batch.
func (o *Role) Step(now timing.Time) {
	o.kicked, o.stepping = false, true
	o.take()
	o.mergePage(now)
	handled := 0
	for ; handled < len(o.news) && !o.Out.Step.Batch; handled++ {
		if n := &o.news[handled]; n.Round != 0 {
			o.confirmPages(n)
			o.confirmed(now, n)
		} else {
			o.merge(now, n)
		}
	}
	o.news = slices.Delete(o.news, 0, handled)
	o.forget()
	switch {
	case len(o.news) > 0:
		o.kick()
	case len(o.turns) > 0:
		o.pass(now)
	}
	o.stepping = false
}

// take gets the log's news and its state.
func (o *Role) take() {
	before, old := o.view, len(o.news)
	o.news, o.view = o.Port.Take(o.news)
	if o.view.Breaks != before.Breaks {
		o.news, o.stuck = slices.Delete(o.news, 0, old), nil
		o.confirmPages(&replog.News{Round: math.MaxUint64, Current: true})
		for _, t := range o.turns {
			if t.stage == reading {
				t.leave()
			}
		}
	}
	if o.view.Ballot == before.Ballot {
		return
	}
	if before.Ballot != (wire.Ballot{}) {
		o.endBallot()
	}
	// The promises have brought the clocks, so each write that an earlier ballot has committed was born before now.
	o.Receipts.NoteSearch(o.Host.Now())
}

// endBallot lets the operations of a ballot begin again, unless a replica may have their entries.
func (o *Role) endBallot() {
	for _, t := range o.turns {
		switch {
		case t.stage == reading, t.stage == spreading && t.eager:
		case t.stage == appended, t.stage == spreading:
			if t.stage == appended { // another leader may commit the next number of a total or an actor
				o.Disowned = o.Host.Now()
			}
			t.stage = leaving
			if op := t.op; op != nil {
				o.ops.Timeout(op)
				o.ops.Detach(op)
			}
		default:
			t.leave()
		}
	}
}

// leave lets an operation that has stored nothing begin again, in a step of its own.
func (t *turn) leave() {
	if t.stage == queued || t.stage == gathering { // its keys are free
		t.role.kick()
	}
	if t.stage != leaving && t.op != nil {
		t.op.Phase = inflight.Queued
		t.role.Agenda.Add(local.Work{Kind: local.WorkSwitch, Op: t.op.ID})
		t.role.Out.Ready.More = true
	}
	t.stage = leaving
}

// forget removes the turns that are over.
func (o *Role) forget() {
	o.turns = slices.DeleteFunc(o.turns, func(t *turn) bool { return t.stage == leaving })
	if len(o.turns) > 0 {
		return
	}
	o.taken.release()
	if cap(o.turns) > keptTurns || cap(o.news) > keptTurns && len(o.news) == 0 {
		o.turns, o.news = nil, slices.Clone(o.news)
	}
}

// keptTurns limits the memory of an idle partition.
const keptTurns = 16

// Release implements inflight.Lock. An entry keeps its keys, even after a timeout.
func (t *turn) Release() {
	t.op = nil
	if t.stage == appended {
		return
	}
	held := t.stage == queued || t.stage == gathering
	t.stage = leaving
	if held {
		t.role.kick()
	}
}

// Renumber implements inflight.Lock.
func (*turn) Renumber(uint64) {}

// Leads reports whether this node leads the log.
func (o *Role) Leads() bool {
	return o.view.Ballot != wire.Ballot{} || o.Port.View().Ballot != wire.Ballot{}
}

// Retries reports whether a later Tick will merge entries.
func (o *Role) Retries() bool { return o.retryAt != 0 }

// Tick does what the time has come for.
func (o *Role) Tick(now timing.Time) {
	if o.retryAt != 0 && o.retryAt <= now {
		o.retryStuck()
	}
}

// Wake lets the next tick come when the role needs it.
func (o *Role) Wake() {
	if o.retryAt != 0 {
		o.Agenda.Wake(o.retryAt)
	}
}

// HoldsUpTo reports whether the tail has an entry up to a time. A repair round waits for such an entry, which could undo a purge.
func (o *Role) HoldsUpTo(t object.HLC) bool { return o.Port.HoldsUpTo(t) }

// Hurry does nothing, because an idle log shortens its tail by itself.
func (*Role) Hurry(timing.Time) {}

// Paused returns false, because no backup pauses a log.
func (*Role) Paused() bool { return false }
