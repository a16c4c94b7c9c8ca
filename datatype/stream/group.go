package stream

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// The rows of consumer groups, with name = u32 length | bytes, and members = the group's name | generation u64:
//
//	sub                                     value
//	7 | 'g' | the group's name, bare        group: generation u64 | progress | uvarint entries read + 1 | if it is timed: id
//	7 | 'c' | members | consumer, bare      consumer: uvarint seen time + 1 | uvarint active time + 1
//	7 | 'p' | members | id                  pending entry: head | uvarint delivery time | uvarint deliveries | consumer, bare
//	7 | 'o' | members | consumer name | id  owned row: empty
//	7 | 't' | members | since | turn | id   timed row: empty
//
//	head  = nothing, or for an entry with a timed row: 0x80 0x00 | state u8 | turn. No uvarint begins with these two bytes.
//	state = 1 for a released entry, 2 for a deleted entry, and else 0
//	turn  = clock reading u64 | number u32
//	since = u64: 0 for a released entry, the greatest number for a deleted entry, and else the delivery time + 1
//
// The pending row says who owns an entry. Owned and timed rows are indexes of that, and a split can leave some that are stale.
//
// Invariant: an operation that writes or drops an owned row also writes or drops its pending row, and an operation that writes a pending row
// also writes its owned row. So after any merge each pending entry has the owned row of its owner. A released entry has no owner, and always
// has a timed row.
//
// Invariant: only one write ever uses the name of a timed row, and that write also writes the pending row. So after any merge each pending
// entry with a turn has its timed row.

// Unknown is a number of entries read, a lag or an active time that is not known.
const Unknown = -1

// Group is the row of a consumer group.
type Group struct {
	Name []byte
	// Generation tells the group's rows from those of an earlier group of the same name.
	Generation uint64
	Progress
	// EntriesRead is Redis's entries-read, or Unknown.
	EntriesRead int64
	// Timed says that XREADGROUP CLAIM has read the group. Each write of a pending entry then gives it a timed row.
	Timed bool
	// Untimed is where the search for pending entries without a timed row continues.
	Untimed ID
}

// NewGroup returns a group that delivers the entries above last. generation is random, and the same in all evaluations of the operation:
// later commands of a transaction read rows that are named by it.
func NewGroup(name []byte, generation uint64, last ID, entriesRead int64) Group {
	return Group{Name: name, Generation: generation, Progress: NewProgress(last), EntriesRead: entriesRead}
}

// GroupSub returns the sub of a group's row.
func GroupSub(name []byte) []byte {
	return append(append(make([]byte, 0, 2+len(name)), object.SubStreamState, SubGroup), name...)
}

// Groups returns the subs of all groups, which sort by name.
func Groups() object.Span { return prefixed(GroupSub(nil)) }

// GroupOf decodes the row of a group. The group points into sub.
func GroupOf(sub, value []byte) Group {
	d := decoder{b: value}
	g := Group{Name: sub[2:], Generation: uint64(d.writer())}
	g.Progress, d.b, _ = DecodeProgress(d.b)
	g.EntriesRead = int64(d.uvarint() - 1)
	if len(d.b) > 0 {
		g.Timed = true
		g.Untimed = d.id()
	}
	return g
}

// Value returns the value of the group's row.
func (g *Group) Value() []byte {
	b := g.Append(binary.BigEndian.AppendUint64(make([]byte, 0, 64), g.Generation))
	b = binary.AppendUvarint(b, uint64(g.EntriesRead)+1)
	if g.Timed {
		b = appendID(b, g.Untimed)
	}
	return b
}

func appendName(dst, name []byte) []byte {
	return append(binary.BigEndian.AppendUint32(dst, uint32(len(name))), name...)
}

// members returns the beginning of the subs of the group's rows of one kind, with spare capacity.
func (g *Group) members(kind byte, spare int) []byte {
	b := append(make([]byte, 0, g.membersLen()+spare), object.SubStreamState, kind)
	return binary.BigEndian.AppendUint64(appendName(b, g.Name), g.Generation)
}

func (g *Group) membersLen() int { return 2 + 4 + len(g.Name) + 8 }

// Members returns the subs of the group's rows of one kind: SubConsumer, SubPending, SubOwned or SubTimed.
func (g *Group) Members(kind byte) object.Span { return prefixed(g.members(kind, 0)) }

// MembersOf returns the beginning of the Group.Members that the sub of a consumer, a pending entry or an owned row belongs to.
func MembersOf(sub []byte) []byte { return sub[:2+4+binary.BigEndian.Uint32(sub[2:])+8] }

// MembersEver is Group.Members for all generations of a name.
func MembersEver(name []byte, kind byte) object.Span {
	return prefixed(appendName([]byte{object.SubStreamState, kind}, name))
}

// prefixed returns the subs that begin with prefix.
func prefixed(prefix []byte) object.Span {
	end := slices.Clone(prefix)
	for end[len(end)-1] == 0xff { // the type byte is less
		end = end[:len(end)-1]
	}
	end[len(end)-1]++
	return object.Span{Lo: prefix, Hi: end}
}

// Consumer is the row of a consumer. Times are in ms since the Unix epoch.
type Consumer struct {
	Name []byte
	// Seen is when it last tried to read or claim. Active is when it last got an entry, or Unknown.
	Seen, Active int64
}

// ConsumerSub returns the sub of a consumer's row. Consumers sort by name.
func (g *Group) ConsumerSub(name []byte) []byte {
	return append(g.members(SubConsumer, len(name)), name...)
}

// ConsumerOf decodes the row of one of the group's consumers. The consumer points into sub.
func (g *Group) ConsumerOf(sub, value []byte) Consumer {
	d := decoder{b: value}
	return Consumer{Name: sub[g.membersLen():], Seen: int64(d.uvarint() - 1), Active: int64(d.uvarint() - 1)}
}

// Value returns the value of the consumer's row.
func (c *Consumer) Value() []byte {
	return binary.AppendUvarint(binary.AppendUvarint(make([]byte, 0, 16), uint64(c.Seen)+1), uint64(c.Active)+1)
}

// Pending is an entry that was delivered and not acknowledged. It has Value under PendingSub, and empty rows in the indexes: under
// OwnedSub unless it is released, and under TimedSub if it has a turn.
type Pending struct {
	ID       ID
	Consumer []byte
	// Time is that of the last delivery, in ms since the Unix epoch.
	Time       int64
	Deliveries int64
	// Released says that XNACK has taken the entry from its consumer. It then has a turn, no consumer and the time 0.
	Released bool
	// Deleted says that a read with CLAIM has found that the stream lacks the entry. Later reads do not meet its timed row.
	Deleted bool
	Turn    Turn
}

// The states in a pending row.
const (
	stateReleased = 1
	stateDeleted  = 2
)

// Turn orders the pending entries of one delivery time, and the released entries. The zero Turn stands for none.
type Turn struct {
	Clock  object.HLC // of the write
	Number uint32     // within the write
}

const (
	turnLen  = 8 + 4
	turnMark = "\x80\x00"
)

func (t Turn) append(dst []byte) []byte {
	return binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(dst, uint64(t.Clock)), t.Number)
}

func turnOf(b []byte) Turn {
	return Turn{Clock: object.HLC(binary.BigEndian.Uint64(b)), Number: binary.BigEndian.Uint32(b[8:])}
}

// HasTurn reports whether the entry has a timed row.
func (p *Pending) HasTurn() bool { return p.Turn != Turn{} }

// OwnedBy reports whether a consumer owns the entry. A consumer's name may be empty.
func (p *Pending) OwnedBy(consumer []byte) bool {
	return !p.Released && bytes.Equal(p.Consumer, consumer)
}

// IdleFor reports whether the entry passes the min-idle-time of XPENDING, XCLAIM or XAUTOCLAIM. A released entry always does.
func (p *Pending) IdleFor(minIdle, now int64) bool {
	return minIdle <= 0 || p.Released || now-p.Time >= minIdle
}

// CountDelivery adds a delivery. The greatest number stays, because it is the mark of XNACK FATAL.
func (p *Pending) CountDelivery() {
	if p.Deliveries < math.MaxInt64 {
		p.Deliveries++
	}
}

// TimedSub returns the sub of a pending entry's timed row. Released entries sort first, and then the other entries by their times.
func (g *Group) TimedSub(p *Pending) []byte {
	since := uint64(max(p.Time, 0)) + 1
	switch {
	case p.Released:
		since = 0
	case p.Deleted:
		since = math.MaxUint64
	}
	b := binary.BigEndian.AppendUint64(g.members(SubTimed, 8+turnLen+IDLen), since)
	return p.ID.Append(p.Turn.append(b))
}

// TimedOf decodes the sub of one of the group's timed rows. The result lacks the consumer and the deliveries.
func (g *Group) TimedOf(sub []byte) Pending {
	b := sub[g.membersLen():]
	since := binary.BigEndian.Uint64(b)
	return Pending{ID: PendingID(sub), Time: int64(max(since, 1) - 1), Released: since == 0, Turn: turnOf(b[8:])}
}

// Claimable returns the subs of the timed rows, without those of deleted entries.
func (g *Group) Claimable() object.Span {
	return object.Span{Lo: g.members(SubTimed, 0), Hi: binary.BigEndian.AppendUint64(g.members(SubTimed, 8), math.MaxUint64)}
}

// Released returns the subs of the timed rows of the released entries.
func (g *Group) Released() object.Span {
	return prefixed(binary.BigEndian.AppendUint64(g.members(SubTimed, 8), 0))
}

// PendingSub returns the sub of a pending entry.
func (g *Group) PendingSub(id ID) []byte { return id.Append(g.members(SubPending, IDLen+1)) }

// OwnedSub returns the sub of a pending entry among those of its consumer.
func (g *Group) OwnedSub(consumer []byte, id ID) []byte {
	return id.Append(appendName(g.members(SubOwned, 4+len(consumer)+IDLen+1), consumer))
}

// PendingBetween returns the subs of the pending entries from one id to another, both inclusive.
func (g *Group) PendingBetween(from, to ID) object.Span {
	return object.Span{Lo: g.PendingSub(from), Hi: append(g.PendingSub(to), 0)}
}

// Owned returns the subs of all owned rows of a consumer.
func (g *Group) Owned(consumer []byte) object.Span {
	return prefixed(appendName(g.members(SubOwned, 4+len(consumer)), consumer))
}

// OwnedBetween is PendingBetween for the owned rows of a consumer.
func (g *Group) OwnedBetween(consumer []byte, from, to ID) object.Span {
	return object.Span{Lo: g.OwnedSub(consumer, from), Hi: append(g.OwnedSub(consumer, to), 0)}
}

// PendingID returns the id in the sub of a pending, owned or timed row.
func PendingID(sub []byte) ID { return IDOf(sub[len(sub)-IDLen:]) }

// PendingOf decodes a pending row. The result points into value.
func PendingOf(sub, value []byte) Pending {
	p, d := Pending{ID: PendingID(sub)}, decoder{b: value}
	if head, found := bytes.CutPrefix(value, []byte(turnMark)); found && len(head) > turnLen {
		p.Released, p.Deleted = head[0] == stateReleased, head[0] == stateDeleted
		p.Turn = turnOf(head[1:])
		d.b = head[1+turnLen:]
	}
	p.Time = int64(d.uvarint())
	p.Deliveries = int64(d.uvarint())
	p.Consumer = d.b
	return p
}

// Value returns the value of the pending row.
func (p *Pending) Value() []byte {
	b := make([]byte, 0, len(turnMark)+1+turnLen+10+len(p.Consumer))
	if p.HasTurn() {
		state := byte(0)
		switch {
		case p.Released:
			state = stateReleased
		case p.Deleted:
			state = stateDeleted
		}
		b = p.Turn.append(append(append(b, turnMark...), state))
	}
	b = binary.AppendUvarint(b, uint64(p.Time))
	return append(binary.AppendUvarint(b, uint64(p.Deliveries)), p.Consumer...)
}
