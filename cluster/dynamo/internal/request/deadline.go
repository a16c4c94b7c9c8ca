package request

import "github.com/rondokv/rondo/cluster/dynamo/internal/timing"

// Delay is the reason for which a deadline moves.
type Delay uint8

const (
	// ForWork is time for large work, whose size is known.
	ForWork Delay = iota
	// ForWaiting is a wait for a busy node or for locked keys. All such waits of a request last MaxBusyWait at most.
	ForWaiting
)

// Postpone moves the deadline back by up to t, and returns how far it has moved. No other function moves a deadline.
// A driver must not call it while the core has the request.
func (r *Request) Postpone(t timing.Time, why Delay) timing.Time {
	if t <= 0 {
		return 0
	}
	switch c := CallOf(r); {
	case why == ForWork && r.FixedDeadline, why == ForWaiting && !c.MayWait():
		return 0
	case why == ForWaiting:
		t = min(t, timing.MaxBusyWait-c.BusyWait)
		c.BusyWait += t
	}
	r.Deadline += t
	return t
}
