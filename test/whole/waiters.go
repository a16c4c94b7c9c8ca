package whole

import (
	"fmt"
	"regexp"
	"time"

	"github.com/rondokv/rondo/test/ledger"
)

const (
	sleepers = 3
	// wakeLimit is how long a worker may go on waiting beside a job in a healthy cluster. A node refreshes its waiters once a second.
	wakeLimit = 3 * time.Second
	// blockTime is usually long enough for a pop to block, and always for its job to be given back.
	blockTime = 150 * time.Millisecond
)

// Waiters is a workload of workers that wait without a timeout, each at a new list. It checks that no wake-up is lost, and that no job goes
// to a worker that has closed its connection. It needs Load.Calm.
func Waiters(l *Load) {
	start := func(name string, pause time.Duration, step func(*waiter, *Client) ledger.Outcome) {
		w := &waiter{load: l, worker: l.NewClient(name+"'s worker", l.nodes...), observer: l.NewClient(name + "'s observer")}
		w.worker.ReplyLimit = 0
		lists := 0
		l.Repeat(name, pause, func(producer *Client) ledger.Outcome {
			lists++
			w.key = fmt.Sprint(name, ":", lists)
			return step(w, producer)
		})
	}
	for i := range sleepers {
		start(fmt.Sprint("sleeper", i), 100*time.Millisecond, (*waiter).sleep)
	}
	start("quitter", 30*time.Millisecond, (*waiter).quit)
}

// waiter is a worker that pops once in each step of its producer.
type waiter struct {
	load     *Load
	worker   *Client
	observer *Client // asks the worker's node
	key      string

	popped   chan struct{} // closed when the pop has returned
	gotJob   bool
	returned time.Time
}

// pop starts the worker's BLPOP on a new connection. Call end afterwards.
func (w *waiter) pop() (end func(), connected bool) {
	conn, err := w.worker.Conn()
	if err != nil {
		return nil, false
	}
	w.load.Recordf("%s at %s: waits for %s", w.worker.name, w.worker.Node(), w.key)
	w.popped = make(chan struct{})
	w.load.Go(func() {
		defer close(w.popped)
		_, outcome := w.worker.Do("BLPOP", w.key, 0)
		w.gotJob, w.returned = outcome == ledger.OK, time.Now()
	})
	return func() {
		_ = conn.Close() // the pop may have closed it
		<-w.popped
		w.worker.Close()
	}, true
}

// returns reports whether the pop returns within some time.
func (w *waiter) returns(within time.Duration) bool {
	select {
	case <-w.popped:
		return true
	case <-time.After(within):
		return false
	}
}

// sleep lets the worker wait for seconds, so that faults begin and end meanwhile, and then pushes its job.
func (w *waiter) sleep(producer *Client) ledger.Outcome {
	end, connected := w.pop()
	if !connected {
		return ledger.Unreached
	}
	defer end()
	socket := w.worker.socket
	w.load.Sleep(time.Duration(producer.Rand.Int64N(int64(5 * time.Second))))
	_, outcome := producer.Do("RPUSH", w.key, "job")
	for outcome == ledger.OK && !w.load.stopping.Load() {
		began := time.Now()
		if w.returns(wakeLimit) {
			break
		}
		if w.load.calmSince(began) {
			// After a power cut, only a write reveals that the connection is dead.
			_, _ = socket.Write([]byte("PING\r\n"))
			if !w.returns(clientRoundTrip) {
				w.load.Failf("a worker at %s still waits for %s, which has a job", w.worker.Node(), w.key)
			}
			break
		}
	}
	return outcome
}

// blocks waits until the worker's node lists it as blocked. A pop that finds a job at its first look gives nothing back, and that look
// can be slow just after a fault.
func (w *waiter) blocks(began time.Time) bool {
	w.observer.nodes = []*Machine{w.worker.Node()}
	defer w.observer.Close()
	blocked := regexp.MustCompile(" addr=" + regexp.QuoteMeta(w.worker.socket.LocalAddr().String()) + " .* flags=b ")
	for !w.returns(blockTime) && w.load.calmSince(began) {
		if list, _ := w.observer.Do("CLIENT", "LIST"); blocked.MatchString(Text(list)) {
			return true
		}
		if time.Since(began) > wakeLimit && w.load.calmSince(began) {
			w.load.Failf("the worker of %s is not blocked after %s", w.key, wakeLimit)
			break
		}
	}
	return false
}

// quit lets the worker close its connection just as its job arrives. The manual allows a lost job under faults, so it waits for calm.
func (w *waiter) quit(producer *Client) ledger.Outcome {
	began := time.Now()
	if !w.load.calmSince(began) {
		return ledger.OK
	}
	end, connected := w.pop()
	if !connected {
		return ledger.Unreached
	}
	defer end()
	if !w.blocks(began) {
		return ledger.Silent
	}
	// A push and a pop take about ten round trips, of which some may cross to another datacenter.
	delay := time.Duration(producer.Rand.Int64N(int64(8*clientRoundTrip + 12*w.load.options.DatacenterDelay)))
	closed := time.Now().Add(delay)
	defer time.AfterFunc(delay, w.worker.CloseWrite).Stop()
	_, outcome := producer.Do("RPUSH", w.key, "job")
	if outcome != ledger.OK || !w.returns(wakeLimit) || !w.load.Sleep(blockTime) {
		return outcome
	}
	length, outcome := producer.Do("LLEN", w.key)
	if outcome == ledger.OK && w.load.calmSince(began) {
		w.judgeQuit(closed, Number(length))
	}
	return outcome
}

func (w *waiter) judgeQuit(closed time.Time, queued int) {
	switch late := w.returned.Sub(closed); {
	case w.gotJob && late > clientRoundTrip: // so the node has sent it after the close had arrived
		w.load.Failf("the job of %s has reached its worker %s after the worker had closed its connection", w.key, late)
	case w.gotJob && queued != 0, !w.gotJob && queued != 1:
		w.load.Failf("%s has %d jobs left of one; its worker has got the job: %t", w.key, queued, w.gotJob)
	}
}
