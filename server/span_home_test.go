package server

import (
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

const (
	hotClients, hotRounds = 8, 6 // for each node

	addHotJob = `local id = redis.call('incr', KEYS[1]) redis.call('hset', 'job:' .. id, 'id', id) redis.call('rpush', KEYS[2], id)
		redis.call('publish', 'added', id) return id`
)

// addHotJobs lets clients of some nodes add jobs to one queue, and checks that each was added once. Each client calls after with each of its
// jobs. The key b has the lowest slot of the queue.
func addHotJobs(t *testing.T, nodes []*rig, level string, after func(c *client, id string)) (jobs int) {
	jobs = len(nodes) * hotClients * hotRounds
	seen := make([]atomic.Bool, jobs+1)
	var clients sync.WaitGroup
	for i := range len(nodes) * hotClients {
		c := nodes[i%len(nodes)].dialForward()
		clients.Go(func() {
			for range hotRounds {
				id := c.do("AT", level, "EVAL", addHotJob, "2", "a", "b")
				if id.Kind != resp.KindInt || id.Int > int64(jobs) || seen[id.Int].Swap(true) {
					t.Errorf("a new job: %s", show(id))
					return
				}
				after(c, fmt.Sprint(id.Int))
			}
		})
	}
	clients.Wait()
	nodes[0].dialForward().want(fmt.Sprintf(`["%d" :%d]`, jobs, jobs), "EVAL", "return {redis.call('get', 'a'), redis.call('llen', 'b')}", "0")
	return jobs
}

// wantDistinct reads n messages, which must all differ.
func (c *client) wantDistinct(n int) {
	c.t.Helper()
	seen := map[string]bool{}
	for i := range n {
		message, err := c.read()
		if err != nil || seen[show(message)] {
			c.t.Fatalf("message %d of %d is missing or repeated: %s, %v", i+1, n, show(message), err)
		}
		seen[show(message)] = true
	}
}

// notifyOf sets notify-keyspace-events on all nodes.
func (w *town) notifyOf(letters string) {
	for _, r := range w.servers {
		r.configure(func(s *Settings) { s.KeyEvents = letters })
	}
}

func TestHotQueueRunsInBatches(t *testing.T) {
	t.Parallel()
	for _, test := range []struct {
		level    string
		replicas int
	}{{"QUORUM", 3}, {"ALL", 3}, {"QUORUM", 2}, {"ONE", 1}} {
		runVirtual(t, fmt.Sprintf("%+v", test), func(t *testing.T) {
			w := newBusyTown(t, 3, test.replicas)
			listener := w.servers[1].dialForward()
			listener.do("SUBSCRIBE", "added")
			read := "ONE"
			if test.level == "QUORUM" && test.replicas == 3 {
				read = "QUORUM"
			}
			jobs := addHotJobs(t, w.servers, test.level, func(c *client, id string) {
				c.want(strconv.Quote(id), "AT", read, "HGET", "job:"+id, "id")
			})
			runs := 0
			for _, n := range w.nodes {
				runs += int(n.Stats().Spans)
			}
			if runs > 2*jobs/3 {
				t.Errorf("%d jobs have taken %d transactions", jobs, runs)
			}
			listener.wantDistinct(jobs)
		})
	}
}

// Scripts that meet on hot keys share transactions, however they name and use these keys. No script fails or runs twice.
func TestContendersShareTransactions(t *testing.T) {
	t.Parallel()
	for name, c := range map[string]struct{ command, script, check string }{
		"an undeclared key":  {"EVAL", "redis.call('incr', 'a') return redis.call('incr', KEYS[1])", "return redis.call('get', 'a') + 0"},
		"undeclared keys":    {"EVAL", "local n = redis.call('incr', KEYS[1]) redis.call('incr', 'a') redis.call('incr', 'b') return n", "return redis.call('get', 'b') + 0"},
		"a key that is read": {"EVAL", "redis.call('get', 'a') return redis.call('incr', KEYS[1])", ""},
		"read-only scripts":  {"EVAL_RO", "redis.call('get', KEYS[1]) redis.call('get', 'a') redis.call('get', 'b') return ARGV[1] + 0", ""},
	} {
		runVirtual(t, name, func(t *testing.T) {
			w := newBusyTown(t, 3, 3)
			const all = 3 * hotClients * hotRounds
			var clients sync.WaitGroup
			for i := range 3 * hotClients {
				client := w.servers[i%3].dialForward()
				clients.Go(func() {
					for round := 1; round <= hotRounds; round++ {
						client.want(fmt.Sprint(":", round), c.command, c.script, "1", fmt.Sprint("own:", i), fmt.Sprint(round))
					}
				})
			}
			clients.Wait()
			runs := 0
			for _, n := range w.nodes {
				runs += int(n.Stats().Spans)
			}
			if runs > 2*all/3 {
				t.Errorf("%d scripts have taken %d transactions", all, runs)
			}
			if c.check != "" {
				w.servers[0].dialForward().want(fmt.Sprint(":", all), "EVAL", c.check, "0")
			}
		})
	}
}

// Other transactions on the keys of a hot queue keep their own replies and errors.
func TestHotQueueBesideOtherTransactions(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w := newBusyTown(t, 3, 3, func(o *Options) { o.Settings.Transactions = TransactionLimits{Keys: 40} })
		var turn atomic.Int64
		addHotJobs(t, w.servers[:2], "QUORUM", func(c *client, id string) {
			switch turn.Add(1) % 16 {
			case 0:
				c.wantPrefix("-ERR the transaction touches more than 40", "EVAL", "for i = 1, 50 do redis.call('get', ARGV[1] .. i) end", "2", "a", "b", id+":")
			case 1, 2:
				c.want(":0", "EVAL_RO", "return redis.call('get', KEYS[1]) - redis.call('llen', KEYS[2])", "2", "a", "b")
			case 3:
				c.wantPrefix("-WRONGTYPE", "RPOPLPUSH", "b", "a")
			case 4:
				c.want(":3", "WAIT", "3", "0")
			case 5:
				c.want("OK", "WATCH", "job:"+id)
				c.want(":1", "DEL", "job:"+id)
				if got := show(c.exec("DEL a", "DEL b")); got != "nilarray" {
					t.Errorf("after a change of a watched key: %s", got)
				}
			}
		})
	})
}

// The leader of the home dies while it proposes a decision with receipts. No job, message or event is lost.
func TestHotQueueOutlivesItsHome(t *testing.T) {
	t.Parallel()
	for _, arrives := range []bool{false, true} {
		runVirtual(t, fmt.Sprint("the decision arrives: ", arrives), func(t *testing.T) {
			w := newBusyTown(t, 3, 3)
			owners, _ := w.replicasOf("b")
			leader := object.NodeID(owners[0] + 1)
			var dead atomic.Bool
			var dying sync.WaitGroup
			lose := func(from, to object.NodeID, m peerwire.Message) bool {
				accept, ok := m.(*peerwire.Accept)
				decides := ok && slices.ContainsFunc(accept.Entries, func(e *peerwire.Entry) bool { return e.Span != nil && len(e.Receipts) > 1 })
				if decides && from == leader && !dead.Swap(true) {
					dying.Go(func() { w.kill(owners[0], 2) })
					return !arrives
				}
				return dead.Load() && (from == leader || to == leader)
			}
			w.lose.Store(&lose)
			w.notifyOf("Eh")
			listener := w.servers[owners[1]].dialForward()
			listener.do("SUBSCRIBE", "added")
			listener.do("SUBSCRIBE", "__keyevent@0__:hset")
			jobs := addHotJobs(t, []*rig{w.servers[owners[1]], w.servers[owners[2]]}, "QUORUM", func(*client, string) {})
			listener.wantDistinct(2 * jobs)
			dying.Wait()
			if !dead.Load() {
				t.Error("the home has decided no batch")
			}
		})
	}
}
