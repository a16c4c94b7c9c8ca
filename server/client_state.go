package server

import (
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
)

// What one item of a client's state takes in all tables of its node, besides the copies of its name. TestStateIsCountedAtItsSize compares
// these figures with the heap.
const (
	watchBytes        = 400
	subscriptionBytes = 480
	awaitedKeyBytes   = 800
	prefixBytes       = 32
	// nameCopies is how many copies of a name there are at most. A blocked command keeps further copies from its tries.
	nameCopies, awaitedNameCopies = 3, 6
)

const errTooMuchState resp.Error = "OOM the connection's watched keys, subscriptions or blocked keys exceed maxmemory-clients or " +
	"client-query-buffer-limit, so it is closed"

// sizeOfNames returns the memory of some keys or channels, each of which takes some bytes besides its name.
func sizeOfNames(names [][]byte, each int) int64 {
	return int64(len(names)*each + nameCopies*command.SizeOf(names))
}

// keep counts the connection's watches and subscriptions, and more bytes that the present command is about to take, until the next call. If it
// returns false, the command must answer errTooMuchState.
// The connection is then closed, because a pipeline would otherwise go on without its WATCH.
func (s *session) keep(more int64) bool {
	bytes := s.tx.watchBytes + s.listenBytes + more
	switch {
	case more > 0 && bytes > s.srv.live.Load().QueryBufferLimit:
		s.conn.RecordClose(conn.QueryLimit, "watched keys, subscriptions or blocked keys over client-query-buffer-limit")
	case !s.buffers.Keep(bytes):
		s.conn.RecordClose(conn.Evicted, "watched keys, subscriptions or blocked keys over maxmemory-clients")
	default:
		return true
	}
	s.conn.Linger()
	s.closeAfterReply()
	return false
}

// countListening follows a change of the connection's subscriptions or tracking prefixes.
func (s *session) countListening() {
	subscriptions, names := s.out.box.SubscriptionSizes()
	prefixes, prefixNames := s.exec.Tracking.PrefixSizes()
	s.listenBytes = subscriptions*subscriptionBytes + prefixes*prefixBytes + nameCopies*(names+prefixNames)
}
