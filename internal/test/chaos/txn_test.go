//go:build blackbox

package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/linear"
	"github.com/rondokv/rondo/internal/test/serial"
)

const (
	bankWorkload, listWorkload = "transfers", "lists"
	// largeReadTicks is the number of ticks between two reads of the large bank, which cost more than all other work.
	largeReadTicks = 8
	// freeWithin is how long keys may stay locked, and registers keep entries, once all nodes reach each other.
	freeWithin = 30 * time.Second
)

func TestTransactions(t *testing.T) {
	length := longLength(t, "TRANSACTIONS")
	for _, size := range sizesOf(t) {
		t.Run(fmt.Sprintf("%d nodes", size), func(t *testing.T) {
			r := newTxnRun(newLightScene(t, size), "LINEAR")
			r.run(length, func() bool { return r.violated(bankWorkload) || r.violated(listWorkload) })
			if len(r.unexpected) > 0 {
				t.Errorf("%d unexpected errors:\n%s", len(r.unexpected), strings.Join(r.unexpected[:min(len(r.unexpected), 10)], "\n"))
			}
			if len(r.violations) > 0 {
				t.Fatal("the check found violations")
			}
			r.checkCoverage()
		})
	}
}

// TestMultiBySlotIsNotAtomic shows that both checks can fail. It needs no fault.
func TestMultiBySlotIsNotAtomic(t *testing.T) {
	longLength(t, "TRANSACTIONS")
	r := newTxnRun(newLightScene(t, 3, "--multi-by-slot=yes", "--pipeline-order=off"), "QUORUM")
	r.faults = [][]aimedFault{{{name: "none", run: func(*scene, *node) {}}}}
	both := func() bool { return r.violated(bankWorkload) && r.violated(listWorkload) }
	if r.run(3*time.Minute, both); !both() {
		t.Error("a check found no violation, although MULTI runs slot by slot")
	}
}

// txnFaults returns the faults of TestLinear and three more, or those groups of them that CHAOS_ONLY names.
func txnFaults() [][]aimedFault {
	all := append(aimedFaults(),
		[]aimedFault{{name: "slow", run: func(s *scene, n *node) { s.t.Log(s.slowLinks(n)) }}},
		[]aimedFault{{name: "full", run: func(s *scene, n *node) { s.t.Log(s.fillDisk(n)) }}},
		[]aimedFault{{name: "rolling", run: func(s *scene, _ *node) { rolling(s) }}},
	)
	only := os.Getenv("CHAOS_ONLY")
	return slices.DeleteFunc(all, func(group []aimedFault) bool {
		return only != "" && !slices.Contains(strings.Split(only, ","), group[0].name)
	})
}

// txnRun is a cluster with two banks and a workload of lists. The small bank has many conflicts, and is cheap enough to be read at every tick.
type txnRun struct {
	*scene
	*journal
	large, small *bank
	lists        lists
	listLevel    string
	faults       [][]aimedFault
	injected     map[string]int
	closed       int           // groups of lists that an audit has read
	busy         time.Duration // for which the clients have run
}

func newTxnRun(s *scene, listLevel string) *txnRun {
	return &txnRun{
		scene: s, journal: newJournal(s.ticksFrom), listLevel: listLevel, faults: txnFaults(), injected: map[string]int{},
		large: &bank{name: "large", most: 2, counted: true, Bank: serial.Bank{Accounts: 1000}},
		small: &bank{name: "small", most: 3, counted: true, Bank: serial.Bank{Accounts: 10}},
	}
}

// run has rounds until the time is over or enough returns true. A round has each fault once, and then an audit.
func (r *txnRun) run(length time.Duration, enough func() bool) {
	if len(r.faults) == 0 {
		r.t.Fatal("CHAOS_ONLY names no fault of this test")
	}
	r.t.Cleanup(r.keep)
	defer r.summarize()
	r.whole()
	r.insist("the large bank opens", "", r.large.open)
	r.insist("the small bank opens", "", r.small.open)
	over := func() bool { return time.Since(r.began) >= length || enough() }
	for !over() {
		r.round(over)
		r.audit()
	}
	if !enough() {
		// Old keys have been through all later faults and ring changes.
		r.large.counts, r.small.counts, r.closed = nil, nil, 0
		r.audit()
	}
}

func (r *txnRun) round(over func() bool) {
	began := time.Now()
	ctx, cancel := context.WithCancel(context.Background())
	var clients sync.WaitGroup
	defer func() {
		cancel()
		clients.Wait()
		r.busy += time.Since(began)
	}()
	r.announce("none")
	start := func(level string, everyTicks int, home func(tick int) int, step func(*txnClient)) {
		c := &txnClient{journal: r.journal, level: level, rng: rand.New(rand.NewPCG(r.rng.Uint64(), 0))}
		clients.Go(func() { c.atTicks(ctx, everyTicks, home, step) })
	}
	for i := range r.nodes {
		home := func(int) int { return i }
		start("", 1, home, func(c *txnClient) { r.large.transfer(c, pick(c.rng, transferForms()...)) })
		start("", 1, home, func(c *txnClient) {
			if c.rng.IntN(3) == 0 {
				r.small.read(c, pick(c.rng, readForms()...))
			} else {
				r.small.transfer(c, pick(c.rng, transferForms()...))
			}
		})
		start(r.listLevel, 1, home, r.lists.step)
	}
	reads := 0
	start("", largeReadTicks, func(tick int) int { return tick / largeReadTicks }, func(c *txnClient) {
		if r.large.read(c, readForms()[reads%len(readForms())]) { // a form that fails is repeated, so all forms succeed equally often
			reads++
		}
	})
	r.rng.Shuffle(len(r.faults), func(i, j int) { r.faults[i], r.faults[j] = r.faults[j], r.faults[i] })
	for i := 0; i < len(r.faults) && !over(); i++ {
		for _, f := range r.faults[i] {
			r.inject(f)
		}
	}
}

func transferForms() []string { return []string{byWatch, byMulti, byDeclared, byUndeclared} }
func readForms() []string     { return []string{byMulti, byCommand, byDeclared, byUndeclared} }

// atTicks runs a step at every so many ticks, at the node that home chooses. All clients share the ticks, so their transactions overlap.
// A client that runs at every tick does not wait for ticks during a rush.
func (c *txnClient) atTicks(ctx context.Context, every int, home func(tick int) int, step func(*txnClient)) {
	defer c.hangUp()
	for ctx.Err() == nil {
		tick := (int(time.Since(c.began)/linearTick)/every + 1) * every
		if every == 1 && time.Since(c.began) < time.Duration(c.rushUntil.Load()) {
			pass(time.Millisecond) // so that a client of a dead node does not spin
		} else {
			pass(time.Until(c.began.Add(time.Duration(tick) * linearTick)))
		}
		c.mu.Lock()
		n := c.members[home(tick)%len(c.members)]
		c.mu.Unlock()
		c.moveTo(n)
		step(c)
	}
}

// announce gives the clients the current nodes, and a new group of lists.
func (r *txnRun) announce(fault string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	r.members, r.fault = slices.Clone(r.nodes), fault
	r.lists.group++
}

func (r *txnRun) inject(f aimedFault) {
	r.announce(f.name)
	pass(time.Second)
	// The fault begins during a rush, so it finds transactions in all their phases. A kill or a pause comes one tick after the rush has begun.
	next := (time.Since(r.began)/linearTick + 1) * linearTick
	r.rushUntil.Store(int64(next + linearTick + linearTick/2))
	pass(time.Until(r.began.Add(next + linearTick/5)))
	began, victim := time.Since(r.began), r.victim()
	f.run(r.scene, victim)
	r.injected[f.name]++
	for _, n := range r.nodes {
		r.await(n, fmt.Sprintf("SET chaos:probe:%d 1", r.rng.IntN(100)), wholeWithin)
	}
	pass(1500 * time.Millisecond) // hints arrive, and the victim becomes primary again
	r.t.Logf("%v to %v: %s, node %d", began.Round(time.Millisecond), time.Since(r.began).Round(time.Millisecond), f.name, victim.number)
}

// audit checks the histories, and that no transaction is left over. The clients have stopped.
func (r *txnRun) audit() {
	r.fault = "audit"
	r.whole()
	// No command runs before this check, since a command could trigger a recovery that the nodes must start by themselves.
	r.awaitEmptyRegisters()
	r.insist("an endless script is ended", "", func(c *txnClient) error {
		if t := r.small.transfer(c, byRunaway); !strings.Contains(t.Reply, "ran longer") || t.Fate != linear.Refused {
			return fmt.Errorf("%+v", t)
		}
		return nil
	})
	for _, b := range []*bank{r.large, r.small} {
		r.insist("an audit of the "+b.name+" bank", "", b.audit)
		r.insist("a write of all accounts of the "+b.name+" bank", "", b.touch)
	}
	for ; r.closed < r.lists.group; r.closed++ {
		r.insist("a write of all lists of a group", r.listLevel, func(c *txnClient) error { return r.lists.close(c, r.closed+1) })
	}
	r.note(listWorkload, serial.CheckLists(r.lists.history))
	r.t.Logf("%v: audited", time.Since(r.began).Round(time.Millisecond))
}

func (r *txnRun) awaitEmptyRegisters() {
	for _, n := range r.nodes {
		r.within(freeWithin, fmt.Sprintf("the registers of node %d are empty", n.number), func() error {
			age, found := r.lookUpMetric(n, "rondo_oldest_transaction_seconds", "")
			if !found {
				return errors.New("the metric is missing")
			}
			if age > 0 {
				return fmt.Errorf("the oldest entry is %.1f s old", age)
			}
			return nil
		})
	}
}

// insist repeats a step at random nodes until it succeeds.
func (r *txnRun) insist(what, level string, step func(*txnClient) error) {
	c := &txnClient{journal: r.journal, level: level, rng: r.rng}
	defer c.hangUp()
	r.within(freeWithin, what, func() error {
		c.moveTo(r.victim())
		return step(c)
	})
}

// summarize prints the counts and the first violations. The clients have stopped.
func (r *txnRun) summarize() {
	for _, name := range slices.Sorted(maps.Keys(r.byFault)) {
		r.t.Logf("%-14s %3d times: %s", name, r.injected[name], r.byFault[name])
	}
	for _, name := range slices.Sorted(maps.Keys(r.byKind)) {
		r.t.Logf("%-45s %s", name, r.byKind[name])
	}
	for _, workload := range []string{bankWorkload, listWorkload} {
		found := r.violations[workload]
		for _, err := range found[:min(len(found), 3)] {
			r.t.Logf("VIOLATION %v", err)
		}
		r.t.Logf("%s for %v: %d violations", workload, time.Since(r.began).Round(time.Second), len(found))
	}
}

// checkCoverage fails a run that proves too little. Each kind of transaction must succeed at a fifth of the pace that is expected of it.
func (r *txnRun) checkCoverage() {
	for _, f := range slices.Concat(r.faults...) {
		if r.injected[f.name] == 0 {
			r.t.Errorf("the fault %q never happened: the run is too short", f.name)
		} else if f.felt && r.byFault[f.name].disturbed == 0 {
			r.t.Errorf("no client noticed the fault %q", f.name)
		}
	}
	ticks := int(r.busy / linearTick)
	steps := ticks * len(r.nodes)
	expect := func(kind string, pace int, forms ...string) {
		for _, form := range forms {
			if got, least := r.byKind[kind+" by "+form].by[OK], 1+pace/5; got < least {
				r.t.Errorf("%s by %s succeeded only %d times, fewer than %d", kind, form, got, least)
			}
		}
	}
	expect("large transfer", steps/4, transferForms()...)
	expect("large read", ticks/largeReadTicks/8, readForms()...) // such a read needs all partitions, and may outlast its ticks
	expect("small transfer", steps/6, byMulti, byDeclared, byUndeclared)
	expect("small transfer", steps/24, byWatch) // most of these transfers meet another transfer, and are aborted
	expect("small read", steps/12, readForms()...)
	expect("lists", steps/5, byMulti, byDeclared, byUndeclared, byCommand)
}

// keep writes the histories of a failed test beside the logs.
func (r *txnRun) keep() {
	if r.t.Failed() {
		err := errors.Join(writeLines(r.dir, "large.jsonl", r.large.Transfers), writeLines(r.dir, "small.jsonl", r.small.Transfers),
			writeLines(r.dir, "lists.jsonl", r.lists.history))
		if err != nil {
			r.t.Error(err)
		}
		r.t.Logf("the histories are in %s, in nanoseconds since %s", r.dir, r.began.Format(time.RFC3339Nano))
	}
}

func writeLines[T any](dir, name string, records []T) error {
	var text []byte
	for _, record := range records {
		line, err := json.Marshal(record)
		if err != nil {
			return err
		}
		text = append(append(text, line...), '\n')
	}
	return os.WriteFile(filepath.Join(dir, name), text, 0o644)
}
