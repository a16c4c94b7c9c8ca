package script

import (
	"hash/fnv"
	"sync/atomic"
)

// Habit is what a script did when it last left the slot in which it was tried.
type Habit uint8

const (
	// Stays is the habit of a script of which nothing is known.
	Stays Habit = iota
	// Strays says that the script touched one slot, which its declared keys did not tell.
	Strays
	// Spans says that the script touched several slots.
	Spans

	habitBits = 3
)

// Habits remembers the habits of scripts by their hashes, and of functions by their names. It has a fixed size, so one name may displace
// another. A wrong answer only costs time. Its methods may be called concurrently.
type Habits struct {
	entries [4096]atomic.Uint64 // a hash of the name, with the habit in its lowest bits
}

// Habits returns the engine's table.
func (e *Engine) Habits() *Habits { return &e.habits }

// Of returns the habit of a script or function.
func (t *Habits) Of(name string) Habit {
	entry, hash := t.entry(name)
	if e := entry.Load(); e&^habitBits == hash {
		return Habit(e & habitBits)
	}
	return Stays
}

// Set records the habit of a script or function.
func (t *Habits) Set(name string, h Habit) {
	if t.Of(name) != h {
		entry, hash := t.entry(name)
		entry.Store(hash | uint64(h))
	}
}

// Forget gives a script or function the habit Stays.
func (t *Habits) Forget(name string) { t.Set(name, Stays) }

func (t *Habits) entry(name string) (*atomic.Uint64, uint64) {
	h := fnv.New64a()
	_, _ = h.Write(bytesOf(name)) // it never fails
	hash := h.Sum64()
	return &t.entries[hash%uint64(len(t.entries))], hash &^ habitBits
}
