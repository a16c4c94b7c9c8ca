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
	// sharedTarget replaces a longer target while several users are active. Admitted work runs in the order of arrival, so even a user who
	// never waits at the gate meets this delay.
	sharedTarget = 3 * time.Millisecond
	// shortestWindow keeps a few quick operations from deciding on the limit.
	shortestWindow = 10 * time.Millisecond
	// slack is how many times its base delay an operation may take, if that is more than the target.
	slack = 1.5
	// roundTrips is how many round trips between nodes a transaction may need.
	roundTrips = 6
	// baseWindows is how many windows must miss the goal at the lowest limit, until their delay counts as the base.
	baseWindows = 3
	// baseDecay is the part of the base that is kept when the delay exceeds the goal.
	baseDecay = 0.99
)

// limit computes how many places may be taken. It reads no clock.
//
// It collects delays for a window, which lasts as long as an operation does, and then corrects the number of places once.
type limit struct {
	places float64
	base   float64 // the delay without load, in ns
	delay  float64 // of the last window, in ns
	// So many windows in a row have missed the goal at the lowest limit, and this was their lowest delay.
	misses int
	least  float64

	target     time.Duration
	shared     bool // several users are active
	stuckAfter time.Duration
	roundTrip  func() time.Duration

	raised       time.Duration // when places last grew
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

func newLimit(timeout time.Duration, roundTrip func() time.Duration) limit {
	return limit{places: firstPlaces, target: min(longestTarget, timeout/16), stuckAfter: timeout / 2, roundTrip: roundTrip}
}

// usualDelay estimates how long an operation takes, in ns. It is never 0.
func (l *limit) usualDelay() float64 { return max(l.delay, float64(time.Millisecond)) }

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
	// A window outlasts the previous delay too. Otherwise one quick read between slow transactions would end it, and undo the base.
	if age := now - l.began; age >= shortestWindow && float64(age) >= min(max(seen.mean(), l.delay), float64(l.stuckAfter)) {
		l.adjust(now, seen.mean(), l.quick.sum/float64(age))
		l.open(now)
	}
}

// adjust moves the limit towards the number of places at which the delay meets its goal. The quick operations have taken used places on average.
func (l *limit) adjust(now time.Duration, delay, used float64) {
	l.delay = delay
	l.learnBase(delay)
	goal := l.goal()
	// The root makes the steps smaller, because other nodes correct their limits for the same delay.
	factor := min(max(math.Sqrt((goal-l.base)/max(delay-l.base, 1)), 0.5), 2)
	if delay > goal {
		l.places = max(min(l.places, float64(l.peak))*factor, minPlaces)
		return
	}
	if float64(now-l.raised) < 2*delay {
		return // these operations began before the last raise
	}
	l.raised = now
	// The constant favours the nodes with few places. A place is known to be safe only if its operation has ended, so a few
	// quick operations raise nothing while all others hang.
	l.places = min(l.places*factor+minPlaces/2, max(2*used, l.places/2, firstPlaces))
}

func (l *limit) goal() float64 {
	target := l.target
	if l.shared {
		target = min(target, sharedTarget)
	}
	return max(float64(target), slack*l.base)
}

// highestGoal leaves room for swings below the timeout. Only the distance between nodes is a proven reason to come closer.
func (l *limit) highestGoal() time.Duration {
	return min(l.stuckAfter/2+roundTrips*l.roundTrip(), l.stuckAfter)
}

// learnBase updates the base. Distant replicas or a slow disk first look like load, and drive the limit down to where it cannot be the cause.
// The load of other nodes can do the same. So the base decays under load and has a limit, or the nodes would keep raising each other's goals.
func (l *limit) learnBase(delay float64) {
	switch {
	case delay <= l.goal():
		l.base, l.misses = min(l.base, (l.base+delay)/2), 0
	case l.places > minPlaces:
		l.base, l.misses = l.base*baseDecay, 0
	default:
		if l.misses++; l.misses == 1 || delay < l.least {
			l.least = delay
		}
		if l.misses == baseWindows {
			l.base, l.misses = min(l.least, float64(l.highestGoal())/slack), 0
		}
	}
}
