package home

import (
	"cmp"
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/locks"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/route"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Coordinator runs the transactions of a node's clients, and the batches of the homes that it leads. It has no state of its own.
type Coordinator struct {
	Host    span.Host
	Options *local.Options // of the node's partitions

	// Directory calls fn with the node's directory, under a mutex.
	Directory func(fn func(*Directory))
	// Transact sets the Options, Timeout and Detach of a transaction, and runs it.
	Transact func(*span.Transaction) error
	// Send runs a request with a request.HomeOp for a client's operation, recovers it, and returns its final error. See Timeouts.
	Send func(r *request.Request, client request.Op) error
	// Parse makes the operation of a body that Needs.Forward has written.
	Parse func(body []byte) (Op, error)
	// Leads reports whether this node is the primary of a slot.
	Leads func(object.Slot) bool
	// SlotsPerPartition is at least 1.
	SlotsPerPartition int
}

// Op is an operation of a client of any node, on keys of any slots. The home calls neither its Needs.Stored nor its Needs.Effects, since
// it may never learn of the commit. Effects outside the data must travel in the reply.
type Op interface {
	request.ForwardedOp
	SlotOf(object.KeyRef) object.Slot
}

// Timeouts is how many operation timeouts one try of a request.HomeOp gets. It waits for one batch, and runs in the next.
const Timeouts = 3

// A transaction with more keys or more bytes of arguments has no home. It would gain little from a batch.
const maxMemberKeys, maxMemberBytes = 256, 128 << 10

// Result describes a transaction that has run.
type Result struct {
	Partitions int             // how many its batch has touched
	Written    []object.Slot   // the slots that it may have changed
	Keys       []object.KeyRef // the keys that it has touched; nil if the operation itself was evaluated, and so knows them
}

// Run runs the transaction of a client. It has the errors of span.Transaction.Run. portable says that Parse can read its operation.
func (c *Coordinator) Run(t *span.Transaction, portable bool) (Result, error) {
	ch := &chooser{c: c, slotOf: t.SlotOf}
	defer ch.end()
	if needs := t.Op.Needs(); portable && needs.Forward != nil && needs.Bytes <= maxMemberBytes {
		ch.begin(t)
	}
	path := route.TwoPhase
	if ch.home != 0 {
		path = path.After(route.HotKeys)
	}
	for {
		if path == route.AtHome && t.Validation != nil { // a home cannot run it, and here it would keep hot keys locked for long
			return Result{}, span.ErrInvalid
		}
		if path == route.AtHome {
			result, err := c.runAt(ch.home.Slot(), t, ch.keys)
			if !errors.Is(err, errDeclined) {
				return result, err
			}
			path, t.Finds, t.Attempts, t.Rivals = path.After(route.Declined), nil, 0, nil
		}
		result, err := c.runHere(t, ch)
		if !errors.Is(err, ErrHot) {
			return result, err
		}
		path = path.After(route.HotKeys)
	}
}

// runHere coordinates a transaction on this node.
func (c *Coordinator) runHere(t *span.Transaction, ch *chooser) (Result, error) {
	err := c.Transact(t)
	c.learn(ch.keys, t.Rivals)
	result := Result{Partitions: c.partitions(t.Touched)}
	if err == nil {
		result.Written = t.Written
		notifyStored(t)
	}
	return result, err
}

var errDeclined = errors.New("home: the home has not run the transaction")

// runAt sends a transaction to its home.
func (c *Coordinator) runAt(slot object.Slot, t *span.Transaction, keys []key) (Result, error) {
	forward := t.Op.Needs().Forward
	op := &request.HomeOp{Body: forward.AppendBody(appendLimits(nil, t.Limits)), ReadOnly: !t.Write}
	r := &request.Request{Op: op, Slot: slot, Write: true, Atomic: true, ReadLevel: t.ReadLevel, WriteLevel: t.WriteLevel}
	if l := t.WriteLevel; !t.Write || l.Sloppy || l.Level == 1 || l.Level == quorum.Any || l.Level == quorum.LocalOne {
		r.WriteLevel = quorum.Choice{Level: quorum.Quorum} // as the primaries would raise it
	}
	// LOCAL_QUORUM means the coordinator's datacenter. Each node then batches its own transactions.
	if r.WriteLevel.Level == quorum.LocalQuorum {
		op.Local, r.Slot = true, c.ownSlotFrom(slot)
	}
	err := c.Send(r, t.Op)
	if err == nil && len(op.Reply) == 0 || err != nil && (!t.Write || neverRuns(err)) {
		return Result{}, errDeclined
	}
	if timeout, ok := errors.AsType[*request.TimeoutError](err); ok {
		err = &request.TimeoutError{Acks: timeout.Acks, Progress: request.Unknown}
	}
	if err != nil {
		return Result{}, err
	}
	return c.take(op.Reply, t, keys)
}

// take gives a transaction the reply of its home.
func (c *Coordinator) take(b []byte, t *span.Transaction, keys []key) (Result, error) {
	m, rest, err := cutReply(b)
	if err != nil {
		return Result{}, errors.Join(&request.TimeoutError{Progress: request.Unknown}, err)
	}
	t.Op.Needs().Forward.TakeReply(rest)
	c.Directory(func(d *Directory) { d.unite(c.Host.Time(), keys, m.home) })
	result := Result{Partitions: m.partitions, Keys: make([]object.KeyRef, len(m.keys))}
	for i, k := range m.keys {
		result.Keys[i] = k.KeyRef
		if k.written {
			result.Written = append(result.Written, t.SlotOf(k.KeyRef))
		}
	}
	slices.Sort(result.Written)
	result.Written = slices.Compact(result.Written)
	if m.unfinished != nil {
		err = m.unfinished.Finish(c.Host, t.WriteLevel)
	}
	return result, err
}

// neverRuns reports whether the error of a request proves that it has stored nothing, and never will.
func neverRuns(err error) bool {
	if timeout, ok := errors.AsType[*request.TimeoutError](err); ok {
		return timeout.Progress == request.NotStarted
	}
	_, unavailable := errors.AsType[*quorum.UnavailableError](err)
	return unavailable || errors.Is(err, request.ErrNotForwardable) || errors.Is(err, request.ErrOverloaded) || errors.Is(err, request.ErrClockCeiling)
}

// ownSlotFrom returns a slot of the next partition that this node leads, or slot itself if there is none.
func (c *Coordinator) ownSlotFrom(slot object.Slot) object.Slot {
	for step := 0; step < object.SlotCount; step += c.SlotsPerPartition {
		if next := (slot + object.Slot(step)) % object.SlotCount; c.Leads(next) {
			return next
		}
	}
	return slot
}

// learn notes the conflicts that the primaries of some keys have reported, one for each key at most.
func (c *Coordinator) learn(keys []key, rivals map[object.Slot]wire.Home) {
	if len(rivals) == 0 {
		return
	}
	c.Directory(func(d *Directory) {
		for _, k := range keys {
			if rival := rivals[k.slot]; rival != 0 {
				d.conflict(c.Host.Time(), k, rival)
			}
		}
	})
}

// partitions returns in how many partitions some slots are.
func (c *Coordinator) partitions(slots []object.Slot) int {
	numbers := make([]int, len(slots))
	for i, slot := range slots {
		numbers[i] = int(slot) / c.SlotsPerPartition
	}
	slices.Sort(numbers)
	return len(slices.Compact(numbers))
}

// notifyStored calls Needs.Stored of a transaction that has succeeded.
func notifyStored(t *span.Transaction) {
	if op := t.Op.Needs().Stored; op != nil && len(t.Written) > 0 {
		op.Stored()
	}
}

// chooser chooses the home of a client's transaction, by the keys that it declares and by the keys that it finds while it runs.
type chooser struct {
	c      *Coordinator
	slotOf func(object.KeyRef) object.Slot
	keys   []key     // they count as running in the directory
	home   wire.Home // zero: no key is hot
}

// ErrHot is the error of Coordinator.Transact for a transaction that is about to lock a hot key. It has stored nothing, and goes to its home.
var ErrHot = errors.New("home: the transaction has found a hot key")

// begin looks up the declared keys, and follows the transaction from then on.
func (ch *chooser) begin(t *span.Transaction) {
	keys, few := ch.c.declared(t.Op, t.SlotOf)
	if few {
		t.Finds = ch.finds
		ch.lookUp(keys)
	}
}

// finds is span.Transaction.Finds.
func (ch *chooser) finds(refs []object.KeyRef) error {
	if max(len(ch.keys), len(refs)) > maxMemberKeys {
		return nil
	}
	ch.lookUp(distinct(ch.c.appendKeys(ch.keys, refs, ch.slotOf)))
	if ch.home != 0 {
		return ErrHot
	}
	return nil
}

func (ch *chooser) lookUp(keys []key) {
	ch.keys = keys
	ch.c.Directory(func(d *Directory) { ch.home = d.begin(ch.c.Host.Time(), keys) })
}

func (ch *chooser) end() { ch.c.Directory(func(d *Directory) { d.end(ch.keys) }) }

// declared returns the different keys that an operation is known or likely to touch; false if they are too many.
func (c *Coordinator) declared(op request.Op, slotOf func(object.KeyRef) object.Slot) (keys []key, few bool) {
	known := op.Reads().Keys
	var likely []object.KeyRef
	if g := op.Needs().Guess; g != nil {
		likely = g.Likely()
	}
	if max(len(known), len(likely)) > maxMemberKeys {
		return nil, false
	}
	keys = make([]key, 0, len(known)+len(likely))
	return distinct(c.appendKeys(c.appendKeys(keys, known, slotOf), likely, slotOf)), true
}

func (c *Coordinator) appendKeys(dst []key, refs []object.KeyRef, slotOf func(object.KeyRef) object.Slot) []key {
	for _, ref := range refs {
		dst = append(dst, key{id: locks.KeyOf(c.Options.Secret, ref), slot: slotOf(ref)})
	}
	return dst
}

// distinct sorts keys, and keeps the first of equal keys, which is the one that may be running.
func distinct(keys []key) []key {
	slices.SortStableFunc(keys, func(a, b key) int { return cmp.Compare(a.id, b.id) })
	return slices.CompactFunc(keys, func(a, b key) bool { return a.id == b.id })
}
