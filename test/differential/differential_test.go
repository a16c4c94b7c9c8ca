//go:build blackbox

package differential

import (
	"cmp"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const (
	allCommands    = 500_000
	allScripts     = 50_000
	shortCommands  = 20_000 // with -short
	defaultSeed    = 1
	maxDifferences = 12 // kinds of difference that a run shrinks and prints
	shrinkTries    = 250
)

func againstItself() bool { return os.Getenv("BLACKBOX_SUBJECT") == "redis" }

// startPair starts two servers to compare; flags are for Rondo. BLACKBOX_SUBJECT=redis compares
// redis-server with itself, which shows what is wrong with the comparison.
func startPair(t *testing.T, port Port, flags ...string) *Pair {
	t.Helper()
	p := &Pair{Port: port, Timeout: 10 * time.Second, Excused: map[string]int{}, Extra: redis70Reasons()}
	redis := func() string {
		if port == Cluster {
			return harness.StartRedisCluster(t, "--enable-debug-command", "yes").Addr
		}
		return harness.StartRedis(t, "--enable-debug-command", "yes").Addr
	}
	p.Redis = redis()
	if againstItself() {
		p.Rondo = redis()
		return p
	}
	p.Rondo = startSubject(t, port, flags...)
	return p
}

// startSubject starts Rondo, and returns the address of a port.
func startSubject(t *testing.T, port Port, flags ...string) string {
	t.Helper()
	if port == Ring {
		return startRing(t, flags...).Nodes[0].Forward
	}
	node := harness.StartRondo(t, harness.Options{Flags: flags})
	if port == Forward {
		return node.Forward
	}
	return node.Clients
}

// TestRandomCommands plays DIFF_COMMANDS random commands on a standalone node, as many on each port.
func TestRandomCommands(t *testing.T) {
	ports := []Port{Forward, Default, Cluster}
	commands := harness.Number(t, "DIFF_COMMANDS", allCommands, 15_000)
	for _, port := range ports {
		t.Run(port.String(), func(t *testing.T) {
			t.Parallel()
			playCommands(t, []*Pair{startPair(t, port, redisLimits()...)}, commands/len(ports), commands)
		})
	}
}

// redisLimits returns the flags for Redis's default limit on strings, which also limits LCS.
func redisLimits() []string { return []string{"--proto-max-bulk-len", "512mb"} }

// playCommands plays epochs of DIFF_SEED with at most longest steps, on each pair in turn, until it has played so many steps. On a ring it
// counts only the epochs with untagged keys. DIFF_EPOCH plays that epoch only, SOAK=1h plays on for an hour.
func playCommands(t *testing.T, pairs []*Pair, commands, longest int) {
	seed := uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed))
	only := harness.Number(t, "DIFF_EPOCH", -1, -1)
	soak, err := time.ParseDuration(cmp.Or(os.Getenv("SOAK"), "0s"))
	if err != nil {
		t.Fatalf("SOAK: %v", err)
	}
	began, played, tagged := time.Now(), 0, 0
	kinds := map[string]int{}
	for n := max(only, 0); played < commands || time.Since(began) < soak; n++ {
		pair := pairs[n%len(pairs)]
		e := NewEpoch(pair.Port, seed, n)
		if only < 0 && soak == 0 {
			e.Steps = e.Steps[:min(len(e.Steps), longest, commands-played)]
		}
		d, steps, err := pair.Run(e.Steps, e.Conns)
		if err != nil {
			t.Fatalf("epoch %d: %v", n, err)
		}
		if pair.Port.onRing() && !e.Untagged {
			tagged += steps
		} else {
			played += steps
		}
		if d != nil {
			if kinds[d.signature()]++; kinds[d.signature()] == 1 {
				explain(t, pair, seed, e, d)
			}
		}
		if len(kinds) == maxDifferences {
			t.Error("there may be more kinds of difference")
			break
		}
		if only >= 0 {
			break
		}
		if n%20 == 19 {
			t.Logf("%d commands so far", played)
		}
	}
	t.Logf("%d commands in %v, seed %d; differences by command: %v", played, time.Since(began).Round(time.Second), seed, kinds)
	if tagged > 0 {
		t.Logf("and %d commands with hash tags", tagged)
	}
	printReasons(t, pairs[0])
}

// TestLongSortedSets compares ranges, ranks and pops of sorted sets that no node reads whole, and TestLongLists does the same of lists.
func TestLongSortedSets(t *testing.T) { testLong(t, NewLongSets) }
func TestLongLists(t *testing.T)      { testLong(t, NewLongLists) }

func testLong(t *testing.T, newScript func(port Port, seed uint64, steps int) []Step) {
	steps := harness.Number(t, "DIFF_LONG", 4000, 1500)
	for _, port := range []Port{Default, Ring} {
		t.Run(port.String(), func(t *testing.T) {
			t.Parallel()
			pair := startPair(t, port)
			script := newScript(port, uint64(harness.Number(t, "DIFF_SEED", defaultSeed, defaultSeed)), steps)
			if port.onRing() {
				script = untagSteps(script)
			}
			d, played, err := pair.Run(script, 1)
			if err != nil {
				t.Fatal(err)
			}
			if d != nil {
				t.Errorf("command %d: %s\nredis %.2000q\nrondo %.2000q", d.Index, d.Step, d.Redis, d.Rondo)
			}
			t.Logf("%d commands", played)
		})
	}
}

// explain shrinks a script and fails the test with what is left of it.
func explain(t *testing.T, pair *Pair, seed uint64, e Epoch, d *Difference) {
	t.Helper()
	t.Logf("shrinking epoch %d, step %d: %s %.40q\nredis %.600q\nrondo %.600q", e.Number, d.Index, d.Step, d.Queued, d.Redis, d.Rondo)
	end := d.Index + 1
	for end < len(e.Steps) && e.Steps[end].Batch == d.Step.Batch {
		end++ // the whole pipeline is part of it
	}
	whole := e.Steps[:end]
	last := d
	scratch := &Pair{Port: pair.Port, Redis: pair.Redis, Rondo: pair.Rondo, Whole: pair.Whole, Timeout: 2 * time.Second, Excused: map[string]int{}}
	scratch.Extra = pair.Extra
	failing := func(steps []Step) bool {
		got, _, err := scratch.Run(steps, e.Conns)
		if err != nil || got == nil || got.signature() != d.signature() {
			return false
		}
		last = got
		return true
	}
	script := whole
	if r := related(script, d.Step); failing(r) {
		script = r
	}
	script = shrink(script, shrinkTries, failing)
	pipelined := true
	if s := separate(script); failing(s) {
		script, pipelined = s, false
	} else if !failing(script) {
		t.Error("the difference below does not show again on the same servers: it depends on time, or on what came before")
		script, last = whole, d
	}
	t.Error(report(pair.Port, seed, e, script, last, pipelined))
}

func printReasons(t *testing.T, pair *Pair) {
	t.Helper()
	var b strings.Builder
	for _, r := range append(reasons(), pair.Extra...) {
		if n := pair.Excused[r.Name]; n > 0 {
			b.WriteString("  " + strconv.Itoa(n) + " " + r.Name + ": " + r.Text + "\n")
		}
	}
	names := slices.Collect(maps.Keys(pair.Excused))
	t.Logf("%d reasons excused replies:\n%s", len(names), b.String())
}
