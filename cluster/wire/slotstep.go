package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// SlotStepKind says what a SlotStep asks of a replica. Values are for ever: append only.
type SlotStepKind uint8

// The kinds of step. Each may be repeated.
const (
	// SlotLock is a first StepLock that reads only the primary's rows. Its loan counts once a SlotCompare has succeeded.
	SlotLock SlotStepKind = iota + 1
	// SlotCompare asks a follower whether it has the rows that a SlotLock has returned.
	SlotCompare
	// SlotApply has a replica store the rows of its entry, or of the step's entry. The transaction is committed.
	SlotApply
	// SlotCheck is a StepCheck that counts once a SlotVote has succeeded.
	SlotCheck
	// SlotPropose is a StepPrepare or a StepCommit that counts once a SlotVote has succeeded.
	SlotPropose
	// SlotVote has a follower accept the version of a SlotPropose, or confirm the ballot of a SlotCheck.
	SlotVote
	// SlotOverwrite is a SlotLock for keys that the transaction only replaces. It returns their heads, and needs no SlotCompare.
	SlotOverwrite
	// SlotClock does nothing. It gets a follower to reply, so the coordinator learns that follower's clock.
	SlotClock
	// SlotConfirm asks a primary whether its vote of an Early SlotPropose is durable.
	SlotConfirm
)

// Locks reports whether a step of this kind locks keys.
func (k SlotStepKind) Locks() bool { return k == SlotLock || k == SlotOverwrite }

// SlotStep is one slot of a MultiStep.
type SlotStep struct {
	Kind SlotStepKind
	// Early, of SlotPropose, asks for the result before the vote is durable. That vote counts after a SlotConfirm.
	Early   bool
	Slot    object.Slot
	Keys    []AskedKey // of SlotLock, SlotOverwrite and SlotCompare
	Digests []uint64   // of SlotCompare, by key

	// Of the other kinds:
	Peer    object.NodeID // for a primary, the follower that will vote; for a follower, the primary that has proposed Entry
	Entry   *Entry        // of SlotPropose and its SlotVote, and of SlotApply at the follower that has not voted
	Token   uint64        // of SlotCheck and SlotPropose
	Notes   []KeyNote     // of SlotPropose, by key of Entry
	Carried *Carried      // of SlotVote
}

// AwaitsRows reports whether the result is sent only once the partition's rows are durable. An overwrite depends on no old row.
func (s *SlotStep) AwaitsRows() bool {
	return s.Kind != SlotOverwrite && s.Kind != SlotClock && !s.Early
}

// Carried is an Accept that a coordinator takes from a leader to a follower. It leaves out the coordinator's own entry. After a SlotCheck
// it has only the ballot.
type Carried struct {
	HLC     object.HLC // the leader's clock
	Version RegisterVersion
	Kept    []object.Stamp
	Entries []*Entry
}

func (k SlotStepKind) hasKeys() bool { return k.Locks() || k == SlotCompare }

func (s *sizer) slotStep(step *SlotStep) {
	s.add(1 + 2)
	if step.Kind.hasKeys() {
		s.bound(len(step.Keys), MaxKeys)
		s.add(uvarintLen(len(step.Keys)) + 8*len(step.Digests))
		for _, k := range step.Keys {
			s.add(1 + bytesLen(k.Ref.Name) + bytesLen(k.Refs))
		}
		return
	}
	s.add(8 + 1)
	if step.Entry != nil {
		s.entry(step.Entry)
	}
	switch step.Kind {
	case SlotCheck, SlotPropose:
		s.add(8)
		s.keyNotes(step.Notes)
	case SlotVote:
		s.carried(step.Carried)
	}
}

func appendSlotStep(dst []byte, step *SlotStep) []byte {
	dst = binary.BigEndian.AppendUint16(append(dst, byte(step.Kind)), uint16(step.Slot))
	if step.Kind.hasKeys() {
		return appendDigests(appendAskedKeys(dst, step.Keys), step.Digests)
	}
	dst = append(binary.BigEndian.AppendUint64(dst, uint64(step.Peer)), bit(step.Entry != nil, 1)|bit(step.Early, 2))
	if step.Entry != nil {
		dst = step.Entry.Append(dst)
	}
	switch step.Kind {
	case SlotCheck, SlotPropose:
		dst = appendKeyNotes(binary.BigEndian.AppendUint64(dst, step.Token), step.Notes)
	case SlotVote:
		dst = appendCarried(dst, step.Carried)
	}
	return dst
}

func (r *reader) slotStep(step *SlotStep, attempt object.Stamp) {
	step.Kind, step.Slot = SlotStepKind(r.Uint8()), r.slot()
	r.Require(step.Kind >= SlotLock && step.Kind <= SlotConfirm)
	if step.Kind.hasKeys() {
		step.Keys = r.askedKeys()
		r.Require(len(step.Keys) > 0)
		if step.Kind == SlotCompare {
			step.Digests = make([]uint64, len(step.Keys))
			r.digests(step.Digests)
		}
		return
	}
	step.Peer = object.NodeID(r.Uint64())
	keys, f := 0, r.flags(3)
	step.Early = f&2 != 0
	r.Require(!step.Early || step.Kind == SlotPropose)
	if hasEntry := f&1 != 0; hasEntry {
		e := r.entry()
		r.Require(len(e.Keys) > 0 && e.Slot == step.Slot && e.Span != nil && e.Span.ID == attempt)
		step.Entry, keys = e, len(e.Keys)
	}
	switch step.Kind {
	case SlotCheck, SlotPropose:
		r.Require((step.Entry != nil) == (step.Kind == SlotPropose))
		step.Token, step.Notes = r.Uint64(), sliceOf[KeyNote](keys)
		for i := range step.Notes {
			step.Notes[i] = r.keyNote()
		}
	case SlotVote:
		step.Carried = r.carried()
	}
}

func (s *sizer) carried(c *Carried) {
	s.bound(len(c.Kept), MaxEntries)
	s.add(8 + versionLen + uvarintLen(len(c.Kept)) + len(c.Kept)*stampLen)
	s.entries(c.Entries)
}

func appendCarried(dst []byte, c *Carried) []byte {
	dst = binary.AppendUvarint(appendVersion(binary.BigEndian.AppendUint64(dst, uint64(c.HLC)), c.Version), uint64(len(c.Kept)))
	for _, name := range c.Kept {
		dst = appendStamp(dst, name)
	}
	return appendEntries(dst, c.Entries)
}

func (r *reader) carried() *Carried {
	c := &Carried{HLC: object.HLC(r.Uint64()), Version: r.version(), Kept: sliceOf[object.Stamp](r.Count(stampLen, MaxEntries))}
	for i := range c.Kept {
		c.Kept[i] = r.stamp()
	}
	c.Entries = r.entries()
	return c
}
