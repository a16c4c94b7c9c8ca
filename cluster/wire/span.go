package wire

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Span is the part of an entry that ties it to a transaction over several slots.
type Span struct {
	ID object.Stamp // of the attempt. Its node is the coordinator
	// Prepared says that the entry's rows count only if the slot Home has a decision with the same ID. An entry that is not prepared is that
	// decision.
	Prepared bool
	Home     object.Slot
	Others   []object.Slot // of a decision: the slots with prepared entries
	Until    object.HLC    // of a decision: only the coordinator may have it dropped before this time
}

// Prepared reports whether the entry waits for a decision in another slot.
func (e *Entry) Prepared() bool { return e.Span != nil && e.Span.Prepared }

// entrySpans is the bit of an entry's slot that says that a Span follows.
const entrySpans = 1 << 15

func (s *sizer) span(sp *Span) {
	s.add(stampLen + 1 + 2 + 8 + uvarintLen(len(sp.Others)) + 2*len(sp.Others))
}

func appendSpan(dst []byte, sp *Span) []byte {
	dst = binary.BigEndian.AppendUint16(append(appendStamp(dst, sp.ID), bit(sp.Prepared, 1)), uint16(sp.Home))
	dst = binary.AppendUvarint(binary.BigEndian.AppendUint64(dst, uint64(sp.Until)), uint64(len(sp.Others)))
	for _, slot := range sp.Others {
		dst = binary.BigEndian.AppendUint16(dst, uint16(slot))
	}
	return dst
}

func (r *reader) span(sp *Span) {
	*sp = Span{ID: r.stamp(), Prepared: r.flags(1) != 0, Home: r.slot(), Until: object.HLC(r.Uint64())}
	sp.Others = sliceOf[object.Slot](r.Count(2, object.SlotCount))
	for i := range sp.Others {
		sp.Others[i] = r.slot()
	}
}

// StepKind says what a Step asks of the primary of a slot. Values are for ever: append only.
type StepKind uint8

// The kinds of step. Each may be repeated.
const (
	// StepLock locks keys in the primary's memory, and returns them.
	StepLock StepKind = iota + 1
	// StepCheck confirms that the keys have been locked without a gap.
	StepCheck
	// StepPrepare is StepCheck, and adds a prepared entry to the register.
	StepPrepare
	// StepCommit is StepCheck, and adds the decision. If that is not possible any more, it is StepOutcome with Last.
	StepCommit
	// StepOutcome asks the home slot whether the transaction is committed.
	StepOutcome
	// StepFinish applies a prepared entry.
	StepFinish
	// StepRelease frees the keys, and drops a prepared entry.
	StepRelease
	// StepForget drops the decision, once all prepared entries are finished.
	StepForget
)

// Step is one request of a transaction over several slots. It travels as the body of a Forward.
type Step struct {
	Kind  StepKind
	ID    object.Stamp
	Token uint64 // names the locks, as the first StepLock has returned it; 0 in that step
	// Last makes a StepCheck free the keys, and a StepOutcome abort a transaction that is still running.
	Last bool

	// Of StepLock:
	Age    object.Stamp // the ID of the first attempt. An older transaction takes the keys of a younger one
	Writes bool         // the transaction may write
	Heads  bool         // long strings are lent only where AskedKey.Refs names them.
	// Overwrites says that the keys are only replaced, and that the coordinator has the clocks of a majority. So the primary may lend its own
	// heads without a gather.
	Overwrites bool
	Patience   uint32 // ms after which anybody may take the keys
	Lasts      uint32 // ms after which the keys are free
	MaxBytes   uint32 // of the reply
	Keys       []AskedKey
	Home       Home // of a batch on hot keys

	// Of StepPrepare and StepCommit:
	Delay uint32 // ms by which the decision may be late, because of the transaction's size or level
	Frees bool   // the transaction adds no data, so full disks accept it
	Entry *Entry
	Notes []KeyNote // by key of Entry
}

// AskedKey is a key, and what is wanted of its elements: see object.AppendRef.
type AskedKey struct {
	Ref  object.KeyRef
	Refs []byte
}

// KeyNote is what an evaluation has found out about a key, and its rows do not say.
type KeyNote struct {
	Owns      []object.Own // see object.Owns
	Leftovers object.Type  // as in rows.News
}

// The flags of Step.Frees, Step.Heads, Step.Overwrites and MultiStep.Unread.
const stepFrees, stepHeads, stepOverwrites, stepUnread = 8, 16, 32, 64

// stepMark begins the body of a step. Commands begin with their version, and flushes and barriers with other bytes after the zero.
const stepMark = "\x00\xfe"

// IsStep reports whether the body of a Forward is a Step.
func IsStep(body []byte) bool {
	return len(body) > len(stepMark) && string(body[:len(stepMark)]) == stepMark
}

// Append appends the step.
func (s *Step) Append(dst []byte) []byte {
	flags := bit(s.Last, 1) | bit(s.Writes, 2) | bit(s.Frees, stepFrees) | bit(s.Heads, stepHeads) | bit(s.Overwrites, stepOverwrites)
	dst = appendFlagsAndHome(append(append(dst, stepMark...), byte(s.Kind)), flags, s.Home)
	dst = binary.BigEndian.AppendUint64(appendStamp(dst, s.ID), s.Token)
	switch s.Kind {
	case StepLock:
		dst = appendStamp(dst, s.Age)
		for _, n := range [...]uint32{s.Patience, s.Lasts, s.MaxBytes} {
			dst = binary.BigEndian.AppendUint32(dst, n)
		}
		dst = appendAskedKeys(dst, s.Keys)
	case StepPrepare, StepCommit:
		dst = binary.BigEndian.AppendUint32(dst, s.Delay)
		dst = s.Entry.Append(object.Grow(dst, s.Entry.Size()+len(s.Notes)*(stampLen+3)))
		dst = appendKeyNotes(dst, s.Notes)
	}
	return dst
}

// DecodeStep reads the bytes of Append. The step points into body. REQUIRES: IsStep.
func DecodeStep(body []byte) (s Step, err error) {
	r := reader{Reader: codec.NewReader(body[len(stepMark):], ErrMalformed)}
	s.Kind = StepKind(r.Uint8())
	r.Require(s.Kind >= StepLock && s.Kind <= StepForget)
	f := r.flags(3 | hasHome | stepFrees | stepHeads | stepOverwrites)
	s.Home, s.Frees, s.Heads = r.home(f), f&stepFrees != 0, f&stepHeads != 0
	s.Overwrites = f&stepOverwrites != 0
	s.Last, s.Writes, s.ID, s.Token = f&1 != 0, f&2 != 0, r.stamp(), r.Uint64()
	switch s.Kind {
	case StepLock:
		s.Age, s.Patience, s.Lasts, s.MaxBytes, s.Keys = r.stamp(), r.Uint32(), r.Uint32(), r.Uint32(), r.askedKeys()
		r.Require(len(s.Keys) > 0)
	case StepPrepare, StepCommit:
		s.Delay, s.Entry = r.Uint32(), r.entry()
		r.Require(len(s.Entry.Keys) > 0 && s.Entry.Span != nil && s.Entry.Span.ID == s.ID && s.Entry.Prepared() == (s.Kind == StepPrepare))
		for range s.Entry.Keys {
			s.Notes = append(s.Notes, r.keyNote())
		}
	}
	return s, r.End()
}

func appendAskedKeys(dst []byte, keys []AskedKey) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(keys)))
	for _, k := range keys {
		dst = appendBytes(appendBytes(append(dst, k.Ref.DB), k.Ref.Name), k.Refs)
	}
	return dst
}

func (r *reader) askedKeys() (keys []AskedKey) {
	for range r.Count(3, MaxKeys) {
		keys = append(keys, AskedKey{Ref: object.KeyRef{DB: r.database(), Name: r.Bytes()}, Refs: r.Bytes()})
	}
	return keys
}

func (s *sizer) keyNotes(notes []KeyNote) {
	for _, n := range notes {
		s.add(1 + uvarintLen(len(n.Owns)))
		for _, own := range n.Owns {
			s.add(bytesLen(own.Sub) + stampLen)
		}
	}
}

func appendKeyNotes(dst []byte, notes []KeyNote) []byte {
	for _, n := range notes {
		dst = binary.AppendUvarint(append(dst, byte(n.Leftovers)), uint64(len(n.Owns)))
		for _, own := range n.Owns {
			dst = appendStamp(appendBytes(dst, own.Sub), own.Name)
		}
	}
	return dst
}

func (r *reader) keyNote() KeyNote {
	n := KeyNote{Leftovers: object.Type(r.Uint8())}
	for range r.Count(1+stampLen, MaxRows) {
		own := object.Own{Sub: r.Bytes(), Name: r.stamp()}
		if len(own.Sub) == 0 {
			own.Sub = nil
		}
		n.Owns = append(n.Owns, own)
	}
	return n
}

// Verdict is the result of a Step. Values are for ever: append only.
type Verdict uint8

// The verdicts.
const (
	// VerdictDone says that the step is done. The rows of a StepCommit or a StepFinish meet their level.
	VerdictDone Verdict = iota + 1
	// VerdictSettled says that the slot's rows were applied before, and that a majority has them.
	VerdictSettled
	// VerdictLost says that the keys are not locked any more. From the home slot it says that the transaction is aborted for good.
	VerdictLost
	// VerdictRunning says that the coordinator may still commit.
	VerdictRunning
	// VerdictLarge says that the keys have more than Step.MaxBytes.
	VerdictLarge
	// VerdictAlone says that the node has become standalone, and takes part in no such transaction.
	VerdictAlone
)

// StepReply answers a Step. It travels as the body of a ForwardReply.
type StepReply struct {
	Verdict Verdict
	// Enough, of StepPrepare, says that the commit alone meets the level: every read that must see the rows meets the entry.
	Enough bool

	// Of StepLock:
	Token    uint64
	First    bool         // object.Input.First
	Lender   object.Stamp // object.KeyState.Lender
	Disowned object.HLC   // see object.Disown
	Keys     [][]byte     // see object.AppendLent
	// Rival is set if the lock has met other transactions. It is the lowest of their homes and of the lock's slot.
	Rival Home
}

// Append appends the reply.
func (m *StepReply) Append(dst []byte) []byte {
	dst = appendFlagsAndHome(append(dst, byte(m.Verdict)), bit(m.Enough, 1)|bit(m.First, 2), m.Rival)
	dst = binary.AppendUvarint(dst, uint64(len(m.Keys)))
	if len(m.Keys) > 0 {
		dst = appendStamp(binary.BigEndian.AppendUint64(dst, m.Token), m.Lender)
		dst = binary.BigEndian.AppendUint64(dst, uint64(m.Disowned))
	}
	for _, k := range m.Keys {
		dst = appendBytes(dst, k)
	}
	return dst
}

// DecodeStepReply reads the bytes of Append. The reply points into body.
func DecodeStepReply(body []byte) (m StepReply, err error) {
	r := reader{Reader: codec.NewReader(body, ErrMalformed)}
	m.Verdict = Verdict(r.Uint8())
	r.Require(m.Verdict >= VerdictDone && m.Verdict <= VerdictAlone)
	f := r.flags(3 | hasHome)
	m.Enough, m.First, m.Rival = f&1 != 0, f&2 != 0, r.home(f)
	if n := r.Count(1, MaxKeys); n > 0 {
		m.Token, m.Lender, m.Disowned, m.Keys = r.Uint64(), r.stamp(), object.HLC(r.Uint64()), make([][]byte, n)
	}
	for i := range m.Keys {
		m.Keys[i] = r.Bytes()
	}
	return m, r.End()
}
