package whole_test

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/whole"
)

// An event has no value, so a key's order shows in the names of its events. Each write has one of three names, and returns its number
// among the writes of its key.
const (
	orderKeys   = 9
	orderPrefix = "fed:"
)

// numberedWrites are the writes of some lists, by key and by the length that each write has returned.
type numberedWrites struct {
	mu     sync.Mutex
	events map[string]map[int]string
}

func (w *numberedWrites) write(c *whole.Client) ledger.Outcome {
	key := fmt.Sprint(orderPrefix, c.Rand.IntN(orderKeys))
	commands := [][]any{{"rpush", key, "x"}, {"lpush", key, "x"}, {"linsert", key, "BEFORE", "x", "x"}}
	command := commands[c.Rand.IntN(len(commands))]
	reply, outcome := c.Do(whole.Text(command[0]), command[1:]...)
	if length := whole.Number(reply); length > 0 {
		w.mu.Lock()
		defer w.mu.Unlock()
		if w.events[key] == nil {
			w.events[key] = map[int]string{}
		}
		w.events[key][length] = whole.Text(command[0])
	}
	return outcome
}

// witness has the names of the events that one subscriber or consumer has got, by key.
type witness struct {
	name string

	mu     sync.Mutex
	events map[string][]string
}

func (w *witness) add(key, event string) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.events[key] = append(w.events[key], event)
}

func (w *witness) of(key string) []string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.events[key])
}

// subscribe returns a witness of the keyspace events at a node.
func subscribe(c *whole.Cluster, m *whole.Machine) *witness {
	w := &witness{name: fmt.Sprint("the subscriber at ", m), events: map[string][]string{}}
	client := c.NewClient(w.name, m)
	client.ReplyLimit = 0
	client.Must("PSUBSCRIBE", "__keyspace@0__:*")
	conn, _ := client.Conn() // it is connected
	c.Go(func() {
		defer client.Close()
		for {
			push, err := redis.Strings(conn.Receive())
			if err != nil {
				return
			}
			w.add(strings.TrimPrefix(push[2], "__keyspace@0__:"), push[3])
		}
	})
	return w
}

// consume returns a witness of the whole change feed, as a node shows it now.
func consume(c *whole.Cluster, m *whole.Machine) *witness {
	w := &witness{name: fmt.Sprint("the feed at ", m), events: map[string][]string{}}
	client := c.NewClient(w.name, m)
	defer client.Close()
	client.Must("SELECT", whole.FeedSettings()["feed.db"])
	stamps, unsorted := map[string]string{}, 0
	for _, entry := range client.Must("XRANGE", "rondo:feed:0", "-", "+").([]any) {
		fields, _ := redis.StringMap(entry.([]any)[1], nil) // without fields, an event is missing
		w.add(fields["key"], fields["event"])
		if fields["stamp"] <= stamps[fields["key"]] {
			unsorted++
		}
		stamps[fields["key"]] = fields["stamp"]
	}
	if unsorted > 0 {
		c.Failf("%s: %d entries have no later stamp than the key's previous entry", w.name, unsorted)
	}
	return w
}

// judge compares the events of a witness with the writes.
func (w *numberedWrites) judge(c *whole.Cluster, seen *witness) {
	writes, misplaced, surplus := 0, 0, 0
	for key, want := range w.events {
		got := seen.of(key)
		writes += len(want)
		surplus += max(len(got)-len(want), len(want)-len(got))
		for i, event := range got {
			if event != want[i+1] {
				misplaced++
			}
		}
	}
	if misplaced+surplus > 0 {
		c.Failf("%s: of %d events, %d are misplaced, and %d are lost or doubled", seen.name, writes, misplaced, surplus)
	}
}

func orderOptions(nodes int) whole.Options {
	settings := whole.FeedSettings()
	settings["notify-keyspace-events"] = "KA"
	return whole.Options{Nodes: nodes, Settings: settings}
}

// pauseInTurn pauses each node for each of some lengths. The gaps let a primary return, or let the next pause meet its return.
func pauseInTurn(c *whole.Cluster) {
	for _, length := range []time.Duration{30, 60, 150, 400} {
		for _, m := range c.Nodes() {
			time.Sleep(time.Duration(20+c.Rand.IntN(600)) * time.Millisecond)
			thaw := m.Freeze()
			time.Sleep(length * time.Millisecond)
			thaw()
		}
	}
}

// writeDuringPauses runs writers at all nodes while these pause in turn. It returns when all events are delivered.
func writeDuringPauses(c *whole.Cluster, write func(*whole.Client) ledger.Outcome) {
	load := c.StartLoad(nil, func(l *whole.Load) {
		for i := range 24 {
			l.Repeat(fmt.Sprint("writer", i), 8*time.Millisecond, write)
		}
	})
	pauseInTurn(c)
	load.Finish()
	if figures := load.TakeFigures(); figures.Failed() > 0 {
		c.Fatalf("the writes have failed: %s", figures)
	}
	time.Sleep(10 * time.Second) // an orphan would have been delivered
}

// TestPausesKeepTheOrderOfEvents checks that each subscriber and the feed get each write of a key once, and in the order of the writes.
func TestPausesKeepTheOrderOfEvents(t *testing.T) {
	skipIfShort(t)
	for seed, nodes := range []int{3, 3, 5} {
		t.Run(fmt.Sprint("seed=", seed), func(t *testing.T) {
			options := orderOptions(nodes)
			options.Seed = uint64(seed)
			whole.Run(t, options, pausesKeepTheOrder)
		})
	}
}

func pausesKeepTheOrder(c *whole.Cluster) {
	var witnesses []*witness
	for _, m := range c.Nodes() {
		witnesses = append(witnesses, subscribe(c, m))
	}
	writes := &numberedWrites{events: map[string]map[int]string{}}
	writeDuringPauses(c, writes.write)
	for _, m := range c.Nodes() {
		witnesses = append(witnesses, consume(c, m))
	}
	for _, w := range witnesses {
		writes.judge(c, w)
	}
}

// TestEventsOfAHealthyClusterDoNotWait checks that only a change of the primary delays events, and only for a while.
func TestEventsOfAHealthyClusterDoNotWait(t *testing.T) {
	whole.Run(t, orderOptions(3), func(c *whole.Cluster) {
		subscriber := subscribe(c, c.Node(0))
		expectPromptEvents := func(prefix string) {
			for i := range 60 {
				key, other := fmt.Sprint(prefix, i), fmt.Sprint(prefix, "other", i)
				client := c.NewClient("writer", c.Node(i%3))
				client.Must("SET", key, 1)
				client.Multi([]any{"INCR", key}, []any{"INCR", other})
				client.Must("AT", "ONE", "INCR", key)
				client.Must("DEL", key)
				client.Close()
				time.Sleep(5 * time.Millisecond)
				if got := subscriber.of(key); len(got) != 4 {
					c.Fatalf("the events of %s are %v", key, got)
				}
			}
		}
		expectPromptEvents("first")
		time.AfterFunc(200*time.Millisecond, c.Node(1).Freeze())
		for i := range 30 {
			c.NewClient("writer", c.Node(0)).Must("INCR", fmt.Sprint("paused", i))
		}
		time.Sleep(3 * time.Second)
		expectPromptEvents("returned")
		c.Node(2).Kill()
		client := c.NewClient("writer", c.Node(0))
		for i := range 400 {
			client.Must("INCR", fmt.Sprint("down", i%20))
			time.Sleep(10 * time.Millisecond)
		}
		for i := range 20 {
			if got := subscriber.of(fmt.Sprint("down", i)); len(got) != 20 {
				c.Fatalf("beside a dead node, %d of 20 events have arrived", len(got))
			}
		}
	})
}

// TestPausesKeepTheOrderOfOverwritesAndExpiry checks the writes whose replies show no order. The stamps in the feed give the order instead.
func TestPausesKeepTheOrderOfOverwritesAndExpiry(t *testing.T) {
	skipIfShort(t)
	whole.Run(t, orderOptions(3), func(c *whole.Cluster) {
		var subscribers []*witness
		for _, m := range c.Nodes() {
			subscribers = append(subscribers, subscribe(c, m))
		}
		const keys = 40
		var sets [keys]atomic.Int64
		overwrite := func(client *whole.Client) ledger.Outcome {
			n := client.Rand.IntN(keys)
			key := fmt.Sprint(orderPrefix, n)
			commands := [][]any{{"SET", key, 1}, {"SET", key, 1, "PX", 5}, {"DEL", key}, {"APPEND", key, 1}}
			command := commands[client.Rand.IntN(len(commands))]
			_, outcome := client.Do(whole.Text(command[0]), command[1:]...)
			if command[0] == "SET" {
				sets[n].Add(1)
			}
			return outcome
		}
		writeDuringPauses(c, overwrite)
		feed := consume(c, c.Node(0))
		for n := range keys {
			key := fmt.Sprint(orderPrefix, n)
			want := feed.of(key)
			if got := slices.DeleteFunc(feed.of(key), func(event string) bool { return event != "set" }); len(got) != int(sets[n].Load()) {
				c.Failf("the feed has %d events for %d SETs of %s", len(got), sets[n].Load(), key)
			}
			for _, w := range subscribers {
				if got := w.of(key); !slices.Equal(got, want) {
					c.Failf("%s differs from the feed for %s, with %d and %d events", w.name, key, len(got), len(want))
				}
			}
		}
	})
}
