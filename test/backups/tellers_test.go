//go:build blackbox

package backups

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// transfer is a client's record of a write. Each write sets a receipt key, so a restore shows which transfers its balances must have.
type transfer struct {
	receipt, from, to string
	amount            int // 0: a plain SET of the receipt
	sent, answered    time.Time
	err               error // the outcome is unknown
}

// tellers move money between accounts that begin at 0.
type tellers struct {
	a       *archived
	stop    func()
	gate    sync.RWMutex // each write holds it for reading
	flushed timeRange    // while the FLUSHALL ran

	mu     sync.Mutex
	record []transfer
}

// stampLead is how far a stamp may be ahead of the wall clock, since a restore cuts at whole milliseconds.
const stampLead = 2 * time.Millisecond

// startTellers sends up to 150 writes a second to the site's first nodes.
func (a *archived) startTellers() *tellers {
	ctx, cancel := context.WithCancel(a.Context())
	var running sync.WaitGroup
	ts := &tellers{a: a, stop: func() { cancel(); running.Wait() }}
	a.Cleanup(ts.stop)
	seed := harness.Seed(a.T)
	for i := range 6 {
		addr := a.nodes[i%len(a.nodes)].Forward
		rng := rand.New(rand.NewPCG(seed, a.tellers))
		a.tellers++
		running.Go(func() { ts.serve(ctx, addr, rng) })
	}
	ts.work(50)
	return ts
}

func (ts *tellers) serve(ctx context.Context, addr string, rng *rand.Rand) {
	for ; ctx.Err() == nil; <-time.After(100 * time.Millisecond) {
		c, err := harness.Connect(addr)
		if err != nil {
			continue
		}
		c.Timeout = time.Minute
		for ; err == nil && ctx.Err() == nil; <-time.After(time.Duration(rng.IntN(80)) * time.Millisecond) {
			err = ts.write(c, rng)
		}
		_ = c.Close()
	}
}

func (ts *tellers) write(c *harness.Conn, rng *rand.Rand) error {
	tag := []string{"", "", "{one}"}[rng.IntN(3)]
	account := func() string { return fmt.Sprint(tag, "account:", rng.IntN(accounts)) }
	w := transfer{receipt: fmt.Sprint(tag, "receipt:", rng.Uint64()), from: account(), to: account(), amount: 1 + rng.IntN(1e6)}
	commands := []string{"SET " + w.receipt + " 1"}
	switch rng.IntN(3) {
	case 0:
		w.amount = 0
	case 1:
		commands = []string{"MULTI", fmt.Sprint("DECRBY ", w.from, " ", w.amount), commands[0], fmt.Sprint("INCRBY ", w.to, " ", w.amount), "EXEC"}
	default:
		const script = "redis.call('SET',KEYS[1],(redis.call('GET',KEYS[1])or(0))-ARGV[1]);redis.call('INCRBY',KEYS[2],ARGV[1]);redis.call('INCR',KEYS[3])"
		commands = []string{fmt.Sprintln("EVAL", script, 3, w.from, w.to, w.receipt, w.amount)}
	}
	ts.gate.RLock()
	defer ts.gate.RUnlock()
	w.sent = time.Now()
	w.err = ts.a.pipeline(c, commands...)
	w.answered = time.Now()
	ts.mu.Lock()
	defer ts.mu.Unlock()
	ts.record = append(ts.record, w)
	return w.err
}

func (ts *tellers) written() []transfer {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.record
}

// work waits for so many more acknowledged writes, and returns the time.
func (ts *tellers) work(writes int) time.Time {
	ts.a.Helper()
	seen := len(ts.written())
	ts.a.await("the tellers work", func() bool {
		for _, w := range ts.written()[seen:] {
			if seen++; w.err == nil {
				writes--
			}
		}
		return writes <= 0
	})
	return instant()
}

// flush runs FLUSHALL between two writes of each teller, because a cluster flushes its partitions one by one.
func (ts *tellers) flush() {
	ts.gate.Lock()
	defer ts.gate.Unlock()
	ts.flushed.From = instant()
	ts.a.do("+OK", "FLUSHALL")
	ts.flushed.To = instant()
}

func (ts *tellers) noneFailed() {
	ts.a.Helper()
	for _, w := range ts.written() {
		if w.err != nil {
			ts.a.Fatalf("a write at %s has failed: %v", timeText(w.sent), w.err)
		}
	}
}

// check compares the result of a restore with the record. REQUIRES: the tellers have stopped.
func (ts *tellers) check(target *site, at time.Time) {
	t := ts.a.T
	t.Helper()
	c, rest := harness.Dial(t, target.nodes[len(target.nodes)-1].Forward), map[string]int{}
	total, present := 0, 0
	for keys := range slices.Chunk(leaves(t, c.Do("KEYS", "*")), 500) {
		for i, value := range leaves(t, c.Do(append([]string{"MGET"}, keys...)...)) {
			n, err := strconv.Atoi(value)
			harness.Must(t, err)
			if rest[keys[i]] = n; strings.Contains(keys[i], "account:") {
				total += n
			}
		}
	}
	var faults []string
	for _, w := range ts.written() {
		_, has := rest[w.receipt]
		flushed := w.err == nil && w.sent.Before(ts.flushed.From) && at.After(ts.flushed.To)
		if has && (flushed || !w.sent.Before(at)) || !has && !flushed && w.err == nil && w.answered.Add(stampLead).Before(at) {
			faults = append(faults, fmt.Sprintf("%s of %d: restored %t, sent at %v, answered at %v", w.receipt, w.amount, has, w.sent.Sub(at), w.answered.Sub(at)))
		}
		if has {
			present++
			rest[w.receipt]--
			rest[w.from] += w.amount
			rest[w.to] -= w.amount
		}
	}
	for key, n := range rest {
		if n != 0 {
			faults = append(faults, fmt.Sprintf("%s differs from the restored receipts by %d", key, n))
		}
	}
	t.Logf("restored %d of %d writes at %s", present, len(ts.written()), timeText(at))
	if len(faults) > 0 {
		t.Errorf("at %s the total is %d, with %d faults:\n%s", timeText(at), total, len(faults), strings.Join(faults[:min(len(faults), 10)], "\n"))
	}
}

// checkTimes stops the tellers, and checks restore-keys at some times. It returns the standalone node that it has used.
func (ts *tellers) checkTimes(times ...time.Time) *site {
	ts.a.Helper()
	ts.stop()
	target := ts.a.cluster(1, harness.Options{})
	for _, at := range times {
		ts.a.restoreKeys(target, at)
		ts.check(target, at)
	}
	return target
}

// randomTimes returns times in a range. Half of them are within a transaction, and none is within the flush.
func (ts *tellers) randomTimes(n int, r timeRange) (times []time.Time) {
	rng, record := rand.New(rand.NewPCG(harness.Seed(ts.a.T), 0)), ts.written()
	for len(times) < n {
		within := r
		if w := record[rng.IntN(len(record))]; len(times)%2 == 0 {
			if within = (timeRange{w.sent, w.answered}); w.amount == 0 {
				continue
			}
		}
		at := within.From.Add(time.Duration(rng.Float64() * float64(within.To.Sub(within.From)))).Round(time.Millisecond)
		if r.has(at) && !ts.flushed.has(at) {
			times = append(times, at)
		}
	}
	return times
}
