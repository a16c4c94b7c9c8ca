package pubsub

import (
	"encoding/binary"
	"math"
	"time"

	"github.com/rondokv/rondo/internal/codec"
)

// This file finds the subscriptions that may have missed a message. See docs/design/fanout.md#lost-messages.

const (
	// keepFor is how long messages wait for an unreachable peer.
	keepFor = 10 * time.Second
	// longPause is a time between two ticks that shows a pause in which the peers may have found this node down.
	longPause = RepeatAfter + 700*time.Millisecond
	// maxMissedNames and listBytes limit the names in a whatBegin. Above them, it stands for all subscriptions.
	maxMissedNames = 4096
)

// Name is a channel, a pattern or a shard channel. The zero Name stands for all of them.
type Name struct {
	Topic Topic
	Name  string
}

func (x *Exchange) reportLoss(names []Name) {
	if u := x.user.Load(); len(names) > 0 && u != nil {
		u.Missed(names)
	}
}

// missed has the number of the latest dropped message of each of a peer's subscriptions. The peer knows whether that message has arrived.
type missed map[Name]uint64

// add records a dropped message. Without names, it may have been for any subscription.
func (m *missed) add(names []Name, number uint64) {
	if *m == nil {
		*m = make(missed)
	}
	if names == nil || len(*m) >= maxMissedNames {
		(*m)[Name{}] = number
		return
	}
	for _, name := range names {
		(*m)[name] = number
	}
}

func (m missed) append(dst []byte) []byte {
	var latest uint64
	entry := func(dst []byte, name Name, number uint64) []byte {
		dst = binary.AppendUvarint(append(dst, byte(name.Topic)), number)
		return append(binary.AppendUvarint(dst, uint64(len(name.Name))), name.Name...)
	}
	for name, number := range m {
		if len(dst) < listBytes {
			dst = entry(dst, name, number)
		} else {
			latest = max(latest, number)
		}
	}
	if latest > 0 {
		dst = entry(dst, Name{}, latest)
	}
	return dst
}

// parseMissed returns the names in a whatBegin whose dropped messages have a number above received.
func parseMissed(b []byte, received uint64) (names []Name, ok bool) {
	r := codec.NewReader(b, errMalformed)
	for r.Len() > 0 {
		topic := Topic(r.Uint8())
		number := r.Uvarint(math.MaxUint64)
		name := string(r.Bytes())
		r.Require(topic <= Shard)
		if number > received {
			names = append(names, Name{topic, name})
		}
	}
	return names, r.Err() == nil
}

// late has the subscriptions that were confirmed to their clients before a peer knew of them.
type late struct {
	since map[Name]time.Time
	until uint64 // the peer knows all of them once it has heard this number
}

func (l *late) add(names []Name, number uint64) {
	if l.since == nil && len(names) > 0 {
		l.since = make(map[Name]time.Time)
	}
	for _, name := range names {
		if _, has := l.since[name]; !has {
			l.since[name] = time.Now()
		}
		l.until = max(l.until, number)
	}
}

// settle ends the record once the peer has heard. It returns the subscriptions that existed when the peer last published without knowing
// them. ignored is that of the peer's status, whose time on the way only makes that moment seem later.
func (l *late) settle(heard uint64, ignored time.Duration) (names []Name) {
	if heard < l.until {
		return nil
	}
	for name, since := range l.since {
		if ignored != 0 && time.Since(since) >= ignored-1 {
			names = append(names, name)
		}
	}
	*l = late{}
	return names
}

// Skip records that an event was not published, because Wanted was false. A subscriber that this node does not know yet may have missed it.
func (x *Exchange) Skip() { x.publishedAt.Store(int64(time.Since(x.started)) + 1) }

// outdateListLocked precedes a change that adds to a peer's list, or replaces it. The peer learns when this node last relied on the old list.
func (x *Exchange) outdateListLocked(p *peer) {
	since := x.publishedAt.Load()
	at := x.started.Add(time.Duration(since - 1))
	if since != 0 && !p.asks && !at.Before(p.listedAt) {
		p.stream.change(func(r *report) { r.ignored = at })
	}
}

// doubtLocked records that a peer may have messages for this node, of which this node would not learn if the peer's process ended.
func (x *Exchange) doubtLocked(p *peer) {
	p.doubted = true
	p.stream.outdate()
}

// notePauseLocked doubts the peers after a long pause of this node. A peer that died in the pause looks like any other killed node.
func (x *Exchange) notePauseLocked() {
	if x.tickedAt.IsZero() || time.Since(x.tickedAt) < longPause {
		return
	}
	for _, p := range x.peers {
		if p.route.open() || p.lostAt.After(x.tickedAt) {
			x.doubtLocked(p)
		}
	}
	x.tickedAt = time.Now()
}

// isolatedLocked reports whether most nodes of this node's datacenter have been silent for so long that they drop its messages.
func (x *Exchange) isolatedLocked() bool {
	neighbours, silent := 1, 0
	for _, p := range x.peers {
		if !p.member || !x.o.Near(p.id) {
			continue
		}
		neighbours++
		if p.doubted && p.unreachableFor(keepFor) {
			silent++
		}
	}
	return 2*silent > neighbours
}
