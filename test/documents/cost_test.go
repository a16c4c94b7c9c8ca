//go:build blackbox && linux

package documents

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

const (
	connections = 8
	// A turn is long enough to include garbage collections and flushes of the log.
	turnLength = 300 * time.Millisecond
)

// shape is the number of members at each level of a document. A member of the last level takes about 64 bytes.
type shape []int

func leaf() string {
	return fmt.Sprintf(`"%018x%018x%018x"`, rand.Uint64(), rand.Uint64(), rand.Uint64())
}

func (s shape) document() string {
	if len(s) == 0 {
		return leaf()
	}
	members := make([]string, s[0])
	for i := range members {
		members[i] = fmt.Sprintf(`"m%03d":%s`, i, s[1:].document())
	}
	return "{" + strings.Join(members, ",") + "}"
}

// path leads to a random member of the last level.
func (s shape) path() string {
	p := "$"
	for _, n := range s {
		p += fmt.Sprintf(".m%03d", rand.IntN(n))
	}
	return p
}

// workload is a command on keys that another command has created. Each connection has its own key.
type workload struct {
	name         string
	create, next func(key string) []string
	reply        string // a part of every correct reply
}

func (s shape) set(key string) []string { return []string{"JSON.SET", key, "$", s.document()} }

func (s shape) setMember(name string) workload {
	return workload{name, s.set, func(key string) []string { return []string{"JSON.SET", key, s.path(), leaf()} }, "+OK"}
}

func (s shape) getMember(name string) workload {
	return workload{name, s.set, func(key string) []string { return []string{"JSON.GET", key, s.path()} }, `["`}
}

// subject is a server or a cluster whose CPU time is measured.
type subject struct {
	t     *testing.T
	pids  []int
	conns []*harness.Conn
}

func newSubject(t *testing.T, addr string, pids ...int) subject {
	s := subject{t: t, pids: pids}
	for range connections {
		s.conns = append(s.conns, harness.Dial(t, addr))
	}
	return s
}

func rondoSubject(t *testing.T, nodes ...*harness.Node) subject {
	var pids []int
	for _, n := range nodes {
		pids = append(pids, n.PID())
	}
	return newSubject(t, nodes[0].Forward, pids...)
}

func (s subject) cpu() (sum time.Duration) {
	for _, pid := range s.pids {
		times, err := proc.CPU(pid)
		if err != nil {
			s.t.Fatal(err)
		}
		sum += times.Total
	}
	return sum
}

// side is a workload at a subject.
type side struct {
	subject
	workload
}

// key has the same slot in all workloads, so that a cluster forwards the same share of their commands.
func (s side) key(conn int) string { return fmt.Sprintf("{%d}%s", conn, s.name) }

func (s side) prepare() {
	for i, c := range s.conns {
		if reply := c.Do(s.create(s.key(i))...); reply != "+OK\r\n" {
			s.t.Fatalf("create %s: %q", s.key(i), reply)
		}
	}
	s.turn(1)
}

// turn returns the CPU time of a command in microseconds, with pipelines of this depth.
func (s side) turn(depth int) float64 {
	before, sent := s.cpu(), 0
	for end := time.Now().Add(turnLength); time.Now().Before(end); sent += depth * connections {
		for i, c := range s.conns {
			var batch []byte
			for range depth {
				batch = harness.AppendCommand(batch, s.next(s.key(i))...)
			}
			if err := c.Send(batch); err != nil {
				s.t.Fatal(err)
			}
		}
		for i := range depth * connections {
			if reply, err := s.conns[i/depth].Receive(); err != nil || reply[0] == '-' || !bytes.Contains(reply, []byte(s.reply)) {
				s.t.Fatalf("%s: %.200q, %v", s.name, reply, err)
			}
		}
	}
	return float64((s.cpu() - before).Microseconds()) / float64(sent)
}

// measure gives both sides their turns in pairs, and prints a row for each depth. It returns the highest median of second/first.
func measure(t *testing.T, name string, sides [2]side, depths ...int) (worst float64) {
	median := func(samples []float64) float64 { return slices.Sorted(slices.Values(samples))[len(samples)/2] }
	for _, s := range sides {
		s.prepare()
	}
	for _, depth := range depths {
		var costs [2][]float64
		var ratios []float64
		for round := range harness.Number(t, "ROUNDS", 5, 0) {
			for _, i := range []int{round % 2, 1 - round%2} {
				costs[i] = append(costs[i], sides[i].turn(depth))
			}
			ratios = append(ratios, costs[1][round]/costs[0][round])
		}
		t.Logf("%-24s P=%-2d %9.1f %9.1f %7.3fx (%.3f to %.3f)", name, depth, median(costs[0]), median(costs[1]), median(ratios),
			slices.Min(ratios), slices.Max(ratios))
		worst = max(worst, median(ratios))
	}
	return worst
}

func TestCostBySize(t *testing.T) {
	if testing.Short() {
		t.Skip("a measurement: make bench-documents")
	}
	t.Run("node", func(t *testing.T) { costBySize(t, rondoSubject(t, harness.StartRondo(t, harness.Options{}))) })
	t.Run("cluster", func(t *testing.T) {
		costBySize(t, rondoSubject(t, harness.StartRing(t, 3, harness.Options{}).Nodes...))
	})
}

func costBySize(t *testing.T, s subject) {
	t.Logf("%-29s %9s %9s %8s", "CPU us, medians", "1 KB", "1 MB", "ratio")
	for _, c := range []struct {
		name         string
		small, large shape
	}{
		{"flat", shape{16}, shape{16384}},
		{"nested", shape{2, 2, 4}, shape{32, 32, 16}},
	} {
		sides := [2]side{{s, c.small.setMember(c.name + " small")}, {s, c.large.setMember(c.name + " large")}}
		if ratio := measure(t, "JSON.SET member, "+c.name, sides, 1, 16); ratio > 3 {
			t.Errorf("%s: a member of 1 MB costs %.2f times as much as a member of 1 KB, want at most 3", c.name, ratio)
		}
	}
}

func TestCostBesideKvrocks(t *testing.T) {
	if testing.Short() {
		t.Skip("a measurement: make bench-documents")
	}
	kvrocks := harness.StartKvrocks(t)
	theirs, ours := newSubject(t, kvrocks.Addr, kvrocks.PID()), rondoSubject(t, harness.StartRondo(t, harness.Options{}))
	small, large := shape{4, 4}, shape{32, 32, 16}
	reserve := func(key string) []string { return []string{"BF.RESERVE", key, "0.01", "100000"} }
	add := func(key string) []string { return []string{"BF.ADD", key, leaf()} }
	row := func(w workload, depths ...int) { measure(t, w.name, [2]side{{theirs, w}, {ours, w}}, depths...) }

	t.Logf("%-29s %9s %9s %8s", "CPU us, medians", "Kvrocks", "Rondo", "ratio")
	row(small.setMember("JSON.SET member of 1 KB"), 1, 16)
	row(small.getMember("JSON.GET member of 1 KB"), 1, 16)
	row(workload{"BF.ADD, capacity 100000", reserve, add, ":"}, 1, 16)
	row(large.getMember("JSON.GET member of 1 MB"), 1)
	row(large.setMember("JSON.SET member of 1 MB"), 1)
}

func TestCostOfWholeDocuments(t *testing.T) {
	if testing.Short() {
		t.Skip("a measurement: make bench-documents")
	}
	kvrocks := harness.StartKvrocks(t)
	theirs, ours := newSubject(t, kvrocks.Addr, kvrocks.PID()), rondoSubject(t, harness.StartRondo(t, harness.Options{}))
	t.Logf("%-29s %9s %9s %8s", "CPU us, medians", "Kvrocks", "Rondo", "ratio")
	for _, s := range samples() {
		for _, kb := range []int{1, 10, 100, 1000} {
			text, name := s.document(kb<<10), fmt.Sprintf(" %s %d KB", s.name, kb)
			set := func(key string) []string { return []string{"JSON.SET", key, "$", text} }
			get := func(key string) []string { return []string{"JSON.GET", key} }
			for _, w := range []workload{{"JSON.SET" + name, set, set, "+OK"}, {"JSON.GET" + name, set, get, `"u7":`}} {
				if ratio := measure(t, w.name, [2]side{{theirs, w}, {ours, w}}, 1); ratio > 2 {
					t.Errorf("%s takes %.2f times the CPU time of Kvrocks, want at most 2", w.name, ratio)
				}
			}
		}
	}
}
