//go:build blackbox

package tiers

import (
	"context"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

// tierError is a part of the reply to a command that needs an unreachable tier.
const tierError = "storage tier, which is unreachable"

// stepScript uses pcall, which must not hide an unreachable key from the client.
const stepScript = `return {redis.pcall('INCR', KEYS[1]), redis.pcall('HINCRBY', KEYS[2], 'n', 1), redis.pcall('RPUSH', KEYS[3], ARGV[1]),
	tonumber(redis.pcall('ZINCRBY', KEYS[4], 1, 'n'))}`

// tally is a number that only one client raises. By its id it is a plain counter, or four keys of different types that a transaction raises together.
type tally struct {
	id          int
	least, most int // they differ after a write with an unknown outcome
}

func (y *tally) spansSlots() bool { return y.id%5 > 2 }

func (y *tally) commands() [][]string {
	name := fmt.Sprintf("{tally%d}", y.id)
	if y.spansSlots() {
		name = strings.Trim(name, "{}")
	}
	n, h, l, z, element := name+"n", name+"h", name+"l", name+"z", strings.Repeat("e", 3000) // too long to be packed
	switch y.id % 5 {
	case 0:
		return [][]string{{"INCR", n}}
	case 1, 3:
		return [][]string{{"EVAL", stepScript, "4", n, h, l, z, element}}
	case 2: // below LINEAR, the replicas compare the length of the list only because of LLEN
		return [][]string{{"MULTI"}, {"INCR", n}, {"HINCRBY", h, "n", "1"}, {"RPUSH", l, element}, {"LLEN", l}, {"ZINCRBY", z, "1", "n"}, {"EXEC"}}
	default: // without a WATCH it would run slot by slot
		return [][]string{{"WATCH", name}, {"MULTI"}, {"INCR", n}, {"HINCRBY", h, "n", "1"}, {"RPUSH", l, element}, {"EXEC"}}
	}
}

// raise adds one, checks the result, and returns the reply.
func (y *tally) raise(t testing.TB, c *caller) string {
	reply := c.do(y.commands()...)
	if reply[0] == '-' || reply == "*-1\r\n" {
		if !strings.HasPrefix(reply, "-UNAVAILABLE") {
			y.most++
		}
		return reply
	}
	numbers := slices.DeleteFunc(strings.Fields(strings.ReplaceAll(reply, ":", "")), func(line string) bool { return line[0] == '*' || line[0] == '$' })
	got, _ := strconv.Atoi(strings.Join(slices.Compact(numbers), " "))
	if got <= y.least || got > y.most+1 {
		t.Errorf("tally %d was %d to %d, and is now %q", y.id, y.least, y.most, reply)
		got = y.least
	}
	y.least, y.most = got, y.most+1
	return reply
}

// caller is a client that connects again after a failure.
type caller struct {
	addr string
	conn *harness.Conn
}

// do returns the reply to the last command, or the first error.
func (c *caller) do(commands ...[]string) string {
	var reply []byte
	var err error
	if c.conn == nil {
		c.conn, err = harness.Connect(c.addr)
	}
	for i := 0; i < len(commands) && err == nil && (i == 0 || reply[0] != '-'); i++ {
		c.conn.Timeout = patience
		err = c.conn.Send(harness.AppendCommand(nil, commands[i]...))
		if err == nil {
			reply, err = c.conn.Receive()
		}
	}
	if err != nil {
		c.close()
		return "-DISCONNECTED " + err.Error()
	}
	return string(reply)
}

func (c *caller) close() {
	if c.conn != nil {
		_ = c.conn.Close() // it may be broken
		c.conn = nil
	}
}

// traffic is a paced load with one client for each node. It accepts errors, but no wrong answer.
type traffic struct {
	t       testing.TB
	data    dataset
	tallies []tally
	fresh   atomic.Int64 // names new keys

	mu      sync.Mutex
	replies map[string]int // by kind
}

// start runs the load until stop is called.
func (f *traffic) start(nodes []*harness.Node) (stop func()) {
	ctx, cancel := context.WithCancel(f.t.Context())
	var clients sync.WaitGroup
	f.replies = map[string]int{}
	for i, n := range nodes {
		c, share := &caller{addr: n.Forward}, len(f.tallies)/len(nodes)
		clients.Go(func() { f.run(ctx, c, f.tallies[i*share:][:share]) })
	}
	stop = func() {
		cancel()
		clients.Wait()
	}
	f.t.Cleanup(stop)
	return stop
}

func (f *traffic) run(ctx context.Context, c *caller, own []tally) {
	defer c.close()
	random := rand.New(rand.NewPCG(uint64(own[0].id), 0))
	for tick := time.Tick(200 * time.Millisecond); ctx.Err() == nil; <-tick {
		f.count(own[random.IntN(5)].raise(f.t, c)) // these stay local
		f.count(own[random.IntN(len(own))].raise(f.t, c))
		f.count(f.get(c, []string{"ONE", "QUORUM", "ALL", "LINEAR"}[random.IntN(4)], random.IntN(f.data.keys)))
		f.count(f.writeNew(c))
	}
}

func (f *traffic) get(c *caller, level string, i int) string {
	reply := c.do([]string{"AT", level, "GET", f.data.key(i)})
	if reply[0] != '-' && reply != f.data.reply(i) {
		f.t.Errorf("GET %s at %s = %.80q", f.data.key(i), level, reply)
	}
	return reply
}

// writeNew writes a new key, reads it back, and lets it expire.
func (f *traffic) writeNew(c *caller) string {
	key := fmt.Sprint("new", f.fresh.Add(1))
	reply := c.do([]string{"SET", key, "v"}, []string{"GETEX", key, "EX", "2"})
	if reply[0] != '-' && reply != "$1\r\nv\r\n" {
		f.t.Errorf("GETEX %s = %q", key, reply)
	}
	return reply
}

func (f *traffic) count(reply string) {
	kind, _, _ := strings.Cut(reply, " ")
	switch {
	case reply[0] != '-':
		kind = "right"
	case strings.Contains(reply, tierError):
		kind = "tier unreachable"
	case !slices.Contains([]string{"-UNAVAILABLE", "-TIMEOUT", "-OVERLOADED", "-DISCONNECTED", "-LOADING"}, kind):
		f.t.Errorf("unexpected error: %s", reply)
	}
	f.mu.Lock()
	defer f.mu.Unlock()
	f.replies[kind]++
}

// report logs the replies since the last report.
func (f *traffic) report(phase string) {
	f.t.Helper()
	f.mu.Lock()
	defer f.mu.Unlock()
	f.t.Logf("%s: %v", phase, f.replies)
	clear(f.replies)
}
