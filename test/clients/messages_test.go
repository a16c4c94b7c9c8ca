//go:build blackbox

package clients

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const (
	channel     = "news"
	listenFor   = 20 * time.Second
	eachPublish = 200
)

// listener is a client that has subscribed. It checks that the messages of each publisher come in order and at most once.
type listener struct {
	name string
	mu   sync.Mutex
	last map[string]int // of each publisher
	got  map[string]int
	bad  []string
}

func newListener(name string) *listener {
	return &listener{name: name, last: map[string]int{}, got: map[string]int{}}
}

func (l *listener) take(text string) {
	from, number, _ := strings.Cut(text, " ")
	n, err := strconv.Atoi(number)
	l.mu.Lock()
	defer l.mu.Unlock()
	if err != nil || n <= l.last[from] {
		l.bad = append(l.bad, fmt.Sprintf("%q after %d", text, l.last[from]))
	}
	l.last[from] = n
	l.got[from]++
}

// await waits until the message of a publisher has come.
func (l *listener) await(t *testing.T, from string, number int) {
	t.Helper()
	tick := time.NewTicker(time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); ; <-tick.C {
		l.mu.Lock()
		last := l.last[from]
		l.mu.Unlock()
		if last >= number {
			return
		}
		if time.Since(began) > listenFor {
			t.Fatalf("%s: the last message of %s is %d, want %d", l.name, from, last, number)
		}
	}
}

func (l *listener) count(from string) int {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.got[from]
}

// goListener subscribes with go-redis, which subscribes again when its connection ends.
func goListener(t *testing.T, name string, c redis.UniversalClient) *listener {
	t.Helper()
	l := newListener(name)
	s := c.Subscribe(context.Background(), channel)
	if _, err := s.Receive(context.Background()); err != nil {
		t.Fatalf("%s: %v", name, err)
	}
	var reading sync.WaitGroup
	reading.Go(func() {
		for m := range s.Channel() {
			l.take(m.Payload)
		}
	})
	t.Cleanup(func() {
		_, _ = s.Close(), c.Close() // the node may have gone
		reading.Wait()
	})
	return l
}

func pythonListener(t *testing.T, addr string) *listener {
	t.Helper()
	l := newListener("redis-py")
	host, port := harness.HostPort(t, addr)
	cmd := exec.Command(testenv.Python(t), "testdata/messages.py", host, strconv.Itoa(port), channel)
	out, err := cmd.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	lines := bufio.NewScanner(out)
	lines.Scan() // it has subscribed
	var reading sync.WaitGroup
	reading.Go(func() {
		for lines.Scan() {
			var text string
			if err := json.Unmarshal(lines.Bytes(), &text); err != nil {
				text = lines.Text()
			}
			l.take(text)
		}
	})
	t.Cleanup(func() {
		_ = cmd.Process.Kill() // it may have ended
		reading.Wait()
		_ = cmd.Wait() // it was killed
	})
	return l
}

// TestMessages publishes at every node of a ring while one is killed and comes back.
func TestMessages(t *testing.T) {
	ring := harness.StartRing(t, 3, harness.Options{})
	ctx := context.Background()
	var listeners []*listener
	var publishers []*redis.Client
	for i, n := range ring.Nodes {
		listeners = append(listeners, goListener(t, fmt.Sprintf("go-redis at node %d", i+1), redis.NewClient(&redis.Options{Addr: n.Forward})))
		p := redis.NewClient(&redis.Options{Addr: n.Forward})
		t.Cleanup(func() { _ = p.Close() }) // nothing is under way
		publishers = append(publishers, p)
	}
	if os.Getenv("REDIS_PYTHON") != "" {
		listeners = append(listeners, pythonListener(t, ring.Nodes[0].Forward))
	} else {
		testenv.SkipPart(t, "redis-py", "needs redis-py")
	}
	clustered := goListener(t, "go-redis ClusterClient", redis.NewClusterClient(&redis.ClusterOptions{Addrs: []string{ring.Nodes[0].Clients}}))

	numbers := make([]int, len(publishers))
	publish := func(i, times int) (clients int64) {
		t.Helper()
		for range times {
			numbers[i]++
			n, err := publishers[i].Publish(ctx, channel, fmt.Sprintf("p%d %d", i, numbers[i])).Result()
			if err != nil {
				t.Fatalf("PUBLISH at node %d: %v", i+1, err)
			}
			clients = n
		}
		return clients
	}
	check := func(when string, who []*listener, from ...int) {
		t.Helper()
		for _, l := range who {
			for _, i := range from {
				p := fmt.Sprintf("p%d", i)
				l.await(t, p, numbers[i])
				if got := l.count(p); got != numbers[i] {
					t.Errorf("%s %s got %d messages of node %d, want %d", when, l.name, got, i+1, numbers[i])
				}
			}
		}
	}

	// Nobody has to wait after the subscription: all nodes know of it.
	all := append(listeners, clustered)
	var publishing sync.WaitGroup
	for i := range publishers {
		publishing.Go(func() {
			if n := publish(i, eachPublish); n != int64(len(all)) {
				t.Errorf("PUBLISH at node %d reached %d clients, want %d", i+1, n, len(all))
			}
		})
	}
	publishing.Wait()
	check("on a whole ring", all, 0, 1, 2)

	// Without node 3 the others lose nothing.
	ring.Nodes[2].Kill()
	publish(0, eachPublish)
	publish(1, eachPublish)
	rest := append(append([]*listener{}, listeners[:2]...), listeners[3:]...)
	check("without a node", rest, 0, 1)

	// The node comes back: its clients get messages again, and what is published there reaches all.
	ring.Nodes[2].Start()
	ring.AwaitWhole(t, ring.Nodes[2])
	late := goListener(t, "a new client of node 3", redis.NewClient(&redis.Options{Addr: ring.Nodes[2].Forward}))
	publish(0, 1)
	late.await(t, "p0", numbers[0])
	for began := time.Now(); publish(2, 1) < int64(len(rest)+1); {
		if time.Since(began) > listenFor {
			t.Fatal("node 3 does not know the subscribers of the others")
		}
	}
	for _, l := range append(rest, late) {
		l.await(t, "p2", numbers[2])
	}
	for _, l := range append(all, late) {
		l.mu.Lock()
		if len(l.bad) > 0 {
			t.Errorf("%s: %d messages twice or out of order: %q", l.name, len(l.bad), l.bad[:min(5, len(l.bad))])
		}
		l.mu.Unlock()
	}
}
