//go:build blackbox

package collections

import (
	"fmt"
	"hash/crc32"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const streamPage = 10_000

func renamedKinds() []kind {
	return append(kinds(), kind{write: "XADD", count: "XLEN", element: func(i int) []string { return []string{strconv.Itoa(i + 1), "f", name(i)} }})
}

// renaming is a collection that moves from key to key.
type renaming struct {
	kind
	nodes         []*harness.Node
	conn          *harness.Conn
	size, limitMB int
	key, contents string
}

func startRenaming(t *testing.T, k kind, nodes int) *renaming {
	r := &renaming{kind: k, key: long, size: harness.Number(t, "ELEMENTS", 1_000_000, 80_000), limitMB: harness.Number(t, "MEMORY_MB", 819, 200)}
	o := harness.Options{Flags: []string{"--memory.limit", fmt.Sprint(r.limitMB, "mb")}}
	if nodes == 1 {
		r.nodes = []*harness.Node{harness.StartRondo(t, o)}
	} else {
		r.nodes = harness.StartRing(t, nodes, o).Members()
	}
	r.dial(t, r.nodes[0])
	for from := 0; from < r.size; from += 500 {
		r.add(t, r.key, from, min(from+500, r.size))
	}
	r.contents = r.read(r.key)
	return r
}

func (r *renaming) dial(t *testing.T, n *harness.Node) {
	r.conn = harness.Dial(t, n.Forward)
	r.conn.Timeout = 5 * time.Minute
}

func (r *renaming) add(t *testing.T, key string, from, to int) {
	var commands [][]string
	for i := from; i < to; i++ {
		if i == from || r.write == "XADD" {
			commands = append(commands, []string{r.write, key})
		}
		last := &commands[len(commands)-1]
		*last = append(*last, r.element(i)...)
	}
	r.run(t, commands...)
}

// run sends a pipeline in which no command may fail.
func (r *renaming) run(t *testing.T, commands ...[]string) {
	t.Helper()
	var raw []byte
	for _, c := range commands {
		raw = harness.AppendCommand(raw, c...)
	}
	harness.Must(t, r.conn.Send(raw))
	for _, c := range commands {
		if reply, err := r.conn.Receive(); err != nil || strings.Contains("\n"+string(reply), "\n-") {
			t.Fatalf("%s: %q, %v", c[0], reply, err)
		}
	}
}

// read returns the count of a key's elements, and a checksum of them all.
func (r *renaming) read(key string) string {
	sum := uint32(0)
	add := func(command ...string) { sum = crc32.Update(sum, crc32.IEEETable, []byte(r.conn.Do(command...))) }
	if r.whole != nil {
		add(slices.Concat([]string{r.whole[0], key}, r.whole[2:])...)
	}
	for i := 0; r.whole == nil && i <= r.size; i += streamPage {
		add("XRANGE", key, strconv.Itoa(i+1), "+", "COUNT", strconv.Itoa(streamPage))
	}
	return fmt.Sprintf("%q %x", r.conn.Do(r.count, key), sum)
}

// movedTo checks that the collection is under a new key only.
func (r *renaming) movedTo(t *testing.T, key string) {
	t.Helper()
	if got, left := r.read(key), r.conn.Do("EXISTS", r.key); got != r.contents || left != integer(0) {
		t.Errorf("%s has %s, want %s; EXISTS of the source is %q", key, got, r.contents, left)
	}
	r.key = key
}

// peaksMB returns the most memory that each node has had.
func (r *renaming) peaksMB(t *testing.T) (peaks []int) {
	for _, n := range r.nodes {
		status, err := os.ReadFile(fmt.Sprintf("/proc/%d/status", n.PID()))
		if err != nil {
			t.Skip("the system does not report the memory of a process")
		}
		_, after, _ := strings.Cut(string(status), "VmHWM:")
		kb := 0
		_, err = fmt.Sscan(after, &kb)
		harness.Must(t, err)
		peaks = append(peaks, kb>>10)
	}
	return peaks
}

// In the short form, each type moves in only one of the ways.
func TestRenameWithinMemory(t *testing.T) {
	ways := []struct {
		name, to, commands string
		overLarge          bool
	}{
		{"script", "{t}a", "EVAL redis.call('RENAME',KEYS[1],KEYS[2])redis.call('EXPIRE',KEYS[2],6000) 2 FROM TO", false},
		{"one_slot", "{t}b", "RENAME FROM TO", true},
		{"multi", "{u}c", "MULTI; RENAME FROM TO; EXPIRE TO 6000; EXEC", true},
		{"two_slots", "{v}d", "RENAMENX FROM TO", false},
		{"databases", "{w}e", "MOVE FROM 1; SELECT 1; COPY FROM TO DB 0; DEL FROM; SELECT 0", false},
	}
	for _, nodes := range []int{1, 3} {
		for i, k := range renamedKinds() {
			t.Run(fmt.Sprint(k.write, "_on_", nodes), func(t *testing.T) {
				r, ways := startRenaming(t, k, nodes), ways
				if testing.Short() {
					ways = ways[i : i+1]
				}
				t.Logf("peaks after the load: %d MB", r.peaksMB(t))
				for _, w := range ways {
					if w.overLarge {
						r.run(t, []string{"COPY", r.key, w.to})
						r.add(t, w.to, r.size, r.size+10)
					}
					before := r.nodes[0].CPU()
					for line := range strings.SplitSeq(strings.NewReplacer("FROM", r.key, "TO", w.to).Replace(w.commands), ";") {
						r.run(t, strings.Fields(line))
					}
					t.Logf("%s: %v of CPU on the first node, peaks of %d MB", w.name, r.nodes[0].CPU()-before, r.peaksMB(t))
					r.movedTo(t, w.to)
				}
				if peak := slices.Max(r.peaksMB(t)); peak > r.limitMB+r.limitMB/8 { // the margin of large commands
					t.Errorf("a node has taken %d MB at a limit of %d MB", peak, r.limitMB)
				}
			})
		}
	}
}

// All nodes are killed when the first node has spent a part of the CPU time that a RENAME takes.
func TestRenameIsAtomicThroughKills(t *testing.T) {
	for _, nodes := range []int{1, 3} {
		t.Run(fmt.Sprint("on_", nodes), func(t *testing.T) {
			r := startRenaming(t, kinds()[2], nodes)
			first := r.nodes[0]
			began := first.CPU()
			r.run(t, []string{"RENAME", r.key, "{0}"})
			cost := first.CPU() - began
			r.key = "{0}"
			kills := harness.Number(t, "KILLS", 6, 2)
			for i := range kills {
				to := fmt.Sprintf("{%d}%d", (i+1)/2, i) // every other target is in another slot
				r.add(t, to, r.size, r.size+100)
				old, until := r.read(to), first.CPU()+cost*time.Duration(i+2)/time.Duration(kills+2)
				harness.Must(t, r.conn.Send(harness.AppendCommand(nil, "RENAME", r.key, to)))
				r.killAt(until)
				harness.StartAll(r.nodes...)
				r.dial(t, first)
				harness.Until(t, 2*time.Minute, "both keys are unlocked", func() bool {
					return r.conn.Do("EVAL", "return redis.call('EXISTS',unpack(KEYS))", "2", r.key, to)[0] == ':'
				})
				renamed := r.conn.Do("EXISTS", r.key) == integer(0)
				if t.Logf("renamed before kill %d: %v", i+1, renamed); renamed {
					r.movedTo(t, to)
				} else if source, target := r.read(r.key), r.read(to); source != r.contents || target != old {
					t.Fatalf("the keys have %s and %s, want %s and %s", source, target, r.contents, old)
				}
			}
		})
	}
}

// killAt kills all nodes once the first node has used so much CPU time, or has replied.
func (r *renaming) killAt(cpu time.Duration) {
	replied := make(chan error, 1)
	go func() {
		_, err := r.conn.Receive()
		replied <- err
	}()
	for tick := time.Tick(5 * time.Millisecond); len(replied) == 0 && r.nodes[0].CPU() < cpu; {
		<-tick
	}
	for _, n := range r.nodes {
		n.Kill()
	}
	<-replied
}

// No hints are kept of a large RENAME, so repair has to bring its rows.
func TestRenameReachesAReturningNode(t *testing.T) {
	r := startRenaming(t, kinds()[1], 3)
	down := r.nodes[2]
	down.Kill()
	r.run(t, []string{"RENAME", r.key, "live"})
	down.Start()
	r.dial(t, down)
	r.run(t, []string{"CONSISTENCY", "ONE"})
	harness.Until(t, 5*time.Minute, "the node has caught up", func() bool {
		return r.conn.Do(r.count, "live") == integer(r.size) && r.conn.Do("EXISTS", r.key) == integer(0)
	})
	r.movedTo(t, "live")
}
