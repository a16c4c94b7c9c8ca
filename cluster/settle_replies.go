package cluster

import (
	"slices"
	"sync"
)

// syncedReplies has the replies that wait for a sync. The goroutine of the syncs sends them together, so they need neither a goroutine nor a
// timer each, and share the writes of their links.
type syncedReplies struct {
	syncs *commitQueue

	mu      sync.Mutex
	waiting []syncedReply
}

// syncedReply is a reply that waits for some batches. Its methods must not wait.
type syncedReply interface {
	// due reports whether the batches are durable, or the reply has waited for too long.
	due() bool
	// send has the reply sent. If the batches are not durable yet, another goroutine waits for them.
	send()
}

// add sends a reply after the sync that makes its batches durable.
func (s *syncedReplies) add(r syncedReply) {
	s.mu.Lock()
	waits := s.syncs.isCalled() && !r.due()
	if waits {
		s.waiting = append(s.waiting, r)
	}
	s.mu.Unlock()
	if !waits {
		r.send()
	}
}

// sweep follows each round of syncs. It keeps a reply only if a further round will follow.
func (s *syncedReplies) sweep() {
	s.mu.Lock()
	defer s.mu.Unlock()
	more := s.syncs.isCalled()
	s.waiting = slices.DeleteFunc(s.waiting, func(r syncedReply) bool {
		if more && !r.due() {
			return false
		}
		r.send()
		return true
	})
}
