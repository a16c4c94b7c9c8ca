package admission

import (
	"math"
	"time"
)

const (
	// minPlaces is the lowest limit. So few operations are taken to cause no delay of their own.
	minPlaces = 8
	// firstPlaces is the limit of a node that was idle.
	firstPlaces = 64
	// longestTarget is the delay that running operations should meet, unless the operation timeout is short.
	longestTarget = 50 * time.Millisecond
	// shortestWindow keeps a few quick operations from deciding on the limit.
	shortestWindow = 10 * time.Millisecond
	// slack is how many times its base delay an operation may take, if that is more than the target.
	slack = 1.5
)

// limit computes how many places may be taken. It is pure.
//
// It collects delays for a window, which lasts as long as an operation does, and then corrects the number of places once.
type limit struct {
	places float64
	base   float64 // the delay without load, in ns
	delay  float64 // of the last window, in ns

	target     time.Duration
	stuckAfter time.Duration

	began        time.Duration // of the window
	peak         int           // the most places that were taken in the window
	quick, stuck delays
}

// delays sums up the operations that have ended in a window.
type delays struct {
	places       int
	sum, squares float64
}

func (d *delays) add(places int, delay time.Duration) {
	t := float64(delay)
	d.places, d.sum, d.squares = d.places+places, d.sum+float64(places)*t, d.squares+float64(places)*t*t
}

// mean weights each operation by the time for which it has held its places. So many quick reads do not hide the writes that queue.
func (d *delays) mean() float64 { return d.squares / max(d.sum, 1) }

func newLimit(timeout time.Duration) limit {
	return limit{places: firstPlaces, target: min(longestTarget, timeout/16), stuckAfter: timeout / 2}
}

// use notes how many places are taken.
func (l *limit) use(places int) { l.peak = max(l.peak, places) }

// restart begins anew after an idle time, since the next commands may cost far more than the last.
func (l *limit) restart(now time.Duration) {
	l.places = min(l.places, firstPlaces)
	l.open(now)
}

func (l *limit) open(now time.Duration) {
	l.began, l.peak, l.quick, l.stuck = now, 0, delays{}, delays{}
}

// observe notes that an operation has ended after a delay.
func (l *limit) observe(now, delay time.Duration, places int, failed bool) {
	switch {
	case delay < l.stuckAfter:
		l.quick.add(places, delay)
	case !failed:
		l.stuck.add(places, delay)
	default: // it may have waited for a dead node, so it does not prove that few operations are too many
		l.places = min(l.places, firstPlaces)
		return
	}
	// If most operations are quick, the others have waited for a lock or a script. Fewer places would not help them.
	seen := &l.quick
	if l.stuck.places > l.quick.places {
		seen = &l.stuck
	}
	if age := now - l.began; age >= shortestWindow && float64(age) >= min(seen.mean(), float64(l.stuckAfter)) {
		l.adjust(seen.mean(), l.quick.sum/float64(age))
		l.open(now)
	}
}

// adjust moves the limit towards the number of places at which the delay meets its goal. The quick operations have taken used places on average.
func (l *limit) adjust(delay, used float64) {
	l.delay = delay
	// Distant replicas or a slow disk first look like load. They drive the limit down to where the delay is known to be their own.
	if unloaded := min(l.places, float64(l.peak)) <= 2*minPlaces; unloaded || delay < l.base {
		l.base = min((l.base+delay)/2, float64(l.stuckAfter)/slack)
	}
	goal := max(float64(l.target), slack*l.base)
	// The root makes the steps smaller, because other nodes correct their limits for the same delay.
	factor := min(max(math.Sqrt((goal-l.base)/max(delay-l.base, 1)), 0.5), 2)
	if delay > goal {
		l.places = max(min(l.places, float64(l.peak))*factor, minPlaces)
		return
	}
	// The constant favours the nodes with few places. A place is known to be safe only if its operation has ended, so a few
	// quick operations raise nothing while all others hang.
	l.places = min(l.places*factor+minPlaces/2, max(2*used, l.places/2, firstPlaces))
}
