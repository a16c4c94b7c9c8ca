package server

import (
	"sync/atomic"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/conn"
	"github.com/rondokv/rondo/server/quota"
)

// replyForecast is the expected size of a command's next reply, in bytes. It is 0 until the command is part of a chunk with large
// replies. So the sessions that share it only read it while replies are small.
type replyForecast struct {
	atomic.Int64
	tried atomic.Bool  // the command had a reply since the server started
	first atomic.Int64 // the id of the first client that ran it
}

const (
	// leastForecast keeps a full chunk of smaller replies below quota.Unit.
	leastForecast = quota.Unit / chunkSteps
	// A burst of clients would all run before the first reply shows its size. So until a read has had a reply, all clients but
	// the first reserve this part of the limit. A connection's first MGET, or pipeline of scripts, reserves unknownValue for each key or script.
	untriedShare = 8
	unknownValue = 64 << 10
)

// learn rises to a larger reply at once, and falls by a quarter with each much smaller one.
func (f *replyForecast) learn(size int64) {
	switch old := f.Load(); {
	case size > old && size >= leastForecast:
		f.Store(size)
	case size < old/2 && old < 2*leastForecast:
		f.Store(0)
	case size < old/2:
		f.Store(old - old/4)
	}
}

// awaitsFirstReply reports whether only another client's reply can show the size of the command's replies.
func (f *replyForecast) awaitsFirstReply(client int64) bool {
	return !f.tried.Load() && !f.first.CompareAndSwap(0, client) && f.first.Load() != client
}

// commandSet is a set of commands. It may wrongly include a command, since entries share its bits.
type commandSet uint64

func (set commandSet) has(e *entry) bool { return set&e.bit != 0 }

// learnReply notes the size of a reply in a large chunk.
func (p *pipeline) learnReply(e *entry, size int64) {
	if !e.mayWaitForMemory() {
		return
	}
	e.forecast.learn(size)
	if size >= quota.Unit {
		p.smallReplies &^= e.bit
	}
}

// mayWaitForMemory reports whether a command reserves memory for its reply. PING, INFO and the commands that control a connection or
// the node must work while the memory is full.
func (e *entry) mayWaitForMemory() bool {
	if e.timeout != nil { // it would hold the reservation while it is blocked
		return false
	}
	return e.run == nil || e.cmd.Name == "exec" || e.cmd.Name == "keys" || e.cmd.Name == "scan"
}

// mayHaveLargeReply reports whether a command needs reserveReply. Most commands do not.
func (s *session) mayHaveLargeReply(e *entry) bool {
	return (e.forecast.Load() != 0 || !s.pipe.smallReplies.has(e)) && e.mayWaitForMemory()
}

// expectedReply returns how many bytes to reserve for the reply to a command.
func (s *session) expectedReply(e *entry, args [][]byte) int64 {
	size, limit := e.forecast.Load(), s.srv.live.Load().ClientMemory.Total
	switch {
	case s.pipe.smallReplies.has(e):
		if size >= quota.Unit && !s.buffers.Overrun() {
			return 0 // the large replies were for other clients, and must not delay this one
		}
	case limit == 0:
	case (e.script || !e.write) && e.forecast.awaitsFirstReply(s.id):
		size = limit / untriedShare
	case e.script && len(s.batch.cmds) > 1:
		size = max(size, unknownValue)
	case e.split == command.SplitArray:
		size = max(size, int64(len(args)-1)*unknownValue)
	}
	if limit > 0 {
		size = min(size, limit/2) // the forecast may be wrong, and only a reply can correct it
	}
	return size
}

// reserveReply reserves memory for the reply to a command, and waits for that if necessary. Earlier commands are answered before a wait.
// It returns false if the command must not run.
func (s *session) reserveReply(e *entry, args [][]byte) bool {
	p, size := &s.pipe, s.expectedReply(e, args)
	if size > 0 && (e.run != nil || p.expected+size > chunkBytes) {
		s.answer()
		size = s.expectedReply(e, args)
	}
	p.expected += size
	want := p.expected
	if want <= s.buffers.Held(quota.Replies) {
		return true
	}
	if p.used > 0 && want >= quota.Unit {
		want = min(2*want, chunkBytes) // a long pipeline asks the pool only a few times
	}
	return s.buffers.TryReserve(quota.Replies, want) || s.awaitReplyMemory(e, args)
}

func (s *session) awaitReplyMemory(e *entry, args [][]byte) bool {
	s.answer()
	s.sendAll()
	s.pipe.expected = 0
	// The replies to other clients may raise the forecast during the wait.
	for size := s.expectedReply(e, args); size > s.pipe.expected; size = s.expectedReply(e, args) {
		s.pipe.expected = size
		corrected, ok := s.reserveForecast(e, args, size)
		if !ok {
			s.closeAfterReply()
			return false
		}
		if corrected {
			s.pipe.expected = s.buffers.Held(quota.Replies)
			break
		}
	}
	s.exec.Since, s.exec.Topology = s.srv.nanos(), s.srv.topology()
	if bad := s.recheckRights(e, args); bad != "" {
		s.reject(e, args, bad)
		return false
	}
	return true
}

// reserveForecast waits for the memory of a reply. The forecast comes from other keys, so a read may correct it by a trial run.
func (s *session) reserveForecast(e *entry, args [][]byte, size int64) (corrected, ok bool) {
	switch {
	case s.out.closing:
		return false, false
	case e.run != nil || e.write || e.script: // it must not run twice
		return false, s.buffers.Reserve(quota.Replies, size)
	}
	return s.buffers.ReserveForecast(size, func() int64 {
		s.exec.Since, s.exec.Topology = s.srv.nanos(), s.srv.topology()
		bytes, long, known := s.exec.Measure(e.invocation(s.mode, args, s.db))
		if !known {
			return size
		}
		return int64(bytes) + longBytes(long)
	})
}

// settleMemory ends a batch. If a transaction has grown beyond the free memory, its next commands wait in the socket.
func (s *session) settleMemory() {
	if s.tx.bytes >= quota.Unit && !s.out.closing && !s.buffers.Reserve(quota.Transaction, s.tx.bytes) {
		s.closeAfterReply()
	}
	s.buffers.Set(quota.Transaction, s.tx.bytes)
	s.keep(0)
	if !s.tx.open {
		s.buffers.EndBatch()
	}
}

// Progress implements quota.Client. A command that waits for a key or for its user's rate may do so for ever, so its client counts as awaited.
func (s *session) Progress() (bytes int64, awaited bool) {
	bytes, awaited = s.conn.Progress()
	return bytes, awaited || s.blocked.waitsForKey() || s.awaitsRate.Load()
}

// Evict implements quota.Client.
func (s *session) Evict() {
	if !s.conn.Ended() {
		s.conn.RecordClose(conn.Evicted, "evicted by maxmemory-clients")
	}
	s.kill()
}

// waitsForKey reports whether a command waits for a write. Any goroutine may call it.
func (b *blockState) waitsForKey() bool {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.cancel != nil
}
