//go:build blackbox

package chaos

import (
	"context"
	"fmt"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	// oncePatience is far above the time of any recovery.
	oncePatience = 30 * time.Second
	// onceProgress is how many replies each client gets between two steps of a test.
	onceProgress = 20
)

// TestOnceThroughKills kills the other two nodes in turn, under the clients of one node.
func TestOnceThroughKills(t *testing.T) {
	const perCluster = 4 // a node's third death would hold it down, and its next kill would hit no write
	for left := harness.Number(t, "KILLS", 30, 2); left > 0; left -= perCluster {
		t.Run("cluster", func(t *testing.T) { onceThroughKills(t, min(left, perCluster)) })
	}
}

func onceThroughKills(t *testing.T, kills int) {
	s := newLightScene(t, 3)
	s.whole()
	load := startOnceLoad(s.cluster, s.nodes[:1], 1)
	for i := range kills {
		victim := s.nodes[1+i%2]
		load.awaitProgress()
		s.kill(victim)
		load.awaitProgress()
		s.start(victim)
		s.await(victim, "PING", readyWithin)
		awaitPrimary(s.cluster, victim)
		s.whole()
	}
	load.finish()
}

// awaitPrimary waits until a node serves slots.
func awaitPrimary(c *cluster, n *node) {
	c.eventually("slots for the node", func() error {
		if len(keysOf(c, n, 1)) == 0 {
			return fmt.Errorf("node %d serves no slot", n.number)
		}
		return nil
	})
}

// keysOf returns up to count hash tags whose primary is n.
func keysOf(c *cluster, n *node, count int) (tags []string) {
	primary := c.primaries()
	for i := 0; i < 200 && len(tags) < count; i++ {
		if tag := fmt.Sprintf("{once%d}", i); primary(tag) == n {
			tags = append(tags, tag)
		}
	}
	return tags
}

// TestOnceOverCutLink has clients at both ends of a cut link write the same keys. Their nodes must not keep taking ballots from each other.
func TestOnceOverCutLink(t *testing.T) {
	needSplit(t)
	s := newLightScene(t, 3)
	s.whole()
	ballots := func() (sum float64) {
		for _, n := range s.nodes {
			sum += s.metric(n, "rondo_core_ballots_total", "")
		}
		return sum
	}
	load := startOnceLoad(s.cluster, s.nodes[:2], 3)
	load.awaitProgress()
	s.links(s.nodes[:1], s.nodes[1:2], true, s.net.cut)
	load.awaitProgress()
	before := ballots()
	for range harness.Number(t, "CUT_ROUNDS", 100, 5) {
		load.awaitProgress()
	}
	if taken := ballots() - before; taken > float64(4*len(load.subjects)) {
		t.Errorf("%v ballots were taken in %d partitions", taken, len(load.subjects))
	}
	s.links(s.nodes[:1], s.nodes[1:2], true, s.net.mend)
	s.whole()
	load.awaitProgress()
	load.finish()
}

// onceLoad runs INCR, LPUSH and BRPOP at QUORUM. Any error fails the test.
type onceLoad struct {
	c        *cluster
	stop     func()
	running  sync.WaitGroup
	subjects []*onceSubject
	replies  []*atomic.Int64 // by client
}

// onceSubject is a counter and a list in one slot. The elements are the numbers from 1 on.
type onceSubject struct {
	counter, list   string
	counted, pushed atomic.Int64

	mu             sync.Mutex
	counts, popped map[string]int // how often each number was a reply
}

// startOnceLoad starts clients at some nodes, for so many subjects of each primary.
func startOnceLoad(c *cluster, at []*node, subjects int) *onceLoad {
	ctx, stop := context.WithCancel(c.t.Context())
	l := &onceLoad{c: c, stop: stop}
	c.t.Cleanup(l.running.Wait)
	for _, primary := range c.nodes {
		awaitPrimary(c, primary)
		for _, tag := range keysOf(c, primary, subjects) {
			l.subjects = append(l.subjects, &onceSubject{counter: tag + "counter", list: tag + "list", counts: map[string]int{}, popped: map[string]int{}})
		}
	}
	for _, s := range l.subjects {
		for _, n := range at {
			l.loop(ctx, n, func(k *client) {
				s.counted.Add(1)
				s.note(s.counts, l.do(k, "INCR", s.counter))
			})
			l.loop(ctx, n, func(k *client) { l.do(k, "LPUSH", s.list, strconv.FormatInt(s.pushed.Add(1), 10)) })
			l.loop(ctx, n, func(k *client) { s.note(s.popped, l.do(k, "BRPOP", s.list, "0.1")) })
		}
	}
	return l
}

func (l *onceLoad) loop(ctx context.Context, n *node, command func(*client)) {
	replies := new(atomic.Int64)
	l.replies = append(l.replies, replies)
	l.running.Go(func() {
		k := newClient(n)
		defer func() { _ = k.Close() }() // no reply is due
		for ctx.Err() == nil {
			command(k)
			replies.Add(1)
		}
	})
}

// do returns the last word of a reply; "" for nil.
func (l *onceLoad) do(k *client, args ...string) string {
	reply, end := k.do(oncePatience, args...)
	if end != OK {
		l.c.t.Errorf("node %d: %v: %s %q", k.node.number, args, end, reply)
		l.stop()
		return ""
	}
	words := strings.Fields(string(reply))
	if last := words[len(words)-1]; !strings.HasSuffix(last, "-1") {
		return strings.TrimPrefix(last, ":")
	}
	return ""
}

func (s *onceSubject) note(seen map[string]int, reply string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if reply != "" {
		seen[reply]++
	}
}

func (l *onceLoad) awaitProgress() {
	targets := make([]int64, len(l.replies))
	for i, replies := range l.replies {
		targets[i] = replies.Load() + onceProgress
	}
	l.c.within(2*oncePatience, "replies for every client", func() error {
		if l.c.t.Failed() {
			l.c.t.FailNow()
		}
		for i, replies := range l.replies {
			if replies.Load() < targets[i] {
				return fmt.Errorf("client %d lacks replies", i)
			}
		}
		return nil
	})
}

// finish stops the clients, and empties the lists. Each number must have been a reply exactly once.
func (l *onceLoad) finish() {
	l.stop()
	l.running.Wait()
	k := newClient(l.c.nodes[0])
	defer func() { _ = k.Close() }() // no reply is due
	for _, s := range l.subjects {
		for element := l.do(k, "RPOP", s.list); element != ""; element = l.do(k, "RPOP", s.list) {
			s.note(s.popped, element)
		}
		s.note(s.counts, l.do(k, "INCR", s.counter)) // shows whether the last increment was doubled
		checkEachOnce(l.c.t, s.counter, s.counts, s.counted.Load()+1)
		checkEachOnce(l.c.t, s.list, s.popped, s.pushed.Load())
	}
}

func checkEachOnce(t *testing.T, key string, seen map[string]int, last int64) {
	t.Logf("%s: %d writes", key, last)
	for i := int64(1); i <= last; i++ {
		if times := seen[strconv.FormatInt(i, 10)]; times != 1 {
			t.Errorf("%s: %d was a reply %d times", key, i, times)
		}
	}
}
