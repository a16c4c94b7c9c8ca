package operation

import (
	"errors"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/ring"
)

const (
	ms      = timing.Millisecond
	timeout = 800 * ms
)

var (
	errAbandoned  = errors.New("abandoned")
	errCold       = errors.New("cold")
	errNotStarted = &request.TimeoutError{Progress: request.NotStarted}
)

// outcome is how a try ends.
type outcome struct {
	takes   timing.Time // 0: it ends within Begin
	granted timing.Time // by the core
	err     error
}

// scriptedHost gives each try the next outcome. The last outcome repeats.
type scriptedHost struct {
	Peers
	req, core   request.Request
	outcomes    []outcome
	now, endsAt timing.Time
	pending     bool
	deadlines   []timing.Time // with which the tries began
}

func (h *scriptedHost) Begin(now timing.Time) {
	o := h.outcomes[min(len(h.deadlines), len(h.outcomes)-1)]
	h.deadlines, h.endsAt, h.pending = append(h.deadlines, h.req.Deadline), now+o.takes, o.takes > 0
	Lend(&h.req, &h.core)
	h.core.Err = o.err
	h.core.Postpone(o.granted, request.ForWork)
	if !h.pending {
		TakeBack(&h.req, &h.core)
	}
}

func (h *scriptedHost) Await() {
	h.now = min(h.endsAt, h.req.Deadline)
	h.pending = h.now < h.endsAt
	TakeBack(&h.req, &h.core)
}

func (h *scriptedHost) Abandon() error {
	h.pending = false
	return errAbandoned
}

func (h *scriptedHost) Pending() bool             { return h.pending }
func (h *scriptedHost) Fetch() bool               { return errors.Is(h.req.Err, errCold) }
func (h *scriptedHost) Sleep(t timing.Time)       { h.now += t }
func (*scriptedHost) Commit()                     {}
func (*scriptedHost) Prepare()                    {}
func (*scriptedHost) AwaitDurable() error         { return nil }
func (*scriptedHost) AwaitCeiling() error         { return nil }
func (*scriptedHost) Walk() error                 { return nil }
func (*scriptedHost) NearCeiling() bool           { return false }
func (*scriptedHost) Overloaded(timing.Time) bool { return false }

type patientClient struct{ request.Recoverable }

func (patientClient) Abandoned() bool      { return false }
func (patientClient) Needs() request.Needs { return request.Needs{} }

func (h *scriptedHost) node(busyUntil timing.Time) *Node {
	view := recovery.View{Timeout: timeout, Time: func() timing.Time { return h.now }, Ring: func() *ring.Ring { return new(ring.Ring) }}
	return &Node{View: view, BusyUntil: func() timing.Time { return busyUntil }}
}

func (h *scriptedHost) run(busyUntil timing.Time) {
	var m Machine
	h.req.Op = patientClient{}
	m.Init(&h.req, h, h.node(busyUntil), 0)
	m.Start(0)
	if recoverable := m.Finish(); recoverable {
		m.Recover(patientClient{}, h)
	}
}

func TestWaits(t *testing.T) {
	const never = 10 * timing.MaxBusyWait
	for name, c := range map[string]struct {
		try             outcome
		fixed           bool
		busyUntil, ends timing.Time
		want            error
	}{
		"a slow disk":      {try: outcome{takes: never}, ends: timeout, want: errAbandoned},
		"large work":       {try: outcome{takes: 900 * ms, granted: 200 * ms}, ends: 900 * ms},
		"a busy node":      {try: outcome{takes: 900 * ms}, busyUntil: 1000 * ms, ends: 900 * ms},
		"always busy":      {try: outcome{takes: never}, busyUntil: never, ends: timeout + timing.MaxBusyWait, want: errAbandoned},
		"a fixed deadline": {try: outcome{takes: 900 * ms, granted: 200 * ms}, fixed: true, busyUntil: never, ends: timeout, want: errAbandoned},
	} {
		h := &scriptedHost{outcomes: []outcome{c.try}, req: request.Request{FixedDeadline: c.fixed}}
		h.run(c.busyUntil)
		if !errors.Is(h.req.Err, c.want) || h.now != c.ends {
			t.Errorf("%s: %v at %d, want %v at %d", name, h.req.Err, h.now, c.want, c.ends)
		}
	}
}

func TestRestarts(t *testing.T) {
	type times = []timing.Time
	ceiling := request.ErrClockCeiling
	for name, c := range map[string]struct {
		tries     []outcome
		deadline  timing.Time
		deadlines times
		want      error
	}{
		"a cold row":            {tries: []outcome{{err: errCold}, {}}, deadlines: times{timeout, timeout}},
		"a further partition":   {tries: []outcome{{err: ErrLacksLock}, {}}, deadlines: times{timeout, timeout}},
		"the ceiling stays":     {tries: []outcome{{err: ceiling}}, deadlines: slices.Repeat(times{timeout}, CeilingTries), want: ceiling},
		"the ceiling, later":    {tries: []outcome{{takes: ms, err: ceiling}, {takes: ms}}, deadlines: times{timeout, timeout}},
		"a peer's ceiling":      {tries: []outcome{{takes: ms, err: ceiling}}, deadlines: slices.Repeat(times{timeout}, 12), want: ceiling},
		"the ceiling, too late": {tries: []outcome{{takes: timeout, err: ceiling}}, deadlines: times{timeout}, want: ceiling},
		"a failed node":         {tries: []outcome{{takes: 9 * ms, err: errNotStarted}, {}}, deadlines: times{timeout, 810 * ms}},
		"the recovery's limit":  {tries: []outcome{{takes: timeout, err: errNotStarted}, {}}, deadlines: times{timeout, 2 * timeout}},
		"the caller's deadline": {tries: []outcome{{takes: ms, err: errNotStarted}}, deadline: 5 * ms, deadlines: times{5 * ms}, want: errNotStarted},
	} {
		h := &scriptedHost{outcomes: c.tries, req: request.Request{Deadline: c.deadline}}
		h.run(0)
		if !errors.Is(h.req.Err, c.want) || !slices.Equal(h.deadlines, c.deadlines) {
			t.Errorf("%s: %v after tries until %d, want %v and %d", name, h.req.Err, h.deadlines, c.want, c.deadlines)
		}
	}
}

func TestBusyNodeWaitsLongerForTheCeiling(t *testing.T) {
	for busyUntil, ends := range map[timing.Time]timing.Time{0: timeout, 900 * ms: 900 * ms, 2 * timing.MaxBusyWait: timeout + timing.MaxBusyWait} {
		h := new(scriptedHost)
		err := h.node(busyUntil).AwaitCeiling(func(deadline timing.Time) error {
			h.now = deadline
			return request.ErrClockCeiling
		})
		if !errors.Is(err, request.ErrClockCeiling) || h.now != ends {
			t.Errorf("busy until %d: %v at %d, want %d", busyUntil, err, h.now, ends)
		}
	}
}
