package local

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A new primary runs writes while the events and records of the former primary may still be on their way. No command waits for these.
// This file tells the subscribers' nodes and the feed's relay when they have to wait.
// See docs/design/fanout.md#the-order-of-events-and-messages and docs/design/feed.md#a-change-of-the-primary.

// handover is what a partition remembers of the writes that other primaries have run.
type handover struct {
	foreign object.HLC       // the latest stamp of such a write
	spanned object.HLC       // the latest stamp of a transaction over several slots
	records *outbox.Handover // nil until a record of another owner is stored
}

// hasOnePrimary reports whether a write takes its place in the one order of its keys. Weaker levels may run at several nodes for good.
func (en *Env) hasOnePrimary(r *request.Call) bool {
	return !en.Single && !r.WriteLevel.Sloppy && r.WriteLevel.Level.Majority(en.Place.Least())
}

// Contested returns object.Input.Contested for a write with a stamp.
func (en *Env) Contested(r *request.Call, stamp object.HLC) bool {
	if !en.hasOnePrimary(r) {
		return false
	}
	// The clients' nodes publish the events of the entries that an ended ballot has left behind.
	if max(en.handover.foreign, en.Disowned).Add(object.ContestMillis) > stamp {
		return true
	}
	// The last write of a silent primary may have reached only a third replica.
	return slices.ContainsFunc(en.Place.IDs[:max(en.Place.Self, 0)], en.isSilent)
}

// FollowsSpan returns object.Input.FollowsSpan for a write with a stamp.
func (en *Env) FollowsSpan(stamp object.HLC) bool {
	return en.handover.spanned.Add(object.ContestMillis) > stamp
}

func (en *Env) isSilent(id object.NodeID) bool {
	p := en.PeerState(id)
	return id != en.Opts.ID && p.Overdue && p.Alive
}

// OrderRecord makes the feed deliver the record of a write after the records of former primaries.
func (en *Env) OrderRecord(r *request.Call) {
	if en.hasOnePrimary(r) {
		en.followRecords(r.Exec.Record.Stamp.HLC)
	}
}

func (en *Env) followRecords(own object.HLC) {
	feed := &en.Opts.Outbox.Feed
	if h := en.handover.records; h != nil {
		h.Follow(feed, own)
	}
	for _, id := range en.Place.IDs {
		if en.isSilent(id) {
			feed.FollowSilent(id, own)
		}
	}
}

// noteWrite is called with each client's write that this node stores.
func (en *Env) noteWrite(m *wire.Write) {
	ofPrimary := m.Commit != nil || m.Guarded || m.Permitted || m.Receipt != nil // a tentative write that was decided has only its receipt
	if m.Reason != wire.ReasonClient || !ofPrimary {
		return
	}
	if received := m.HLC != 0; received && m.Stamp.Node != en.Opts.ID { // noteEntry has the entries of the register
		en.handover.foreign = max(en.handover.foreign, m.Last)
	}
	if r := m.Record; r != nil && len(r.Events) > 0 && r.Owner != en.Opts.ID {
		if en.handover.records == nil {
			en.handover.records = new(outbox.Handover)
		}
		en.handover.records.Stored(r.Owner, outbox.IDOf(r))
	}
}

// noteEntry is called before this node stores the rows of an entry. The stamp and the record of a transaction over several slots are made
// by its coordinator.
func (en *Env) noteEntry(e *wire.Entry) {
	if e.Span != nil {
		en.handover.spanned = max(en.handover.spanned, e.Last)
	}
	switch r := e.Record; {
	case e.Span == nil && e.Stamp.Node != en.Opts.ID:
		en.handover.foreign = max(en.handover.foreign, e.Last)
	case e.Span != nil && r != nil && r.Owner == en.Opts.ID:
		en.followRecords(r.Stamp.HLC)
	}
}
