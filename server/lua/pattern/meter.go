package pattern

// Meter is notified of the cost of matching. Both methods may panic to stop
// the work. After such a panic, a Matcher needs a new call of Compile.
type Meter interface {
	// Work reports n units of work. A unit is one instruction or one byte of
	// the subject, and takes a few nanoseconds at most.
	Work(n int)
	// Grow is called before a Matcher allocates n bytes.
	Grow(n int)
}

// batch is the number of units that are collected for one call of Meter.Work.
const batch = 4096

// tally collects work, to keep calls of the meter out of the inner loops.
type tally struct {
	meter   Meter
	pending int
}

func (t *tally) add(n int) {
	if t.pending += n; t.pending >= batch {
		t.flush()
	}
}

// flush stays out of line, so that add is small enough to be inlined.
//
//go:noinline
func (t *tally) flush() {
	n := t.pending
	t.pending = 0
	t.meter.Work(n)
}
