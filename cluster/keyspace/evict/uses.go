package evict

import (
	"cmp"
	"math"
	"math/bits"
	"math/rand/v2"
	"sync/atomic"

	"github.com/rondokv/rondo/internal/machine/sizing"
)

// Uses remembers the last use of keys, or how often they were used. It is a hash table without keys: a line of the processor's cache holds
// 16 entries, and a key that finds no place takes that of the key which was used longest ago. So a use touches one line, and a key may be
// forgotten, which makes it look as if it had never been used.
//
//	entry   tag 10 bits | 0, 21 bits: tick of the last use
//	                    | 1, 21 bits: minute of a last use that is more than a day ago
//	                    | 8 bits: counter, 1 bit: new, 13 bits: minute of its last change
//
// The counter is that of Redis's LFU: it grows by chance, ever more slowly, and falls by one a minute. A replica learns of a new key
// twice: from its row, and from the command that wrote the row. The bit "new" keeps that command from counting as a second use.
//
// All these times wrap, the first after three days. Age rewrites them before they do.
type Uses struct {
	frequent bool
	lines    []line
	maxLines int          // a power of two
	aged     atomic.Int64 // when Age last rewrote the entries
}

type line [ways]atomic.Uint32

const (
	ways      = 16
	stateBits = 22
	stateMask = 1<<stateBits - 1

	timeBits = stateBits - 1
	timeMask = 1<<timeBits - 1
	oldBit   = 1 << timeBits

	minuteBits   = 13
	minuteMask   = 1<<minuteBits - 1
	newBit       = 1 << minuteBits
	counterShift = minuteBits + 1
	newCounter   = 5  // of a key that is new, so that it is not the first to go
	growth       = 10 // the chance to count a use is 1 in growth times what the counter is above newCounter

	// Tick is the unit of time, in ms.
	Tick           = 125
	ticksPerMinute = 60_000 / Tick
	ticksPerHour   = 60 * ticksPerMinute
	ticksPerDay    = 24 * ticksPerHour

	maxIdle     = 3 * 365 * ticksPerDay // idle times stop here, before their minutes wrap
	unknownIdle = math.MaxInt32

	fill      = 12 // keys a line, of its 16 places
	lineBytes = 4 * ways
)

// newUses returns a table for a number of keys. frequent: it counts uses; else it keeps their times. It takes about 5 to 10 bytes a key, and
// at most maxBytes, which is Options.UsesBytes.
func newUses(keys int64, frequent bool, maxBytes int64) *Uses {
	maxLines := 1 << bits.Len64(uint64(cmp.Or(maxBytes, sizing.Defaults(1).UsesBytes)/lineBytes/2))
	n := 1 << bits.Len64(uint64(max(keys, 1<<14)/fill))
	return &Uses{frequent: frequent, maxLines: maxLines, lines: make([]line, min(n, maxLines))}
}

// Frequent reports whether the table counts uses.
func (u *Uses) Frequent() bool { return u.frequent }

// Small reports whether the table is too small for a number of keys.
func (u *Uses) Small(keys int64) bool {
	return len(u.lines) < u.maxLines && keys > int64(len(u.lines))*fill
}

// Grown returns a table for a number of keys with the same content. What is used meanwhile may be forgotten. REQUIRES: Small(keys).
func (u *Uses) Grown(keys int64) *Uses {
	g := newUses(keys, u.frequent, int64(u.maxLines)*lineBytes)
	g.aged.Store(u.aged.Load())
	for i := range g.lines {
		// An entry does not know to which of the new lines it belongs. In the others it is soon the oldest.
		for w := range g.lines[i] {
			g.lines[i][w].Store(u.lines[i%len(u.lines)][w].Load())
		}
	}
	return g
}

// place returns the line of a key, given by a hash, and its tag, which is never 0.
func (u *Uses) place(hash uint64) (*line, uint32) {
	hash *= 0x9e3779b97f4a7c15
	hash ^= hash >> 32
	return &u.lines[hash&uint64(len(u.lines)-1)], max(uint32(hash>>54), 1)
}

// find returns the entry with a tag and its state; nil if there is none.
func (l *line) find(tag uint32) (*atomic.Uint32, uint32) {
	for i := range l {
		if e := l[i].Load(); e>>stateBits == tag {
			return &l[i], e & stateMask
		}
	}
	return nil, 0
}

// insert puts an entry in the place of the least used entry of a line.
func (u *Uses) insert(l *line, tag, state uint32, now int64) {
	// Many entries have the same counter. If the search always began at 0, each new key would displace the key before it.
	start := rand.Uint32()
	least, most := start%ways, int64(-1)
	for n := range uint32(ways) {
		i := (start + n) % ways
		e := l[i].Load()
		if e == 0 {
			least = i
			break
		}
		if idle := u.idle(e&stateMask, now); idle > most {
			least, most = i, idle
		}
	}
	l[least].Store(tag<<stateBits | state)
}

// Touch notes a use of an existing key at a time in ticks.
func (u *Uses) Touch(hash uint64, now int64) {
	l, tag := u.place(hash)
	if e, state := l.find(tag); e != nil {
		e.Store(tag<<stateBits | u.again(state, now))
	} else {
		u.insert(l, tag, u.again(u.first(now), now), now)
	}
}

// refresh notes a use of a key that may not exist. It ignores a key that the table does not know.
func (u *Uses) refresh(hash uint64, now int64) {
	l, tag := u.place(hash)
	switch e, state := l.find(tag); {
	case e == nil:
	case u.frequent && state&newBit != 0:
		e.Store(tag<<stateBits | state&^newBit)
	default:
		e.Store(tag<<stateBits | u.again(state, now))
	}
}

// add makes a key known as a new key. It changes nothing for a key that the table knows.
func (u *Uses) add(hash uint64, now int64) {
	l, tag := u.place(hash)
	if e, _ := l.find(tag); e != nil {
		return
	}
	state := u.first(now)
	if u.frequent {
		state |= newBit
	}
	u.insert(l, tag, state, now)
}

// Forget drops a key that is gone, which leaves its place to others.
func (u *Uses) Forget(hash uint64) {
	l, tag := u.place(hash)
	if e, _ := l.find(tag); e != nil {
		e.Store(0)
	}
}

func (u *Uses) first(now int64) uint32 {
	if u.frequent {
		return newCounter<<counterShift | uint32(now/ticksPerMinute)&minuteMask
	}
	return uint32(now) & timeMask
}

func (u *Uses) again(state uint32, now int64) uint32 {
	if !u.frequent {
		return uint32(now) & timeMask
	}
	counter := u.counter(state, now)
	if counter < 255 && rand.Uint32N(uint32(max(0, counter-newCounter)*growth+1)) == 0 {
		counter++
	}
	return uint32(counter)<<counterShift | state&newBit | uint32(now/ticksPerMinute)&minuteMask
}

// counter returns a key's counter, less what has passed since in minutes.
func (u *Uses) counter(state uint32, now int64) int {
	return decayed(state, u.passed(state, now))
}

// decayed returns the counter of an entry after some ticks.
func decayed(state uint32, ticks int64) int {
	return int(max(0, int64(state>>counterShift)-max(0, ticks)/ticksPerMinute))
}

// idle orders keys: the greater, the sooner a key may go.
func (u *Uses) idle(state uint32, now int64) int64 {
	if u.frequent {
		return int64(255 - u.counter(state, now))
	}
	return min(max(0, u.passed(state, now)), maxIdle)
}

// passed returns the ticks since the time of an entry. They are negative if a concurrent use has noted a later time, or the clock was set back.
func (u *Uses) passed(state uint32, now int64) int64 {
	switch {
	case u.frequent:
		return sinceWrapped(state, minuteMask, ticksPerMinute, now)
	case state&oldBit != 0:
		return sinceWrapped(state, timeMask, ticksPerMinute, now)
	}
	return sinceWrapped(state, timeMask, 1, now)
}

// sinceWrapped returns the ticks since a time that counts in units of some ticks, and has only the bits of mask. That time may be a day ahead.
func sinceWrapped(then uint32, mask, unit, now int64) int64 {
	return (((now+ticksPerDay)/unit-int64(then))&mask)*unit - ticksPerDay
}

// Age keeps the times of the entries from wrapping. One goroutine must call it several times a minute. It visits the whole table once an
// hour, and after a larger step of the clock.
func (u *Uses) Age(now int64) {
	u.aged.CompareAndSwap(0, now)
	last := u.aged.Load()
	if max(now-last, last-now) < ticksPerHour {
		return
	}
	for i := range u.lines {
		for w := range ways {
			entry := &u.lines[i][w]
			if e := entry.Load(); e != 0 {
				entry.CompareAndSwap(e, e&^stateMask|u.rewritten(e&stateMask, last, now)) // a concurrent use wins
			}
		}
	}
	u.aged.Store(now)
}

// rewritten returns a state with the same meaning that does not wrap for a day. last is the time of the previous rewrite.
func (u *Uses) rewritten(state uint32, last, now int64) uint32 {
	if recent := u.passed(state, now); max(recent, -recent) <= ticksPerMinute {
		return state // it may be from after a step of the clock
	}
	// Counted from last, the result is right however far the clock has stepped.
	if u.frequent || state&oldBit != 0 {
		last -= last % ticksPerMinute
	}
	idle := min(max(0, u.passed(state, last)+now-last), maxIdle)
	switch {
	case u.frequent:
		return uint32(decayed(state, idle))<<counterShift | state&newBit | uint32(now/ticksPerMinute)&minuteMask
	case idle > ticksPerDay:
		return oldBit | uint32((now-idle)/ticksPerMinute)&timeMask
	}
	return uint32(now-idle) & timeMask
}

// Idle returns how little a key is used, for comparison with others only. A key that the table does not know is used less than all others.
func (u *Uses) Idle(hash uint64, now int64) int64 {
	l, tag := u.place(hash)
	if e, state := l.find(tag); e != nil {
		return u.idle(state, now)
	}
	return unknownIdle
}

// Counter returns how often a key is used, from 0 to 255 on a logarithmic scale; 0 for a key that the table does not know. REQUIRES: Frequent.
func (u *Uses) Counter(hash uint64, now int64) int { return int(max(0, 255-u.Idle(hash, now))) }

// SinceUse returns the ticks since the last use of a key; false for a key that the table does not know. REQUIRES: not Frequent.
func (u *Uses) SinceUse(hash uint64, now int64) (int64, bool) {
	if idle := u.Idle(hash, now); idle != unknownIdle {
		return idle, true
	}
	return 0, false
}
