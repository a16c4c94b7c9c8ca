//go:build blackbox

package collections

import (
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// kind is a type of collection. All keys have one hash tag, and so one partition.
type kind struct {
	write, count string
	element      func(i int) []string // the arguments that write the i-th
	whole        []string             // the command that shows all
	shown        int                  // strings of each element in its reply
	middle       []func(i int) (command []string, reply string)
}

const long = "{t}long"

func name(i int) string { return fmt.Sprintf("element:%012d", i) }

func bulk(s string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(s), s) }

func integer(n int) string { return fmt.Sprintf(":%d\r\n", n) }

func kinds() []kind {
	named, itoa := func(i int) []string { return []string{name(i)} }, strconv.Itoa
	return []kind{
		{"HSET", "HLEN", func(i int) []string { return []string{name(i), name(i)} }, []string{"HGETALL", long}, 2, nil},
		{"SADD", "SCARD", named, []string{"SMEMBERS", long}, 1, nil},
		{"ZADD", "ZCARD", func(i int) []string { return []string{itoa(i), name(i)} }, []string{"ZRANGE", long, "0", "-1"}, 1, []func(int) ([]string, string){
			func(i int) ([]string, string) {
				return []string{"ZRANGE", long, itoa(i), itoa(i)}, "*1\r\n" + bulk(name(i))
			},
			func(i int) ([]string, string) { return []string{"ZRANK", long, name(i)}, integer(i) },
		}},
		{"RPUSH", "LLEN", named, []string{"LRANGE", long, "0", "-1"}, 1, []func(int) ([]string, string){
			func(i int) ([]string, string) { return []string{"LINDEX", long, itoa(i)}, bulk(name(i)) },
		}},
	}
}

// trial is one long collection on a node of its own.
type trial struct {
	*testing.T
	kind
	node *harness.Node
	conn *harness.Conn
	size int
}

func TestLongCollections(t *testing.T) {
	for _, k := range kinds() {
		t.Run(k.write, func(t *testing.T) {
			node := harness.StartRondo(t, harness.Options{})
			c := &trial{t, k, node, harness.Dial(t, node.Clients), harness.Number(t, "ELEMENTS", 1_000_000, 5000)}
			for i := 0; i < c.size; i += 500 {
				c.add(long, i, min(i+500, c.size))
			}
			c.readWhole()
			c.readMiddle()
			c.compareWrites()
			c.timed(integer(c.size), k.count, long)
			t.Logf("DEL: %v", c.timed(integer(1), "DEL", long))
			c.timed(integer(0), k.count, long)
		})
	}
}

// add writes the elements from one on, before another.
func (c *trial) add(key string, from, to int) {
	command := []string{c.write, key}
	for i := from; i < to; i++ {
		command = append(command, c.element(i)...)
	}
	if reply := c.conn.Do(command...); reply[0] != ':' {
		c.Fatalf("%s: %q", c.write, reply)
	}
}

// timed checks the reply to a command, and returns how long it took.
func (c *trial) timed(want string, command ...string) time.Duration {
	c.Helper()
	began := time.Now()
	if got := c.conn.Do(command...); got != want {
		c.Fatalf("%v: %q, want %q", command, got, want)
	}
	return time.Since(began)
}

// compareWrites adds new elements one by one, in turns to the long collection and to some that have ten.
func (c *trial) compareWrites() {
	var ratios []float64
	each := c.size / 100
	for round := range harness.Number(c.T, "ROUNDS", 5, 1) {
		short := func(i int) string { return fmt.Sprintf("{t}short:%d:%d", round, i) }
		for i := range each {
			c.add(short(i), 0, 10)
		}
		before := c.node.CPU()
		for i := range each {
			c.add(short(i), 10, 11)
		}
		between := c.node.CPU()
		for range each {
			c.add(long, c.size, c.size+1)
			c.size++
		}
		ratios = append(ratios, float64(c.node.CPU()-between)/float64(between-before))
	}
	c.Logf("%s: CPU in ratio to that for ten elements %.2fx, the median of %.2f", c.write, quantile(ratios, 0.5), ratios)
}

func (c *trial) readMiddle() {
	for _, ask := range c.middle {
		var took []time.Duration
		for range 1000 {
			command, want := ask(c.size/4 + rand.IntN(c.size/2))
			took = append(took, c.timed(want, command...))
		}
		command, _ := ask(0)
		c.Logf("%s in the middle: p99 %v, the first %v", command[0], quantile(took, 0.99), took[0])
	}
}

// readWhole reads all elements on one connection, and another key of the partition on a second one meanwhile.
func (c *trial) readWhole() {
	c.timed("+OK\r\n", "SET", "{t}other", "v")
	reader, before := harness.Dial(c, c.node.Clients), c.metric(resident)
	blocks := c.metric(blockCache)
	if err := reader.Send(harness.AppendCommand(nil, c.whole...)); err != nil {
		c.Fatal(err)
	}
	var done atomic.Bool
	var reading sync.WaitGroup
	defer reading.Wait()
	reading.Go(func() {
		reply, err := reader.Receive()
		done.Store(true)
		var want strings.Builder
		fmt.Fprintf(&want, "*%d\r\n", c.size*c.shown)
		for i := range c.size * c.shown {
			want.WriteString(bulk(name(i / c.shown)))
		}
		if err != nil || string(reply) != want.String() {
			c.Errorf("%v: %.80q and so on, %d bytes, want %d: %v", c.whole, reply, len(reply), want.Len(), err)
		}
	})
	var took []time.Duration
	most := before
	for len(took) == 0 || !done.Load() {
		if took = append(took, c.timed(bulk("v"), "GET", "{t}other")); len(took)%200 == 0 {
			most = max(most, c.metric(resident))
		}
	}
	c.Logf("%s of all: memory grew by %.1f MB, the block cache by %.1f; p99 of %d GETs meanwhile %v", c.whole[0],
		(max(most, c.metric(resident))-before)/1e6, (c.metric(blockCache)-blocks)/1e6, len(took), quantile(took, 0.99))
}

const resident, blockCache = "rondo_memory_resident_bytes", "rondo_store_block_cache_bytes"

func (c *trial) metric(name string) float64 {
	n, err := c.node.Metric(name, "")
	if err != nil {
		c.Fatal(err)
	}
	return n
}
