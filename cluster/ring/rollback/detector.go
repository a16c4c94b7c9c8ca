package rollback

import (
	"math"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// Options are the parameters of New.
type Options struct {
	Node object.NodeID
	// Epoch is that of the ring by which the node begins to serve.
	Epoch ring.Epoch
	// Stored is the record on the disk; zero for none. The record of another node counts as none: it came with a backup.
	Stored Record
	// AcceptLoss makes the node adopt every required checkpoint, so that it is never found rolled back.
	AcceptLoss bool
}

// Detector is one member's checkpoints. It is not safe for concurrent use. After each call its driver asks Unsaved and RolledBack.
type Detector struct {
	wanted, saved Record
	own           Checkpoint // the node's own checkpoint as far as it may be announced
	latest        Checkpoint
	acceptLoss    bool
	lossAccepted  bool
	*byMember     // a pointer, so that the type stays comparable
}

// byMember is the state of a Detector for single members.
type byMember struct {
	members memberTable
	sent    map[object.NodeID]int // how many requirements each member was sent
}

// New returns the detector of a node that starts.
func New(o Options) *Detector {
	d := &Detector{wanted: o.Stored, saved: o.Stored, acceptLoss: o.AcceptLoss, byMember: &byMember{sent: map[object.NodeID]int{}}}
	if o.Stored.Node != o.Node {
		// Rounds of earlier epochs ended before the node stored its ring, and the later ones wait for the node.
		d.wanted, d.saved = Record{Node: o.Node, Own: Checkpoint{Epoch: o.Epoch}}, Record{}
	}
	d.own = d.wanted.Own
	d.Hear(Status{Required: d.wanted.Required, Members: d.wanted.Members})
	return d
}

// Reach raises the node's own checkpoint to that of a round. It reports whether the checkpoint is synced; until then the caller asks again.
func (d *Detector) Reach(c Checkpoint) (synced bool) {
	if d.RolledBack() {
		return false
	}
	d.wanted.Own.raise(c)
	return !d.saved.Own.Before(c)
}

// Require notes that every member has synced the checkpoint of a round, which purges the tombstones up to mark. It reports whether that is
// synced here. Until then nothing may be purged, and the caller asks again.
func (d *Detector) Require(c Checkpoint, mark object.HLC) (synced bool) {
	required := Checkpoint{Epoch: c.Epoch, Time: mark}
	d.Hear(Status{Required: required, Latest: c})
	return !d.saved.Required.Before(required)
}

// Status returns the part of StatusFor that is the same for all members.
func (d *Detector) Status() Status {
	s := Status{Own: d.own, Required: d.wanted.Required, Latest: d.latest}
	if d.acceptLoss {
		s.Own = Checkpoint{Epoch: math.MaxUint64}
	}
	return s
}

// Hear takes in the required checkpoints of another node of the cluster.
func (d *Detector) Hear(s Status) {
	d.wanted.Required.raise(s.Required)
	d.latest.raise(s.Required)
	d.latest.raise(s.Latest)
	if d.judge(d.latest) {
		d.wanted.Required = d.latest // the verdict survives a restart
	}
	d.hearOfMembers(s.Members.decode())
}

// judge reports whether a required checkpoint shows this node to be rolled back. A node that accepts the loss adopts the checkpoint instead.
func (d *Detector) judge(required Checkpoint) (rolledBack bool) {
	behind := d.own.Before(required)
	if behind && d.acceptLoss {
		d.wanted.Own.raise(required)
		d.lossAccepted = true
	}
	return behind && !d.acceptLoss
}

// Admits reports whether this node may exchange messages with a member that has sent s. REQUIRES: Hear(s) was called.
func (d *Detector) Admits(s Status) bool {
	return !d.RolledBack() && (s == Status{} || !s.Own.Before(d.latest))
}

// RolledBack reports whether this node's disk is older than a purge. The node must then send nothing more, and stop.
func (d *Detector) RolledBack() bool {
	return !d.acceptLoss && (d.own.Before(d.latest) || d.own.Before(d.members.of(d.wanted.Node).latest))
}

// LossAccepted reports whether the node would be rolled back without Options.AcceptLoss.
func (d *Detector) LossAccepted() bool { return d.lossAccepted }

// Unsaved returns the record that the driver must store, if there is one. The driver then syncs the whole store, and calls Saved.
func (d *Detector) Unsaved() (Record, bool) { return d.wanted, d.wanted != d.saved }

// Saved reports that a record from Unsaved is synced. REQUIRES: records are saved one at a time.
func (d *Detector) Saved(r Record) {
	d.saved = r
	d.own.raise(r.Own)
}
