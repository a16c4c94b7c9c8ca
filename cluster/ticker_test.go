package cluster

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// TestTickerRests checks, in virtual time, when the next tick comes after some needs.
func TestTickerRests(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name  string
		needs []time.Duration
		want  time.Duration
	}{
		{"nothing is needed", nil, tickRest},
		{"a deadline after the rest", []time.Duration{800 * ms}, tickRest},
		{"the earliest need counts", []time.Duration{70 * ms, 30 * ms, 50 * ms}, 30 * ms},
		{"a need at once", []time.Duration{30 * ms, 1, 20 * ms}, tickEvery},
	} {
		synctest.Test(t, func(t *testing.T) {
			n := &Node{started: time.Now(), partitions: make([]partition, 128)}
			n.ticker.init(n)
			n.ticker.beginRest(n.Time())
			for i, at := range c.needs {
				n.ticker.arm(63+i, dynamo.Time(at))
			}
			<-n.ticker.timer.C
			if got := time.Duration(n.Time()); got != c.want {
				t.Errorf("%s: the tick comes after %v, want %v", c.name, got, c.want)
			}
		})
	}
}

// TestTickerVisitsOnlyTimers: a partition stays armed, and ends each new rest in time, for as long as it has a timer.
func TestTickerVisitsOnlyTimers(t *testing.T) {
	n := &Node{started: time.Now(), partitions: make([]partition, 128)}
	n.ticker.init(n)
	p, at := &n.partitions[70], 50*dynamo.Millisecond
	p.number = 70
	n.ticker.arm(p.number, at)
	for _, c := range []struct {
		timer, until dynamo.Time
		armed        uint64
	}{{at, at, 1 << 6}, {0, dynamo.Time(tickRest), 0}} {
		p.timer.Store(int64(c.timer))
		n.ticker.beginRest(0)
		n.ticker.tick(p, 0, nil)
		if until, armed := dynamo.Time(n.ticker.restsUntil.Load()), n.ticker.armed[1].Load(); until != c.until || armed != c.armed {
			t.Errorf("timer %d: rests until %d with the bits %b, want %d and %b", c.timer, until, armed, c.until, c.armed)
		}
	}
}
