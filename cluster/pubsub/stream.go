package pubsub

import (
	"math"
	"sync"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

const (
	// maxQueueBytes limits the unconfirmed notices for one peer, not counting the longest message. Above it, the stream breaks.
	maxQueueBytes = 64 << 20
	// noticeOverhead is roughly the memory of a queued notice without its body.
	noticeOverhead = 96
	// windowBytes limits the notices that are on their way, so that they leave most of a link's queue to operations.
	windowBytes = 16 << 20
	// probeBytes is after how many bytes a stream asks for a status, which frees its queue.
	probeBytes = 256 << 10
	// pieceBytes is the length of one piece of a long message. A link lets short messages overtake frames of twice that length.
	pieceBytes = 128 << 10
)

// stream holds the notices for one peer until the peer has confirmed them, and sends them again after a loss (go-back-N).
//
//	         confirmed or dropped | on their way | waiting
//	numbers  ...............  done| ........ sent| ..... last
//
// Its methods may be called concurrently. They block on nothing, and are called under the exchange's lock.
type stream struct {
	route *route

	mu               sync.Mutex
	queue            []notice // the numbers from done+1 to last
	done, sent, last uint64
	bytes, flying    int // of the queue, and of its notices up to sent
	longest          int // the longest message since the queue was empty
	unprobed         int // bytes that were sent since the last probe
	probeDue         bool

	// broken says that the queue was dropped. Further notices only take a number, until the stream begins again.
	broken  bool
	began   uint64 // the number of the latest whatBegin
	missed  missed // kept until the peer has confirmed began
	dropped int64  // messages, since the stream broke

	attempt    uint64 // grows whenever the peer's earlier reports of a gap become outdated
	resentFrom uint64 // the first number of the latest repeat; 0 after a tick

	report report
}

// report is what this node's statuses say about the peer's stream.
type report struct {
	life     object.Incarnation
	received uint64
	attempt  uint64
	ignored  time.Time // see status.ignored
}

// notice is one entry of a stream.
type notice struct {
	what  uint8
	flags byte // of a piece
	body  []byte
	names []Name // the subscriptions for which a message is sent; nil: they are unknown
}

func (n *notice) size() int { return noticeOverhead + len(n.body) }

func (n *notice) ofMessage() bool { return n.what == whatMessage || n.what == whatPiece }

func (n *notice) endsMessage() bool { return n.what == whatMessage || n.flags&pieceEnds != 0 }

// add sends a notice, and returns its number.
func (s *stream) add(what uint8, body []byte) uint64 {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.appendLocked(notice{what: what, body: body})
	s.pumpLocked()
	return s.last
}

// addMessage sends a published message, in pieces if it is long. body must not change afterwards.
func (s *stream) addMessage(body []byte, names []Name) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if len(body) <= pieceBytes {
		s.appendLocked(notice{what: whatMessage, body: body, names: names})
		s.pumpLocked()
		return
	}
	s.longest = max(s.longest, len(body))
	for flags := byte(pieceBegins); len(body) > 0; flags = 0 {
		part := body[:min(len(body), pieceBytes)]
		if body = body[len(part):]; len(body) == 0 {
			flags |= pieceEnds
		}
		s.appendLocked(notice{what: whatPiece, flags: flags, body: part, names: names})
	}
	s.pumpLocked()
}

func (s *stream) appendLocked(n notice) {
	s.last++
	s.queue = append(s.queue, n)
	s.bytes += n.size()
	if s.broken || n.ofMessage() && s.bytes-s.longest > maxQueueBytes {
		s.breakLocked()
	}
}

// pumpLocked sends the waiting notices, as far as the window and the route take them.
func (s *stream) pumpLocked() {
	for s.sent < s.last && s.flying < windowBytes {
		n := &s.queue[s.sent-s.done]
		if n.ofMessage() && s.route.crowded() {
			return
		}
		body := n.body
		if n.what == whatPiece {
			body = append([]byte{n.flags}, body...)
		}
		if taken := s.route.send(s.route.next(), s.sent+1, n.what, body); !taken {
			return
		}
		s.sent++
		s.flying += n.size()
		s.unprobed += n.size()
		if s.unprobed >= probeBytes || s.probeDue && s.sent == s.last {
			s.probeLocked()
		}
	}
}

// probe asks for a status behind all notices, and returns the latest number. ok is false if the peer cannot confirm that number.
func (s *stream) probe() (last uint64, ok bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.pumpLocked()
	s.probeDue = true
	taken := s.probeLocked()
	return s.last, taken && !s.broken
}

func (s *stream) probeLocked() (taken bool) {
	s.unprobed = 0
	s.probeDue = s.probeDue && s.sent < s.last
	return s.statusLocked(s.route.next(), statusProbe)
}

// sendStatus sends a status through a node, which is the peer itself or a relay.
func (s *stream) sendStatus(hop object.NodeID, flags byte) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.statusLocked(hop, flags)
}

func (s *stream) statusLocked(hop object.NodeID, flags byte) (taken bool) {
	r := &s.report
	st := status{flags: flags, sent: s.sent, last: s.last, attempt: s.attempt, life: r.life, received: r.received, echo: r.attempt}
	if !r.ignored.IsZero() {
		st.ignored = time.Since(r.ignored) + 1
	}
	return s.route.send(hop, 0, whatStatus, st.append(nil))
}

// change edits the report for later statuses.
func (s *stream) change(edit func(*report)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	edit(&s.report)
}

// confirm frees the notices that a status confirms, and repeats the rest if the status reports a gap. current is false for a status that
// the peer has sent before it knew of the present attempt. mustBegin says that the peer cannot follow the stream.
func (s *stream) confirm(st *status) (current, mustBegin bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	current = st.echo == s.attempt
	if s.broken {
		return current, true
	}
	if st.received >= s.began {
		s.missed = nil
	}
	s.trimLocked(min(st.received, s.last))
	gap := current && st.flags&statusGap != 0
	if gap && st.received < s.done && s.done >= s.began { // the peer has taken this node for a former member
		return current, true
	}
	if gap && s.resentFrom != s.done+1 { // a repeat without effect waits for the next tick
		s.attempt++
		s.resentFrom = s.done + 1
		s.sent, s.flying = s.done, 0
		s.probeDue = true
	}
	s.pumpLocked()
	return current, false
}

// trimLocked removes the notices up to a number.
func (s *stream) trimLocked(number uint64) {
	if number <= s.done {
		return
	}
	count := int(number - s.done)
	for i := range s.queue[:count] {
		size := s.queue[i].size()
		s.bytes -= size
		if s.done+uint64(i) < s.sent {
			s.flying -= size
		}
	}
	clear(s.queue[:count])
	s.done, s.sent = number, max(s.sent, number)
	const keptNotices = 64
	switch {
	case count < len(s.queue):
		s.queue = s.queue[count:]
	case cap(s.queue) <= keptNotices:
		s.queue, s.longest = s.queue[:0], 0
	default:
		s.queue, s.longest = nil, 0
	}
}

// tick allows another repeat, and reports whether notices are unconfirmed.
func (s *stream) tick() (unconfirmed bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.resentFrom = 0
	return s.broken || s.done < s.last
}

// outdate makes all statuses that the peer has sent so far count as not current.
func (s *stream) outdate() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.attempt++
}

// abandon drops the queue, and all further notices until the stream begins again.
func (s *stream) abandon() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.breakLocked()
}

func (s *stream) breakLocked() {
	for i := range s.queue {
		if n := &s.queue[i]; n.endsMessage() {
			s.missed.add(n.names, s.done+1+uint64(i))
			s.dropped++
		}
	}
	s.broken = true
	s.trimLocked(s.last)
}

// begin drops the queue, and sends a notice that the peer accepts after any gap. The notice names the subscriptions that have missed
// messages, unless the peer has restarted: their clients are gone then. begin returns the number of these messages.
func (s *stream) begin(restarted bool) (lost int64) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.breakLocked()
	if restarted {
		s.missed, s.dropped = nil, 0
	}
	lost, s.dropped = s.dropped, 0
	s.broken = false
	s.attempt++
	s.appendLocked(notice{what: whatBegin, body: s.missed.append(nil)})
	s.began = s.last
	s.pumpLocked()
	return lost
}

// everything is above the number of any notice.
const everything = math.MaxUint64
