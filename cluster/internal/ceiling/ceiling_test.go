package ceiling

import (
	"errors"
	"log/slog"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/hlc"
	"github.com/rondokv/rondo/cluster/internal/busy"
	"github.com/rondokv/rondo/cluster/internal/ticker"
	"github.com/rondokv/rondo/cluster/internal/view"
)

func TestBusyNodeMovesTheDeadlineUpToALimit(t *testing.T) {
	const delay = 20 * dynamo.Millisecond
	for name, c := range map[string]struct {
		busy           bool
		maxDelay, want dynamo.Time
	}{
		"idle":                 {false, delay, 0},
		"busy":                 {true, delay, delay},
		"the limit is reached": {true, 0, 0},
		"the limit is passed":  {true, -delay, 0},
	} {
		t.Run(name, func(t *testing.T) {
			// Nothing raises this clock's ceiling, so each wait ends at its deadline.
			v := view.New(view.Options{ID: 1, Clock: hlc.New(hlc.Options{}), Timeout: dynamo.MaxBusyWait})
			tracker := busy.New(v, ticker.New(v, 1, nil), nil, nil)
			if c.busy {
				tracker.Progress(0)
			}
			until := v.Time()
			last, err := New(v, tracker, slog.Default()).AwaitWhileBusy(until, c.maxDelay)
			// After a pause of the machine, the later deadline may have passed before it is set.
			if moved := last - until; !errors.Is(err, dynamo.ErrClockCeiling) || moved != 0 && moved != c.want {
				t.Errorf("the deadline moved by %v, want %v; the error is %v", moved, c.want, err)
			}
			if waited := v.Time() - until; waited < c.want {
				t.Errorf("the wait ended after %v, before %v", waited, c.want)
			}
		})
	}
}
