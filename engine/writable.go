package engine

import (
	"cmp"
	"sync"
)

// Writable returns nil while the store takes writes, else the reason for refusing them. ErrDiskFull, ErrNoFiles and ErrBacklog are temporary.
// It never waits.
func (s *Store) Writable() error {
	if err := s.refuse(); err != nil {
		return err
	}
	if err := s.fs.CanCreate(); err != nil {
		return err
	}
	return cmp.Or(s.disk.refuses(), s.gate.Refuses())
}

// canFlush reports why the whole write buffer cannot be flushed now. A manual compaction needs the same, because it may begin with a flush.
func (s *Store) canFlush() error { return cmp.Or(s.fs.CanCreate(), s.disk.admitFlush(0)) }

// admit refuses a write if there is no disk space, if no files can be created, or if level 0 cannot be compacted.
func (s *Store) admit(size int, freeing bool) error {
	err := s.fs.CanCreate() // deletes too: only new tables free room
	if err == nil && s.gate != nil {
		err = s.gate.Admit(freeing)
	}
	if err == nil {
		err = s.disk.admit(int64(size), freeing)
	}
	if err != nil {
		s.stats.refused.Add(1)
		s.refusal.tell(s.Writable())
	}
	return err
}

// refusal reports once that writes are refused, and once that they are accepted again.
type refusal struct {
	onWritable func(reason error)

	mu   sync.Mutex
	told bool // under mu: the refusal was reported
}

func (r *refusal) tell(reason error) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if (reason != nil) == r.told {
		return
	}
	r.told = reason != nil
	r.onWritable(reason)
}
