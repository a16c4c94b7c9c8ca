//go:build blackbox

package upgrade

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"net"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
)

const (
	fixedKeys      = 1000 // in database 1, for SCAN and DBSIZE
	stepsPerWorker = 6
	stepsPerPhase  = 3 * stepsPerWorker // of every worker, between two restarts
)

// load is a set of workers that use all nodes of a cluster.
type load struct {
	t       *testing.T
	clients []*redis.Client // by node
	fixed   []*redis.Client // by node, for database 1
	records
	pause sync.RWMutex    // each step holds it for reading
	steps []*atomic.Int64 // by worker
	stop  func()          // returns when all workers have ended

	restarts           atomic.Int64 // odd from the first stop of a node until the cluster has recovered
	succeeded, excused atomic.Int64
}

func startLoad(t *testing.T, ring *harness.Ring) *load {
	ctx := t.Context()
	l := &load{t: t}
	for _, n := range ring.Nodes {
		l.clients, l.fixed = append(l.clients, connect(t, n, 0)), append(l.fixed, connect(t, n, 1))
	}
	var sets []command
	for n := range fixedKeys {
		sets = append(sets, command{"SET", n, n})
	}
	_, err := plainly(ctx, l.fixed[0], sets)
	harness.Must(t, err)
	steps := []func() error{
		func() error { return checkKeyspace(ctx, pick(l.fixed), fixedKeys) },
		func() error { return pick(l.clients).Publish(ctx, "load", "message").Err() },
	}
	for _, k := range kinds() {
		for name, count := range map[string]int{"a": 1, "b": 1, "large": largeItems} {
			onlySmall := k.counter || k.small || testing.Short()
			if name == "large" && onlySmall {
				continue
			}
			ledger := newLedger(k, name)
			harness.Must(t, ledger.fill(ctx, l.clients[0], count))
			l.Ledgers, steps = append(l.Ledgers, ledger), append(steps, func() error { return l.step(ctx, ledger) })
		}
	}
	l.Accounts, l.Groups = newAccounts(3*stepsPerWorker), newGroups(stepsPerWorker)
	for _, a := range l.Accounts {
		steps = append(steps, func() error {
			return worst(a.transfer(ctx, pick(l.clients), pick([]sender{inMulti, inScript})), a.verify(ctx, pick(l.clients)))
		})
	}
	for _, g := range l.Groups {
		steps = append(steps, func() error { return worst(g.overwrite(ctx, pick(l.clients)), g.verify(ctx, pick(l.clients))) })
	}
	running, cancel := context.WithCancel(ctx)
	var workers sync.WaitGroup
	for share := range slices.Chunk(steps, stepsPerWorker) {
		done := new(atomic.Int64)
		l.steps = append(l.steps, done)
		workers.Go(func() { l.work(running, share, done) })
	}
	l.stop = func() { cancel(); workers.Wait() }
	t.Cleanup(l.stop)
	return l
}

// worst returns the error of a check, so that the failure of a write hides no wrong result.
func worst(write, check error) error { return cmp.Or(check, write) }

// step writes an item through a random node, and sometimes reads the key through another random node.
func (l *load) step(ctx context.Context, ledger *ledger) error {
	senders := []sender{plainly, inMulti, inScript}
	if err := ledger.write(ctx, pick(l.clients), pick(append(senders, inTwoSlots)), 1); err != nil {
		return err
	}
	if len(ledger.Items) >= largeItems && rand.N(8) > 0 {
		return nil
	}
	return ledger.verify(ctx, pick(l.clients), pick(senders), pick(ledger.reads(ledger.Key, len(ledger.Items))))
}

// work runs the steps in turn until ctx ends, and fails the test for any error that no restart explains.
func (l *load) work(ctx context.Context, steps []func() error, done *atomic.Int64) {
	pace := time.NewTicker(20 * time.Millisecond)
	if testing.Short() {
		pace.Reset(60 * time.Millisecond) // the restarts get more of the processors
	}
	defer pace.Stop()
	for ; ctx.Err() == nil; <-pace.C {
		before := l.restarts.Load()
		l.pause.RLock()
		err := steps[int(done.Load())%len(steps)]()
		l.pause.RUnlock()
		restarting := before%2 == 1 || l.restarts.Load() != before
		switch {
		case err == nil:
			l.succeeded.Add(1)
		case restarting && causedByRestart(err):
			l.excused.Add(1)
		case ctx.Err() == nil || errors.Is(err, errWrong):
			l.t.Errorf("after %d outages, outage in progress: %t: %v", before/2, restarting, err)
		}
		done.Add(1)
	}
}

// snapshot returns a copy of the records.
func (l *load) snapshot() records {
	l.pause.Lock()
	defer l.pause.Unlock()
	return between(l.records, l.records)
}

func causedByRestart(err error) bool {
	var reply redis.Error
	if errors.As(err, &reply) {
		code, _, _ := strings.Cut(reply.Error(), " ")
		return code == "TIMEOUT" || code == "UNAVAILABLE" || code == "LOADING"
	}
	if errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) { // go-redis strips the net.OpError if its HELLO fails
		return true
	}
	var broken *net.OpError
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.As(err, &broken) && !broken.Timeout()
}

// restart excuses the failures of commands from the start of stopAndStart until the cluster has recovered.
func (l *load) restart(ring *harness.Ring, stopAndStart func()) {
	l.restarts.Add(1)
	stopAndStart()
	l.awaitRecovery(ring)
	l.restarts.Add(1)
}

// runPhase lets the load run on a cluster whose nodes are all up.
func (l *load) runPhase() {
	l.checkPubSub()
	l.awaitSteps(stepsPerPhase)
}

// awaitSteps waits until every worker has done count more steps.
func (l *load) awaitSteps(count int64) {
	var goals []int64
	for _, done := range l.steps {
		goals = append(goals, done.Load()+count)
	}
	for i, done := range l.steps {
		harness.Eventually(l.t, harness.Patience, "the load goes on", func() error {
			if left := goals[i] - done.Load(); left > 0 {
				return fmt.Errorf("worker %d has %d steps left", i, left)
			}
			return nil
		})
	}
}

// awaitRecovery waits until all nodes are ready and have counted their keys, and all hints are delivered.
func (l *load) awaitRecovery(ring *harness.Ring) {
	ctx := l.t.Context()
	for i, n := range ring.Nodes {
		ring.AwaitWhole(l.t, n)
		harness.Eventually(l.t, harness.Patience, "recovery of "+n.Clients, func() error {
			_, notReady := n.Page("/readyz")
			return errors.Join(notReady, l.clients[i].Ping(ctx).Err(), l.fixed[i].DBSize(ctx).Err())
		})
		awaitHints(l.t, n)
	}
}

// checkLinearWorks counts at LINEAR through every node.
func (l *load) checkLinearWorks() {
	ctx := l.t.Context()
	for i, c := range l.clients {
		harness.Eventually(l.t, harness.Patience, "the register has a leader", func() error { return c.Do(ctx, "AT", "LINEAR", "EXISTS", "linear").Err() })
		if n, err := c.Do(ctx, "AT", "LINEAR", "INCR", "linear").Int(); err != nil || n != i+1 {
			l.t.Errorf("INCR at LINEAR through node %d: %d, %v", i+1, n, err)
		}
	}
	harness.Must(l.t, l.clients[0].Do(ctx, "AT", "LINEAR", "DEL", "linear").Err())
}

// checkFlush checks that each node can flush a database.
func (l *load) checkFlush(ring *harness.Ring) {
	ctx := l.t.Context()
	for i, n := range ring.Nodes {
		c := connect(l.t, n, 2)
		harness.Must(l.t, c.MSet(ctx, "a", 1, "b", 2, "c", 3).Err())
		harness.Must(l.t, c.FlushDB(ctx).Err())
		if left, err := c.Exists(ctx, "a", "b", "c").Result(); err != nil || left != 0 {
			l.t.Errorf("FLUSHDB through node %d has left %d keys: %v", i+1, left, err)
		}
	}
}

// finish ends the load, and checks all records through each node.
func (l *load) finish() {
	l.stop()
	l.t.Logf("%d steps have succeeded, and %d have failed during outages", l.succeeded.Load(), l.excused.Load())
	for _, c := range l.clients {
		harness.Must(l.t, l.verifyAll(l.t.Context(), c))
	}
}

// startFeed turns the change feed on, and returns the records of the writes that it need not have.
func (l *load) startFeed() records {
	harness.Must(l.t, l.clients[0].ConfigSet(l.t.Context(), "feed.db", "15").Err())
	return l.snapshot()
}

// checkFeedSince checks that the feed has an event for each later write of a string that was acknowledged. REQUIRES: the load has ended.
func (l *load) checkFeedSince(before records, feed *redis.Client) {
	want := map[string]int{}
	for i, g := range l.Groups {
		earlier := before.Groups[i]
		for _, key := range g.keys() {
			want[key] = g.Tried - len(g.Failed) - (earlier.Tried - len(earlier.Failed))
		}
	}
	for i, ledger := range l.Ledgers {
		for n := len(before.Ledgers[i].Items); ledger.name == "strings" && n < len(ledger.Items); n++ {
			if ledger.Items[n] != unknown {
				want[fmt.Sprint(ledger.Key, ":", n)] = 1
			}
		}
	}
	harness.Eventually(l.t, harness.Patience, "the feed has all acknowledged writes", func() error {
		entries, err := feed.XRange(l.t.Context(), "rondo:feed:0", "-", "+").Result()
		stamps := map[string][]string{}
		for _, e := range entries {
			if key := fmt.Sprint(e.Values["key"]); e.Values["event"] == "set" {
				stamps[key] = append(stamps[key], fmt.Sprint(e.Values["stamp"]))
			}
		}
		for key, writes := range want {
			events := len(slices.Compact(slices.Sorted(slices.Values(stamps[key])))) // a restart may repeat events
			err = cmp.Or(err, harness.Unless(events >= writes, "%s has %d events for %d writes", key, events, writes))
		}
		return err
	})
}

// checkFeed checks the feed of a cluster without faults. It must name each of the load's ledgers, and have one event for each write through each node.
func (l *load) checkFeed(ring *harness.Ring) {
	const keys = 20
	ctx, feed := l.t.Context(), connect(l.t, ring.Nodes[0], 15)
	prefix := fmt.Sprint("fed:", l.restarts.Load(), ":")
	for i := range keys * len(l.clients) {
		_, err := pick([]sender{plainly, inMulti, inScript})(ctx, l.clients[i/keys], []command{{"SET", fmt.Sprint(prefix, i%keys), i}})
		harness.Must(l.t, err)
	}
	harness.Eventually(l.t, harness.Patience, "the events of the feed", func() error {
		entries, err := feed.XRange(ctx, "rondo:feed:0", "-", "+").Result()
		events := make(map[string]int)
		for _, e := range entries {
			events[strings.SplitAfter(fmt.Sprint(e.Values["key"]), "}")[0]]++ // a ledger's keys begin with its hash tag
		}
		for i := range keys {
			n := events[fmt.Sprint(prefix, i)]
			err = cmp.Or(err, harness.Unless(n == len(l.clients), "%s%d has %d events", prefix, i, n))
		}
		for _, ledger := range l.Ledgers {
			err = cmp.Or(err, harness.Unless(events[ledger.Key] > 0, "%s has no event", ledger.Key))
		}
		return err
	})
}

// checkPubSub checks that a subscriber on each node gets a message from each node.
func (l *load) checkPubSub() {
	ctx := l.t.Context()
	for to, c := range l.clients {
		channel := fmt.Sprint("check:", l.restarts.Load(), ":", to)
		subscriber := c.Subscribe(ctx, channel)
		_, err := subscriber.ReceiveTimeout(ctx, time.Minute)
		harness.Must(l.t, err)
		for from, publisher := range l.clients {
			harness.Must(l.t, publisher.Publish(ctx, channel, from).Err())
			got, err := subscriber.ReceiveTimeout(ctx, 10*time.Second)
			if m, ok := got.(*redis.Message); !ok || m.Payload != fmt.Sprint(from) {
				l.t.Errorf("message from node %d to node %d: %v, %v", from+1, to+1, got, err)
			}
		}
		harness.Must(l.t, subscriber.Close())
	}
}

// checkKeyspace checks that SCAN and DBSIZE both find want keys.
func checkKeyspace(ctx context.Context, c *redis.Client, want int) error {
	found, err := scan(ctx, c, plainly, command{"SCAN"})
	if err != nil {
		return fmt.Errorf("SCAN: %w", err)
	}
	size, err := c.DBSize(ctx).Result()
	if err != nil {
		return fmt.Errorf("DBSIZE: %w", err)
	}
	if keys := slices.Compact(slices.Sorted(slices.Values(words(found)))); len(keys) != want || int(size) != want {
		return fmt.Errorf("%w: SCAN finds %d keys and DBSIZE %d, want %d", errWrong, len(keys), size, want)
	}
	return nil
}

func pick[T any](from []T) T { return from[rand.N(len(from))] }
