package ledger

import (
	"fmt"
	"sync"
)

// State is what a write stores in a Register, or what a read shows.
type State struct {
	Number  int  // of the write, from 1; ignored if Absent
	Absent  bool // the write is a delete
	Expires bool
}

// Register is a key that one client overwrites with rising numbers. The writes may be pipelined.
type Register struct {
	Key string

	mu     sync.Mutex
	writes []write // write n is at index n-1
	floor  int     // the newest write that was acknowledged or read
	ended  map[fate]int
}

type write struct {
	absent, expires bool
	fate            fate
}

// Send records a write before it is sent, and returns its number. It ignores s.Number.
func (r *Register) Send(s State) int {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.writes = append(r.writes, write{s.Absent, s.Expires, open})
	return len(r.writes)
}

// End records the outcome of a write. It returns an error if a read has shown the write, and the write is now refused.
func (r *Register) End(number int, o Outcome) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.ended == nil {
		r.ended = map[fate]int{}
	}
	r.writes[number-1].fate = o.fate()
	r.ended[o.fate()]++
	if o == OK {
		r.floor = max(r.floor, number)
	}
	if o.NoEffect() && r.floor == number {
		return fmt.Errorf("%s showed write %d: %w", r.Key, number, ErrRefused)
	}
	return nil
}

// Floor returns the oldest write that a read may show if it begins now. Writes with an unknown outcome may show too.
func (r *Register) Floor() int {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.floor
}

// Judge checks a read that began at floor. Later reads must not show an older write.
func (r *Register) Judge(floor int, seen State) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	number, err := r.explainLocked(floor, seen)
	r.floor = max(r.floor, number)
	return err
}

// Settle is like Judge, for a standalone node after a restart, where no earlier write can take effect any more.
func (r *Register) Settle(seen State) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	number, err := r.explainLocked(r.floor, seen)
	if err != nil {
		return err
	}
	for i, w := range r.writes {
		if i+1 == number {
			r.writes[i].fate = done
		} else if w.fate != done {
			r.writes[i].fate = refused
		}
	}
	r.floor = number
	return nil
}

// explainLocked returns the oldest write that explains a read.
func (r *Register) explainLocked(floor int, seen State) (number int, err error) {
	if seen.Absent {
		if floor == 0 {
			return 0, nil
		}
		for i, w := range r.writes {
			if w.absent && (w.fate == unknown || i+1 >= floor && w.fate != refused) {
				return i + 1, nil
			}
		}
	} else if n := seen.Number; n < 1 || n > len(r.writes) || r.writes[n-1].absent || r.writes[n-1].expires != seen.Expires {
		err = ErrForeign
	} else if r.writes[n-1].fate == refused {
		err = ErrRefused
	} else if n >= floor || r.writes[n-1].fate == unknown {
		return n, nil
	}
	if err == nil {
		if err = ErrStale; r.writes[floor-1].fate == done {
			err = ErrLost
		}
	}
	return 0, fmt.Errorf("%s shows %+v: %w; the floor was %d, and the writes from there on are %.300s",
		r.Key, seen, err, floor, fmt.Sprintf("%+v", r.writes[max(floor-1, 0):]))
}

// Worn reports whether so many writes have failed that the client should take a fresh key. Each unknown write blunts the check.
func (r *Register) Worn() bool {
	r.mu.Lock()
	defer r.mu.Unlock()
	return r.ended[unknown] >= 32 || r.ended[refused] >= 256
}
