package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// MultiStep asks a node for steps of one transaction in many slots (package span). It concerns no single partition.
// The node does each step at once or declines it. A message without steps gets no reply.
type MultiStep struct {
	Header
	Attempt object.Stamp // Step.ID, and Step.Age too
	// These fields are those of Step, for all steps.
	Patience, Lasts, Delay uint32
	Last, Heads            bool
	Home                   Home
	// Unread lets each SlotOverwrite leave its keys unread: see object.ReadSet.OnlyOverwrites.
	Unread bool
	Steps  []SlotStep
	// Drops are those of earlier transactions. They get no result.
	Drops []SlotDrop
}

// SlotDrop has a primary drop a prepared entry whose rows all replicas have stored, or a decision that nobody will ask for. In a slot
// without an entry, it frees the keys.
type SlotDrop struct {
	Attempt object.Stamp
	Slot    object.Slot
}

const slotDropLen = stampLen + 2

// Kind returns KindMultiStep.
func (*MultiStep) Kind() Kind { return KindMultiStep }

func (m *MultiStep) bodySize() (s sizer) {
	s.bound(len(m.Steps), object.SlotCount)
	s.bound(len(m.Drops), object.SlotCount)
	if m.Home != 0 {
		s.add(2)
	}
	s.add(1 + stampLen + 3*4 + uvarintLen(len(m.Steps)) + uvarintLen(len(m.Drops)) + slotDropLen*len(m.Drops))
	for i := range m.Steps {
		s.slotStep(&m.Steps[i])
	}
	return s
}

func (m *MultiStep) appendBody(dst []byte) []byte {
	dst = appendStamp(appendFlagsAndHome(dst, bit(m.Last, 1)|bit(m.Heads, stepHeads)|bit(m.Unread, stepUnread), m.Home), m.Attempt)
	dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, m.Patience), m.Lasts)
	dst = binary.AppendUvarint(binary.BigEndian.AppendUint32(dst, m.Delay), uint64(len(m.Steps)))
	for i := range m.Steps {
		dst = appendSlotStep(dst, &m.Steps[i])
	}
	dst = binary.AppendUvarint(dst, uint64(len(m.Drops)))
	for _, d := range m.Drops {
		dst = binary.BigEndian.AppendUint16(appendStamp(dst, d.Attempt), uint16(d.Slot))
	}
	return dst
}

func decodeMultiStep(r reader, h Header) (Message, error) {
	const minStep = 4
	f := r.flags(1 | hasHome | stepHeads | stepUnread)
	m := &MultiStep{Header: h, Last: f&1 != 0, Heads: f&stepHeads != 0, Unread: f&stepUnread != 0, Home: r.home(f), Attempt: r.stamp()}
	m.Patience, m.Lasts, m.Delay = r.Uint32(), r.Uint32(), r.Uint32()
	m.Steps = sliceOf[SlotStep](r.Count(minStep, object.SlotCount))
	for i := range m.Steps {
		r.slotStep(&m.Steps[i], m.Attempt)
	}
	m.Drops = sliceOf[SlotDrop](r.Count(slotDropLen, object.SlotCount))
	for i := range m.Drops {
		m.Drops[i] = SlotDrop{Attempt: r.stamp(), Slot: r.slot()}
	}
	return m, r.End()
}

func appendDigests(dst []byte, digests []uint64) []byte {
	for _, d := range digests {
		dst = binary.BigEndian.AppendUint64(dst, d)
	}
	return dst
}

func (r *reader) digests(digests []uint64) {
	for i := range digests {
		digests[i] = r.Uint64()
	}
}

// MultiStepReply answers a MultiStep. With StatusOK it has one result for each step. It is sent once the rows of
// the steps with SlotStep.AwaitsRows are durable.
type MultiStepReply struct {
	Header
	Status  Status
	Results []SlotResult
}

// SlotResult is the result of a SlotStep. The zero value says that the step was declined, so the slot needs a Step.
type SlotResult struct {
	Done bool
	// Crowded, of SlotLock, says that many transactions use the register. They should share its rounds, and send no SlotPropose.
	Crowded bool
	First   bool // of SlotLock and SlotOverwrite, as in StepReply
	// Busy, of a declined SlotOverwrite, says that the primary leads in the sender's ring, and only has to wait for the keys.
	Busy bool

	Lent    *Lent    // of SlotLock and SlotOverwrite
	Carried *Carried // of SlotCheck and SlotPropose
}

// Lent is the keys that a step has locked. The fields are those of StepReply.
type Lent struct {
	Token    uint64
	Lender   object.Stamp
	Disowned object.HLC
	Keys     [][]byte // at least one
	Digests  []uint64 // by key; zeros after SlotOverwrite
}

// NewLent returns a Lent with so many empty keys and digests.
func NewLent(keys int) *Lent {
	if keys > 1 {
		return &Lent{Keys: make([][]byte, keys), Digests: make([]uint64, keys)}
	}
	one := new(struct {
		Lent
		key    [1][]byte
		digest [1]uint64
	})
	one.Keys, one.Digests = one.key[:], one.digest[:]
	return &one.Lent
}

// Loan returns the result of a SlotLock as the reply to a StepLock. It has no keys if the result has none.
func (r *SlotResult) Loan() StepReply {
	l := r.Lent
	if l == nil {
		return StepReply{Verdict: VerdictDone}
	}
	return StepReply{Verdict: VerdictDone, First: r.First, Token: l.Token, Lender: l.Lender, Disowned: l.Disowned, Keys: l.Keys}
}

func (r *SlotResult) keys() [][]byte {
	if r.Lent == nil {
		return nil
	}
	return r.Lent.Keys
}

// Kind returns KindMultiStepReply.
func (*MultiStepReply) Kind() Kind { return KindMultiStepReply }

func (m *MultiStepReply) bodySize() (s sizer) {
	s.bound(len(m.Results), object.SlotCount)
	s.add(1 + uvarintLen(len(m.Results)))
	for i := range m.Results {
		keys := m.Results[i].keys()
		s.bound(len(keys), MaxKeys)
		s.add(1 + uvarintLen(len(keys)))
		if c := m.Results[i].Carried; c != nil {
			s.carried(c)
		}
		if len(keys) > 0 {
			s.add(8 + stampLen + 8 + 8*len(keys))
		}
		for _, k := range keys {
			s.add(bytesLen(k))
		}
	}
	return s
}

func (m *MultiStepReply) appendBody(dst []byte) []byte {
	dst = binary.AppendUvarint(append(dst, byte(m.Status)), uint64(len(m.Results)))
	for i := range m.Results {
		r := &m.Results[i]
		dst = append(dst, bit(r.Done, 1)|bit(r.First, 2)|bit(r.Crowded, 4)|bit(r.Carried != nil, 8)|bit(r.Busy, 16))
		if r.Carried != nil {
			dst = appendCarried(dst, r.Carried)
		}
		dst = binary.AppendUvarint(dst, uint64(len(r.keys())))
		l := r.Lent
		if l == nil {
			continue
		}
		dst = binary.BigEndian.AppendUint64(appendStamp(binary.BigEndian.AppendUint64(dst, l.Token), l.Lender), uint64(l.Disowned))
		dst = appendDigests(dst, l.Digests)
		for _, k := range l.Keys {
			dst = appendBytes(dst, k)
		}
	}
	return dst
}

func decodeMultiStepReply(r reader, h Header) (Message, error) {
	const minResult, minKey = 2, 9
	m := &MultiStepReply{Header: h, Status: r.status()}
	m.Results = sliceOf[SlotResult](r.Count(minResult, object.SlotCount))
	for i := range m.Results {
		result, f := &m.Results[i], r.flags(31)
		if f&8 != 0 {
			result.Carried = r.carried()
		}
		result.Done, result.First, result.Crowded = f&1 != 0, f&2 != 0, f&4 != 0
		result.Busy = f&16 != 0
		if keys := r.Count(minKey, MaxKeys); keys > 0 {
			result.Lent = r.lent(keys)
		}
	}
	return m, r.End()
}

func (r *reader) lent(keys int) *Lent {
	l := NewLent(keys)
	l.Token, l.Lender, l.Disowned = r.Uint64(), r.stamp(), object.HLC(r.Uint64())
	r.digests(l.Digests)
	for i := range l.Keys {
		l.Keys[i] = r.Bytes()
	}
	return l
}

// Home names the slot whose leader coordinates the transactions on some hot keys. The zero Home names no slot.
type Home uint16

// HomeAt returns the home that names a slot.
func HomeAt(slot object.Slot) Home { return Home(slot) + 1 }

// Slot returns the slot. REQUIRES: h is not zero.
func (h Home) Slot() object.Slot { return object.Slot(h - 1) }

// Min returns the lower of two homes. A zero home does not count.
func (h Home) Min(other Home) Home { return min(h-1, other-1) + 1 }

// hasHome is the flag of a Step or a StepReply that says that a slot follows the flags.
const hasHome = 4

func appendFlagsAndHome(dst []byte, flags byte, h Home) []byte {
	if h == 0 {
		return append(dst, flags)
	}
	return binary.BigEndian.AppendUint16(append(dst, flags|hasHome), uint16(h.Slot()))
}

func (r *reader) home(flags byte) Home {
	if flags&hasHome == 0 {
		return 0
	}
	return HomeAt(r.slot())
}
