//go:build !race

package workload

import (
	"context"
	"flag"
	"fmt"
	"io"
	"math"
	"math/rand/v2"
	"net"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/embedded/rondotest"
)

var rewrite = flag.Bool("rewrite", false, "measure the workloads, and write their budgets anew")

const (
	budgetFile   = "testdata/budgets.txt"
	budgetHeader = `# The most that one unit of each workload may cost, on all nodes together. TestBudgets checks these limits.
# To write them anew, 15% above the present counts: make budgets
# A dash means that the cost is not counted for the workload.
#
# workload   nodes  allocations  store batches  logged bytes  table bytes
`
	budgetClients = 3  // one for each node of the cluster
	unitsOfClient = 10 // in one try
	// maxTries is how often a workload may try to keep its budget. Background work, retries and hedged reads only ever add to a count.
	maxTries = 40
	// Of rewriteTries counts, -rewrite takes the one at rewriteRank in ascending order. The least count might be too rare on a busy machine.
	rewriteTries, rewriteRank = 7, 2
)

// cost is what one unit of a workload costs all nodes together. A cost that is not counted is NaN.
type cost [4]float64

const (
	allocations = iota
	batches
	loggedBytes
	tableBytes
)

var (
	costNames = [...]string{allocations: "allocations", batches: "store batches", loggedBytes: "logged bytes", tableBytes: "bytes from tables"}
	// slack gives a count near zero some room for background work.
	slack = cost{allocations: 0.5, batches: 0.05, loggedBytes: 5, tableBytes: 5}
)

type budgetKey struct {
	workload string
	nodes    int
}

// TestBudgets counts the allocations of the whole process, so it must not run in parallel. The race detector would change the counts.
func TestBudgets(t *testing.T) {
	if testing.Short() {
		t.Skip("background work adds to the counts on a slow machine")
	}
	budgets, table := readBudgets(t), budgetHeader
	judge := func(t *testing.T, s subject) {
		budget, known := budgets[s.budgetKey]
		switch {
		case *rewrite:
			table += fmt.Sprintf("%-12s %5d %s\n", s.workload, s.nodes, s.newBudget(t).columns())
		case known:
			s.check(t, budget)
		default:
			t.Errorf("%s has no budget in %s: run make budgets", s.workload, budgetFile)
		}
	}
	for _, nodes := range []int{3, 1} {
		t.Run(fmt.Sprint("nodes=", nodes), func(t *testing.T) {
			m := newMeter(t, nodes)
			for _, w := range All() {
				m.run(w) // the first units create keys and fill caches
				judge(t, subject{budgetKey{w.Name, nodes}, maxTries, func() cost { return m.try(w) }})
			}
		})
		t.Run(fmt.Sprint("cold,nodes=", nodes), func(t *testing.T) {
			m := newColdMeter(t, nodes)
			judge(t, subject{budgetKey{"cold-get-8k", nodes}, coldTries, m.tryGets})
			judge(t, subject{budgetKey{"cold-set-8k", nodes}, coldTries, m.trySets})
		})
	}
	if *rewrite && !t.Failed() {
		if err := os.WriteFile(budgetFile, []byte(table), 0o644); err != nil {
			t.Fatal(err)
		}
	}
}

func TestWorkloadsRun(t *testing.T) {
	cluster := rondotest.Start(t, 3, map[string]string{"operation-timeout": "1m", "busy-reply-threshold": "1m"})
	clients := NewClients(Options{Addrs: []string{cluster.Addr(0), cluster.Addr(1), cluster.Addr(2)}, Clients: 3, Keys: 50, ValueSize: 100})
	t.Cleanup(func() { must(t, clients.Close()) })
	must(t, clients.Prepare(t.Context()))
	for _, w := range All() {
		for _, c := range clients.all {
			if err := w.unit(t.Context(), c); err != nil {
				t.Fatalf("%s: %v", w.Name, err)
			}
		}
	}
}

func (c cost) columns() string {
	text := fmt.Sprintf("%12.1f %14.2f %13.0f %12.0f", c[allocations], c[batches], c[loggedBytes], c[tableBytes])
	return strings.ReplaceAll(text, "NaN", "  -")
}

func readBudgets(t *testing.T) map[budgetKey]cost {
	text, err := os.ReadFile(budgetFile)
	if err != nil {
		t.Fatal(err)
	}
	budgets := make(map[budgetKey]cost)
	for line := range strings.Lines(string(text)) {
		if strings.HasPrefix(line, "#") {
			continue
		}
		var key budgetKey
		var c cost
		numbers := strings.ReplaceAll(line, " -", " NaN")
		if _, err := fmt.Sscan(numbers, &key.workload, &key.nodes, &c[allocations], &c[batches], &c[loggedBytes], &c[tableBytes]); err != nil {
			t.Fatalf("%s: line %q: %v", budgetFile, line, err)
		}
		budgets[key] = c
	}
	return budgets
}

// subject is a workload on a running cluster.
type subject struct {
	budgetKey
	tries int // at most
	try   func() cost
}

// check fails the test unless each count is within its budget in some try.
func (s subject) check(t *testing.T, budget cost) {
	least := s.try()
	for range s.tries - 1 {
		if least.within(budget) {
			break
		}
		for i, count := range s.try() {
			least[i] = min(least[i], count)
		}
	}
	t.Logf("%s: %.2f of %v", s.workload, least, budget)
	for i, name := range costNames {
		if least[i] > budget[i] {
			t.Errorf("%s on %d node(s) takes %.2f %s for each unit, and its budget is %v. If that is intended, run make budgets and commit %s",
				s.workload, s.nodes, least[i], name, budget[i], "bench/workload/"+budgetFile)
		}
	}
}

func (c cost) within(budget cost) bool {
	for i := range c {
		if c[i] > budget[i] {
			return false
		}
	}
	return true
}

func (s subject) newBudget(t *testing.T) (budget cost) {
	var counts [len(budget)][]float64
	for range rewriteTries {
		for i, count := range s.try() {
			counts[i] = append(counts[i], count)
		}
	}
	t.Logf("%s: %.2f", s.workload, counts)
	for i := range counts {
		slices.Sort(counts[i])
		budget[i] = 1.15*counts[i][rewriteRank] + slack[i]
	}
	return budget
}

// meter counts the work of a cluster in this process. Its clients take turns, so only one request is under way at a time.
type meter struct {
	t       *testing.T
	clients []*client
	nodes   []*redis.Client // for INFO
	tape    *tape
}

func newMeter(t *testing.T, nodes int) *meter {
	// With 64 partitions, Prepare runs the first transaction of each.
	cluster := rondotest.Start(t, nodes, map[string]string{"partition.slots": "256", "operation-timeout": "1m"})
	m := &meter{t: t, nodes: connect(t, cluster), tape: &tape{bytes: make([]byte, 0, 1<<20), sizes: make([]int, 0, 1<<12)}}
	o := Options{Clients: budgetClients, Keys: 500, ValueSize: 100}
	for i := range nodes {
		o.Addrs = append(o.Addrs, cluster.Addr(i))
	}
	clients := NewClients(o)
	for _, c := range clients.all {
		c.AddHook(m.tape)
	}
	t.Cleanup(func() { must(t, clients.Close()) })
	must(t, clients.Prepare(t.Context()))
	m.clients = clients.all
	return m
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// try returns the cost of a unit. The clients run their units again on the recorded replies, which shows their own share of the allocations.
func (m *meter) try(w Workload) cost {
	before := m.stored()
	m.tape.record()
	all := m.run(w)
	c := m.stored()
	m.tape.play()
	c[allocations] = all - m.run(w)
	m.tape.stop()
	for i := range c {
		c[i] = (c[i] - before[i]) / (budgetClients * unitsOfClient)
	}
	return c
}

// run lets each client run its units, and returns the allocations of the process. All clients use the same keys, so the share of forwarded
// requests does not depend on the ring.
func (m *meter) run(w Workload) float64 {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	for _, c := range m.clients {
		c.random = rand.New(rand.NewPCG(1, 1))
		for range unitsOfClient {
			if err := w.unit(context.Background(), c); err != nil {
				m.t.Fatalf("%s: %v", w.Name, err)
			}
		}
	}
	runtime.ReadMemStats(&after)
	return float64(after.Mallocs - before.Mallocs)
}

// stored returns the counters of all stores.
func (m *meter) stored() cost {
	sums := sumInfo(m.t, m.nodes, "store_applies_total", loggedField)
	return cost{batches: sums[0], loggedBytes: sums[1], tableBytes: math.NaN()}
}

const loggedField = "store_wal_written_bytes_total"

// connect returns a client for each node.
func connect(t *testing.T, cluster *rondotest.Cluster) (nodes []*redis.Client) {
	for i := range cluster.ClusterAddrs() {
		node := redis.NewClient(&redis.Options{Addr: cluster.Addr(i), ReadTimeout: time.Minute})
		t.Cleanup(func() { must(t, node.Close()) })
		nodes = append(nodes, node)
	}
	return nodes
}

// sumInfo returns the sum over all nodes for each field of INFO.
func sumInfo(t *testing.T, nodes []*redis.Client, fields ...string) []float64 {
	sums := make([]float64, len(fields))
	for _, node := range nodes {
		info := node.InfoMap(t.Context(), "rondo")
		must(t, info.Err())
		for i, field := range fields {
			count, err := strconv.ParseFloat(info.Item("Rondo", field), 64)
			if err != nil {
				t.Fatalf("INFO has no number for %s: %v", field, err)
			}
			sums[i] += count
		}
	}
	return sums
}

// tape records what some connections read, and then plays it to them in place of their servers. While it does either, only one goroutine
// may use the connections.
type tape struct {
	recording, playing bool

	bytes        []byte
	sizes        []int // of the reads
	offset, next int   // of playing, in bytes and in sizes
}

func (t *tape) record() { t.recording, t.bytes, t.sizes = true, t.bytes[:0], t.sizes[:0] }
func (t *tape) play()   { t.recording, t.playing, t.offset, t.next = false, true, 0, 0 }
func (t *tape) stop()   { t.playing = false }

// DialHook implements redis.Hook.
func (t *tape) DialHook(dial redis.DialHook) redis.DialHook {
	return func(ctx context.Context, network, addr string) (net.Conn, error) {
		conn, err := dial(ctx, network, addr)
		if err != nil {
			return nil, err
		}
		return &tapedConn{conn, t}, nil
	}
}

func (*tape) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (*tape) ProcessPipelineHook(next redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return next
}

type tapedConn struct {
	net.Conn
	tape *tape
}

func (c *tapedConn) Write(p []byte) (int, error) {
	if c.tape.playing {
		return len(p), nil
	}
	return c.Conn.Write(p)
}

func (c *tapedConn) Read(p []byte) (int, error) {
	t := c.tape
	if t.playing {
		if t.next == len(t.sizes) {
			return 0, io.EOF
		}
		n := copy(p, t.bytes[t.offset:][:t.sizes[t.next]])
		t.offset, t.next = t.offset+n, t.next+1
		return n, nil
	}
	n, err := c.Conn.Read(p)
	if t.recording {
		t.bytes, t.sizes = append(t.bytes, p[:n]...), append(t.sizes, n)
	}
	return n, err
}
