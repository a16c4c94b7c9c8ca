package local

import (
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A full disk still has its reserve. The primary refuses the writes that add data, so a full replica can spend its reserve on the writes that
// do arrive. See docs/design/storage.md.

// Reserve decides which writes of a partition may use the reserve of a full disk.
type Reserve struct{ *Env }

// Admit decides on an evaluated write.
func (rs Reserve) Admit(r *request.Call, frees bool) error {
	rs.Out.Undo.Frees, rs.Out.Undo.Grows = frees, !frees
	disks := rs.Opts.Disks
	switch {
	case rs.Alone, rs.Out.Undo.Frees, !slices.ContainsFunc(rs.Place.IDs, disks.Full):
		return nil
	case disks.Full(rs.Opts.ID):
		return &request.StoreError{Err: request.ErrDiskFull}
	case r.InRegister() && rs.needed(), !request.TakesFallbacks(r) && rs.lacks(r.WriteLevel, rs.LocalDC(r)):
		return request.ErrDiskFull
	}
	return nil
}

// Avoids reports whether a request is kept from an owner: its store has refused the request, or other owners relieve it. The level plays
// no part, since all steps of a transaction over several slots must reach the same owner.
func (rs Reserve) Avoids(r *request.Call, id object.NodeID) bool {
	if r.RefusedBy(id) {
		return true
	}
	return rs.Relieves(id) && (id != rs.Opts.ID || !r.StaysHere()) // a full primary still expires keys
}

// Relieves reports whether an owner is full while the owners with disk space are a majority.
func (rs Reserve) Relieves(id object.NodeID) bool {
	return rs.full(id) && Majority(rs.Place.Replicas, rs.hasSpace)
}

// OthersSuffice reports whether the live owners with disk space can run a request without one owner, and without its earlier refusers.
func (rs Reserve) OthersSuffice(r *request.Call, without object.NodeID) bool {
	fit := func(i int) bool { return rs.hasSpace(i) && rs.Place.IDs[i] != without && !r.RefusedBy(rs.Place.IDs[i]) }
	level := r.ReadLevel
	if r.Write || r.SpanStep() != nil {
		level = r.WriteLevel
	}
	switch {
	case rs.Preferred(fit) < 0, r.InRegister() && !Majority(rs.Place.Replicas, fit):
		return false
	case level.Level == quorum.Linear, r.Write && request.TakesFallbacks(r):
		return true
	}
	var t quorum.Tally
	if t.Start(quorum.Requirement{Choice: level, Write: r.Write, Local: rs.LocalDC(r), Nodes: rs.Place.Replicas}) != nil {
		return false
	}
	for i := range rs.Place.IDs {
		if !fit(i) {
			t.Fail(i)
		}
	}
	return t.Check() == nil
}

func (rs Reserve) full(id object.NodeID) bool { return rs.Opts.Disks.Full(id) }

// hasSpace reports whether owner i is alive, and not known to be full.
func (rs Reserve) hasSpace(i int) bool {
	id := rs.Place.IDs[i]
	return (i == rs.Place.Self || rs.Alive(id)) && !rs.full(id)
}

// lacks reports whether the live owners meet a level only together with full owners.
func (rs Reserve) lacks(level quorum.Choice, localDC string) bool {
	if level.Level == quorum.Linear {
		level.Level = quorum.Quorum
	}
	var t quorum.Tally
	if t.Start(quorum.Requirement{Choice: level, Write: true, Local: localDC, Nodes: rs.Place.Replicas}) != nil {
		return false
	}
	for i, id := range rs.Place.IDs {
		if i != rs.Place.Self && !rs.Alive(id) {
			t.Fail(i)
		}
	}
	reachable := t.Check() == nil
	for i, id := range rs.Place.IDs {
		if rs.Opts.Disks.Full(id) {
			t.Fail(i)
		}
	}
	return reachable && t.Check() != nil
}

// needed reports whether the partition cannot do without its full owners. Then primaries begin no transaction that adds data.
func (rs Reserve) needed() bool { return rs.lacks(quorum.Choice{Level: quorum.Quorum}, "") }

// neededByReads is needed, or the same for the majority of this node's datacenter.
func (rs Reserve) neededByReads() bool {
	dc := rs.LocalDC(nil)
	return rs.needed() || dc != "" && rs.lacks(quorum.Choice{Level: quorum.LocalQuorum}, dc)
}

// MayUseReserve reports whether a full disk should accept the step's writes.
func (en *Env) MayUseReserve() bool {
	rs, u := Reserve{en}, &en.Out.Undo
	switch {
	case u.Frees:
		return true
	case u.Grows:
		return false
	case rs.onlyState(), removesRows(&en.Out.Ready):
		return true
	case u.Round != 0, u.Applies != 0, u.Settles != 0: // the entries were admitted, and keep their keys locked until they are stored
		return true
	case u.Adds, u.Vote != nil:
		return rs.needed()
	case u.Write != nil:
		return rs.takes(u.ReplyTo, u.Write)
	case u.Moves:
		return u.Repairs && rs.catchesUp()
	case u.Decided != nil, len(en.Out.Ready.Hints) > 0: // a write that this node has admitted before
		return true
	}
	return rs.neededByReads() // rows that an operation has gathered
}

// takes decides on a peer's Write that removes no rows.
func (rs Reserve) takes(from object.NodeID, m *wire.Write) bool {
	switch m.Reason {
	case wire.ReasonClient: // a full coordinator runs no write that adds data
		return m.Frees || rs.Opts.Disks.Full(from) || (m.Commit != nil || m.Guarded) && rs.needed()
	case wire.ReasonWriteBack:
		return rs.neededByReads()
	}
	return rs.catchesUp()
}

// catchesUp reports whether hints and repairs are stored. No tombstone is purged until the replicas are in sync.
func (rs Reserve) catchesUp() bool { return rs.needed() && rs.Opts.Disks.CanCatchUp() }

// onlyState reports whether the batch adds neither rows nor entries. A primary that cannot take a ballot cannot say that a transaction is
// aborted, and the keys of that transaction would stay locked on all other nodes.
func (rs Reserve) onlyState() bool {
	first := rs.Place.FirstSlot
	mark := AppendMarkKey(nil, first)
	return !rs.Out.Undo.Adds && !slices.ContainsFunc(rs.Out.Ready.Writes, func(w object.Write) bool {
		return register.Grows(first, w) && !slices.Equal(w.Key, mark) && (w.Row != nil || !object.IsSide(w.Key))
	})
}

// removesRows reports whether a batch flushes a database, has only deleted keys, or leaves fewer live rows in no more bytes.
func removesRows(r *Effects) bool {
	var rows, bytes int64
	deleted := len(r.Counts) > 0
	for i := range r.Counts {
		c := &r.Counts[i]
		rows += c.After.Size.Rows - c.Before.Size.Rows
		bytes += c.After.Size.Total(len(c.Key)) - c.Before.Size.Total(len(c.Key))
		deleted = deleted && !c.After.Stored
	}
	return !r.Clears.Empty() || deleted ||
		rows < 0 && bytes <= 0
}

// FreesSpaceOf reports whether a node is full, and the rows of this step remove data. As a hint they would be refused along with their batch.
func (en *Env) FreesSpaceOf(id object.NodeID) bool {
	return en.PeerState(id).Sickness == sickness.DiskFull && removesRows(&en.Out.Ready)
}
