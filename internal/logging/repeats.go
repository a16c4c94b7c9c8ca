package logging

import (
	"sync"
	"time"
)

// Repeats admits one line a minute about each subject. It is for a step that is retried until it works, such as the dial of a peer.
// The zero value is ready, and is safe for concurrent use.
type Repeats struct {
	mu       sync.Mutex
	subjects map[string]*repeat // is emptied when it has maxKinds entries
}

type repeat struct {
	admitted time.Time
	leftOut  int
}

// Admit reports whether to write a line about the subject. If so, leftOut counts the lines that were refused since the previous line.
func (r *Repeats) Admit(subject string) (admitted bool, leftOut int) {
	r.mu.Lock()
	defer r.mu.Unlock()
	switch last := r.subjects[subject]; {
	case last != nil && time.Since(last.admitted) < window:
		last.leftOut++
		return false, 0
	case last != nil:
		leftOut = last.leftOut
	case r.subjects == nil || len(r.subjects) >= maxKinds:
		r.subjects = map[string]*repeat{}
	}
	r.subjects[subject] = &repeat{admitted: time.Now()}
	return true, leftOut
}

// Forget admits the next line about the subject at once.
func (r *Repeats) Forget(subject string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	delete(r.subjects, subject)
}
