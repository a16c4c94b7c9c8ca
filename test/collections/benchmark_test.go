//go:build blackbox

package collections

import (
	"bufio"
	"bytes"
	"fmt"
	"math/rand/v2"
	"os/exec"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// defaultTests are those of redis-benchmark 7.0, in its order.
const defaultTests = "PING_INLINE PING_MBULK SET GET INCR LPUSH RPUSH LPOP RPOP SADD HSET SPOP ZADD ZPOPMIN LRANGE_100 LRANGE_300 LRANGE_500 LRANGE_600 MSET"

// redisBenchmark returns the command that sends so many requests of each test to a server.
func redisBenchmark(t *testing.T, addr string, requests, depth int, more ...string) *exec.Cmd {
	host, port := harness.HostPort(t, addr)
	args := []string{"-q", "-h", host, "-p", strconv.Itoa(port), "-n", strconv.Itoa(requests), "-P", strconv.Itoa(depth)}
	return exec.CommandContext(t.Context(), harness.Tool(t, "redis-benchmark"), append(args, more...)...)
}

// finishedTests runs redis-benchmark, which stops at the first error reply, and returns the tests that it has a result for.
func finishedTests(t *testing.T, cmd *exec.Cmd) (names []string) {
	t.Helper()
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Fatalf("%v: %v\n%s", cmd.Args, err, out[max(len(out)-500, 0):])
	}
	for lines := bufio.NewScanner(bytes.NewReader(bytes.ReplaceAll(out, []byte("\r"), []byte("\n")))); lines.Scan(); {
		if line := lines.Text(); strings.Contains(line, "requests per second") && !strings.Contains(line, "needed to") {
			names = append(names, strings.TrimSuffix(strings.Fields(line)[0], ":"))
		}
	}
	return names
}

func TestDefaultListRunsToItsEnd(t *testing.T) {
	requests := harness.Number(t, "REQUESTS", 30000, 160)
	alone, member := harness.StartRondo(t, harness.Options{}), harness.StartRing(t, 3, harness.Options{}).Nodes[0]
	for _, c := range []struct {
		name, addr string
		flags      []string
	}{
		{"node/cluster port", alone.Clients, nil},
		{"node/forwarding port", alone.Forward, nil},
		{"ring/cluster port", member.Clients, []string{"--cluster"}},
		{"ring/forwarding port", member.Forward, nil},
	} {
		for _, depth := range []int{1, 16} {
			t.Run(fmt.Sprintf("%s/P=%d", c.name, depth), func(t *testing.T) {
				ran := finishedTests(t, redisBenchmark(t, c.addr, requests, depth, c.flags...))
				if got := strings.Join(ran, " "); !strings.HasPrefix(got, defaultTests) { // later versions have more
					t.Errorf("tests that ended: %s\nwant: %s", got, defaultTests)
				}
			})
		}
	}
}

// server is one side of the comparison.
type server struct {
	addr string
	cpu  func() time.Duration
}

// TestCPUBesideRedis has the servers on one core and the client on another, as `rondo-bench compare` does.
func TestCPUBesideRedis(t *testing.T) {
	if testing.Short() || runtime.NumCPU() < 2 {
		t.Skip("a measurement on two cores: make redis-benchmark")
	}
	taskset := harness.Tool(t, "taskset")
	redis := harness.StartRedis(t, "--appendonly", "yes", "--appendfsync", "everysec")
	if out, err := exec.Command(taskset, "-apc", "0", strconv.Itoa(redis.PID())).CombinedOutput(); err != nil {
		t.Fatalf("taskset: %v: %s", err, out)
	}
	node := harness.StartRondo(t, harness.Options{Wrapper: []string{taskset, "-c", "0"}})
	servers := []server{{redis.Addr, redis.CPU}, {node.Clients, node.CPU}, {node.Forward, node.CPU}}
	t.Logf("%-17s %9s %20s %20s", "CPU us, medians", "Redis", "cluster port", "forwarding port")
	for _, depth := range []int{1, 16} {
		for test := range strings.FieldsSeq(defaultTests) {
			var costs, ratios [3][]float64
			for round := range harness.Number(t, "ROUNDS", 5, 1) {
				for i, s := range servers {
					costs[i] = append(costs[i], s.cost(t, test, depth))
					ratios[i] = append(ratios[i], costs[i][round]/costs[0][round])
				}
			}
			t.Logf("%-12s P=%-2d %9.2f %13.2f %5.2fx %13.2f %5.2fx", test, depth, quantile(costs[0], 0.5),
				quantile(costs[1], 0.5), quantile(ratios[1], 0.5), quantile(costs[2], 0.5), quantile(ratios[2], 0.5))
		}
	}
}

// TestSetBitByLength compares the CPU time of SETBIT in a large and in a small string, in pairs. Half of the commands change their bit.
func TestSetBitByLength(t *testing.T) {
	if testing.Short() {
		t.Skip("a measurement: make bench-setbit")
	}
	node := harness.StartRondo(t, harness.Options{})
	conns := make([]*harness.Conn, 16)
	for i := range conns {
		conns[i] = harness.Dial(t, node.Clients)
	}
	lengths := [2]int{1 << 10, 16 << 20}
	for _, n := range lengths {
		value := make([]byte, n)
		_, _ = rand.NewChaCha8([32]byte{}).Read(value) // it never fails
		conns[0].Do("SETRANGE", strconv.Itoa(n), "0", string(value))
	}
	t.Logf("%-15s %8s %8s %6s", "CPU us, medians", "1 KB", "16 MB", "ratio")
	for _, depth := range []int{1, 16} {
		var small, large, ratios []float64
		for i := range harness.Number(t, "ROUNDS", 5, 1) {
			small = append(small, setBitCost(t, node.CPU, conns, lengths[0], depth))
			large = append(large, setBitCost(t, node.CPU, conns, lengths[1], depth))
			ratios = append(ratios, large[i]/small[i])
		}
		t.Logf("P=%-13d %8.1f %8.1f %5.2fx", depth, quantile(small, 0.5), quantile(large, 0.5), quantile(ratios, 0.5))
	}
}

// setBitCost returns the server's CPU time for a SETBIT at a random offset, in microseconds. The string's key is its length.
func setBitCost(t *testing.T, cpu func() time.Duration, conns []*harness.Conn, length, depth int) float64 {
	requests := harness.Number(t, "REQUESTS", 30000, 160) * min(depth, 4)
	before, sent := cpu(), 0
	var batch []byte
	for ; sent < requests; sent += depth * len(conns) {
		for _, c := range conns {
			batch = batch[:0]
			for range depth {
				batch = harness.AppendCommand(batch, "SETBIT", strconv.Itoa(length), strconv.Itoa(rand.IntN(8*length)), strconv.Itoa(rand.IntN(2)))
			}
			if err := c.Send(batch); err != nil {
				t.Fatal(err)
			}
		}
		for i := range depth * len(conns) {
			if reply, err := conns[i/depth].Receive(); err != nil || reply[0] != ':' {
				t.Fatalf("SETBIT: %q, %v", reply, err)
			}
		}
	}
	return float64((cpu() - before).Microseconds()) / float64(sent)
}

// cost returns the server's CPU time for a request of a test, in microseconds.
func (s server) cost(t *testing.T, test string, depth int) float64 {
	requests, what := harness.Number(t, "REQUESTS", 30000, 160), []string{"-t", test}
	var length int
	if _, err := fmt.Sscanf(test, "LRANGE_%d", &length); err == nil { // with -t it would push as many elements first
		finishedTests(t, redisBenchmark(t, s.addr, length, 1, "-t", "lpush"))
		requests, what = requests*60/length, []string{"LRANGE", "mylist", "0", strconv.Itoa(length - 1)}
	} else if depth > 1 {
		requests *= 6
	}
	cmd := redisBenchmark(t, s.addr, requests, depth, what...)
	before := s.cpu()
	if ran := finishedTests(t, exec.CommandContext(t.Context(), "taskset", append([]string{"-c", "1"}, cmd.Args...)...)); len(ran) != 1 {
		t.Fatalf("%s: tests that ended: %v", test, ran)
	}
	return float64((s.cpu() - before).Microseconds()) / float64(requests)
}

func quantile[T float64 | time.Duration](samples []T, q float64) T {
	return slices.Sorted(slices.Values(samples))[int(q*float64(len(samples)))]
}
