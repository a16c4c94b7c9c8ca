package dynamo

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/register"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A full disk still has its reserve. The primary refuses the writes that add data, so a full replica can spend its reserve on the writes that
// do arrive. See docs/design/storage.md.

// ErrDiskFull refuses a write that adds data, because the primary or too many replicas are full. Nothing was stored.
var ErrDiskFull = errors.New("dynamo: too few replicas have disk space")

// Disks reports on the disk space of the members. No method may wait.
type Disks interface {
	// Full reports whether this node or a peer has only its reserve left. The answer for a peer may be late.
	Full(object.NodeID) bool
	// RecentlyFull reports whether this node is full, or was full a short time ago.
	RecentlyFull() bool
	// CanCatchUp reports whether this node has so much of its reserve left that it can store the writes that it has missed.
	CanCatchUp() bool
}

// addsData reports whether the last Step has written a value or an element. Expiry times do not count. Neither do the rows that a type
// keeps beside its elements, which trims and consumers change.
func (x *execution) addsData() bool {
	for i := range x.mutation.Changes {
		c := &x.mutation.Changes[i]
		if c.SetValue && c.Kind != object.ValueNone || c.Add || c.PutSibling || c.SetElement && holdsData(c.Sub[0]) {
			return true
		}
	}
	return false
}

func holdsData(kind byte) bool {
	return kind == object.SubStringPage || kind == object.TypeOfKind(kind).Kind()
}

// Frees returns the value of wire.Step.Frees for the last evaluation.
func (a *Assembly) Frees() bool { return !a.r.exec.addsData() }

// reserve decides which writes of a partition may use the reserve of a full disk.
type reserve struct{ *env }

// admit decides on an evaluated write.
func (rs reserve) admit(r *call, frees bool) error {
	rs.out.undo.frees, rs.out.undo.grows = frees, !frees
	disks := rs.opts.Disks
	switch {
	case rs.alone, rs.out.undo.frees, disks == nil, !slices.ContainsFunc(rs.place.ids, disks.Full):
		return nil
	case disks.Full(rs.opts.ID), r.inRegister() && rs.needed(), !takesFallbacks(r) && rs.lacks(r.WriteLevel, rs.localDC(r)):
		return ErrDiskFull
	}
	return nil
}

// lacks reports whether the live owners meet a level only together with full owners.
func (rs reserve) lacks(level quorum.Choice, localDC string) bool {
	if level.Level == quorum.Linear {
		level.Level = quorum.Quorum
	}
	var t quorum.Tally
	if t.Start(quorum.Requirement{Choice: level, Write: true, Local: localDC, Nodes: rs.place.replicas}) != nil {
		return false
	}
	for i, id := range rs.place.ids {
		if i != rs.place.self && !rs.host.Alive(id) {
			t.Fail(i)
		}
	}
	reachable := t.Check() == nil
	for i, id := range rs.place.ids {
		if rs.opts.Disks.Full(id) {
			t.Fail(i)
		}
	}
	return reachable && t.Check() != nil
}

// needed reports whether the partition cannot do without its full owners. Then primaries begin no transaction that adds data.
func (rs reserve) needed() bool { return rs.lacks(quorum.Choice{Level: quorum.Quorum}, "") }

// neededByReads is needed, or the same for the majority of this node's datacenter.
func (rs reserve) neededByReads() bool {
	dc := rs.localDC(nil)
	return rs.needed() || dc != "" && rs.lacks(quorum.Choice{Level: quorum.LocalQuorum}, dc)
}

// mayUseReserve reports whether a full disk should accept the step's writes. restamped says that they are those of a write which is stamped again.
func (en *env) mayUseReserve(restamped bool) bool {
	rs, u := reserve{en}, &en.out.undo
	switch {
	case u.frees:
		return true
	case u.grows:
		return false
	case rs.onlyState(), removesRows(&en.out.ready):
		return true
	case en.opts.Disks == nil:
		return false
	case u.round != 0, u.applies != 0, u.settles != 0: // the entries were admitted, and keep their keys locked until they are stored
		return true
	case u.adds, u.vote != nil:
		return rs.needed()
	case u.write != nil:
		return rs.takes(u.replyTo, u.write)
	case u.moves:
		return u.repairs && rs.catchesUp()
	case restamped, len(en.out.ready.Hints) > 0: // a write that this node has stored before
		return true
	}
	return rs.neededByReads() // rows that an operation has gathered
}

// takes decides on a peer's Write that removes no rows.
func (rs reserve) takes(from object.NodeID, m *wire.Write) bool {
	switch m.Reason {
	case wire.ReasonClient: // a full coordinator runs no write that adds data
		return m.Frees || rs.opts.Disks.Full(from) || (m.Commit != nil || m.Guarded) && rs.needed()
	case wire.ReasonWriteBack:
		return rs.neededByReads()
	}
	return rs.catchesUp()
}

// catchesUp reports whether hints and repairs are stored. No tombstone is purged until the replicas are in sync.
func (rs reserve) catchesUp() bool { return rs.needed() && rs.opts.Disks.CanCatchUp() }

// onlyState reports whether the batch adds neither rows nor entries. A primary that cannot take a ballot cannot say that a transaction is
// aborted, and the keys of that transaction would stay locked on all other nodes.
func (rs reserve) onlyState() bool {
	first := rs.place.firstSlot
	mark := appendMarkKey(nil, first)
	return !rs.out.undo.adds && !slices.ContainsFunc(rs.out.ready.Writes, func(w object.Write) bool {
		return register.Grows(first, w) && !slices.Equal(w.Key, mark) && (w.Row != nil || !object.IsSide(w.Key))
	})
}

// removesRows reports whether a batch flushes a database, has only deleted keys, or leaves fewer live rows in no more bytes.
func removesRows(r *effects) bool {
	var rows, bytes int64
	deleted := len(r.Counts) > 0
	for i := range r.Counts {
		c := &r.Counts[i]
		rows += c.After.Size.Rows - c.Before.Size.Rows
		bytes += c.After.Size.Total(len(c.Key)) - c.Before.Size.Total(len(c.Key))
		deleted = deleted && !c.After.Stored
	}
	return r.Clears != 0 || deleted || rows < 0 && bytes <= 0
}
