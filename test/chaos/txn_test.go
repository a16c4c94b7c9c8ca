//go:build blackbox

package chaos

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/linear"
	"github.com/rondokv/rondo/test/serial"
	"github.com/rondokv/rondo/test/stress"
)

const (
	bankWorkload, listWorkload = "transfers", "lists"
	// largeReadTicks is the number of ticks between two reads of the large bank, which cost more than all other work.
	largeReadTicks = 8
	// freeWithin is how long keys may stay locked, and registers keep entries, once all nodes reach each other.
	freeWithin = 30 * time.Second
)

func TestTransactions(t *testing.T) {
	length, all := longLength(t, "TRANSACTIONS"), faultsOr(linearFaults+",slow,full,rolling")
	forSizes(t, func(t *testing.T, size, _ int) {
		s := newSceneOf(t, size, light())
		defer s.conclude(all)
		transactFor(s, "LINEAR", all, length, t.Failed)
	})
}

// TestMultiBySlotIsNotAtomic shows that both checks can fail. It needs no fault.
func TestMultiBySlotIsNotAtomic(t *testing.T) {
	longLength(t, "TRANSACTIONS")
	s := newSceneOf(t, 3, light("--multi-by-slot=yes", "--pipeline-order=off"))
	s.load.Expected = []string{bankWorkload, listWorkload, "replies"}
	both := func() bool { return s.load.Violated(bankWorkload) && s.load.Violated(listWorkload) }
	transactFor(s, "QUORUM", []fault{{name: "none", run: func(*scene, *harness.Node) {}}}, 3*time.Minute, both)
	if !both() {
		t.Error("a check found no violation, although MULTI runs slot by slot")
	}
}

// transactFor has rounds until the time is over or enough returns true. A round has each fault once, and then an audit.
func transactFor(s *scene, listLevel string, all []fault, length time.Duration, enough func() bool) {
	r := startTransactions(s, listLevel, 1000)
	over := func() bool { return s.load.Elapsed() >= length || enough() }
	for !over() {
		s.round(all, over)
		s.auditWithin(freeWithin)
	}
	if !enough() {
		r.forget()
		s.auditWithin(freeWithin)
	}
}

// auditWithin is like audit, with another limit for each wait of the audits.
func (s *scene) auditWithin(limit time.Duration) {
	usual := s.load.Patience
	s.load.Patience = limit
	s.audit()
	s.load.Patience = usual
}

func transferForms() []string { return []string{byWatch, byMulti, byDeclared, byUndeclared} }
func readForms() []string     { return []string{byMulti, byCommand, byDeclared, byUndeclared} }

// transactions is a workload of two banks and of lists. The small bank has many conflicts, and is cheap enough to be read at every tick.
type transactions struct {
	*scene
	large, small *bank
	lists        lists
	listLevel    string
	closed       int // groups of lists that an audit has read
}

// startTransactions must come before the other workloads, since their audits could trigger a recovery that the nodes must start by themselves.
func startTransactions(s *scene, listLevel string, largeAccounts int) *transactions {
	r := &transactions{scene: s, listLevel: listLevel, lists: lists{load: s.load}}
	s.load.OnAudit(r.awaitEmptyRegisters)
	s.load.OnAudit(r.runEndlessScript)
	r.large = (&bank{load: s.load, name: "large", most: 2, counted: true, Bank: serial.Bank{Accounts: largeAccounts}}).audited(s)
	r.small = (&bank{load: s.load, name: "small", most: 3, counted: true, Bank: serial.Bank{Accounts: 10}}).audited(s)
	s.load.OnAudit(r.auditLists)
	keep(s, "lists", func() []serial.Txn { return r.lists.history })
	s.beforeFault = append(s.beforeFault, func(*harness.Node) { r.lists.nextGroup() })
	s.coverage = append(s.coverage, r.checkCoverage)

	for i := range s.Nodes {
		spec := stress.Spec{Group: "transactions", Home: i, Pace: tick, Rushes: true, Patience: txnPatience}
		s.load.Go(spec, func(w *stress.Worker) { r.large.transfer(w, stress.Pick(w.Rand, transferForms()...)) })
		s.load.Go(spec, func(w *stress.Worker) {
			if w.Rand.IntN(3) == 0 {
				r.small.read(w, stress.Pick(w.Rand, readForms()...))
			} else {
				r.small.transfer(w, stress.Pick(w.Rand, transferForms()...))
			}
		})
		spec.Level = listLevel
		s.load.Go(spec, r.lists.step)
	}
	reads := 0
	s.load.Go(stress.Spec{Group: "transactions", Pace: largeReadTicks * tick, Patience: txnPatience}, func(w *stress.Worker) {
		if r.large.read(w, readForms()[reads%len(readForms())]) { // a form that fails is repeated, so all forms succeed equally often
			reads++
		}
		w.Home++
	})
	return r
}

// forget makes the next audit read the old keys too, which have been through all later faults and ring changes.
func (r *transactions) forget() { r.large.counts, r.small.counts, r.closed = nil, nil, 0 }

func (r *transactions) awaitEmptyRegisters() {
	for _, n := range r.Nodes {
		harness.Eventually(r.t, r.load.Patience, "the registers of "+n.String()+" are empty", func() error {
			page, err := n.Page("/metrics")
			age := regexp.MustCompile(`(?m)^rondo_oldest_transaction_seconds\S* (\S+)$`).FindSubmatch(page)
			return cmp.Or(err, harness.Unless(age != nil && string(age[1]) == "0", "the age of the oldest entry is %q", age))
		})
	}
}

func (r *transactions) runEndlessScript() {
	harness.Must(r.t, r.load.Insist("", func(w *stress.Worker) error {
		t := r.small.transfer(w, byRunaway)
		return harness.Unless(strings.Contains(t.Reply, "ran longer") && t.Fate == linear.Refused, "an endless script: %+v", t)
	}))
}

func (r *transactions) auditLists() {
	for ; r.closed <= r.lists.group; r.closed++ {
		harness.Must(r.t, r.load.Insist(r.listLevel, func(w *stress.Worker) error { return r.lists.close(w, r.closed) }))
	}
	r.load.Report(listWorkload, serial.CheckLists(r.lists.history))
	r.lists.nextGroup()
}

// checkCoverage requires each kind of transaction to succeed at a fifth of the pace that is expected of it.
func (r *transactions) checkCoverage() {
	ticks := r.ticks()
	steps := ticks * len(r.Nodes)
	expect := func(kind string, pace int, forms ...string) {
		for _, form := range forms {
			r.require(stress.Filter{Group: "transactions", Kind: kind + " by " + form}, pace/5)
		}
	}
	expect("large transfer", steps/4, transferForms()...)
	expect("large read", ticks/largeReadTicks/8, readForms()...) // such a read needs all partitions, and may outlast its ticks
	expect("small transfer", steps/6, byMulti, byDeclared, byUndeclared)
	expect("small transfer", steps/24, byWatch) // most of these transfers meet another transfer, and are aborted
	expect("small read", steps/12, readForms()...)
	expect("lists", steps/5, byMulti, byDeclared, byUndeclared, byCommand)
}

// TestHotKeys has 50 clients transfer between ten accounts. All go on until the slowest has done its share, so it has rivals to the end.
func TestHotKeys(t *testing.T) {
	s := newScene(t, 3)
	s.load.Strict, s.load.Patience = true, s.Patience
	b := &bank{load: s.load, name: "hot", most: 5, Bank: serial.Bank{Accounts: 10}}
	harness.Must(t, s.load.Insist("", b.open))
	began := time.Now()
	for i := range 50 {
		s.load.Go(stress.Spec{Home: i, Patience: txnPatience}, func(w *stress.Worker) { b.transfer(w, stress.Pick(w.Rand, byMulti, byDeclared, byUndeclared)) })
	}
	s.load.AwaitProgress(harness.Number(t, "HOT_TRANSFERS", 100, 10))
	s.load.Stop()
	t.Logf("%.0f transfers a second: %s", float64(len(b.Transfers))/time.Since(began).Seconds(), s.load.Total(stress.Filter{}))
	harness.Must(t, s.load.Insist("", func(w *stress.Worker) error {
		r := transact(s.load, w, "audit", gets(b.keys())...)
		w.Report(bankWorkload, b.Audit(integers(r.values), slices.Repeat([]int{1}, len(b.Transfers))))
		return nil
	}))
}

// TestLockedAfterKill prints for how long transfers between two accounts stop when the first node is killed in the middle of such transfers.
// As the coordinator it has clients, and is the primary of neither account. As a participant it has no clients, and is the primary of one account.
func TestLockedAfterKill(t *testing.T) {
	longLength(t, "TRANSACTIONS")
	for _, c := range []struct {
		role             string
		primaries, homes []int
		doomed           int // clients of the first node
	}{
		{"coordinator", []int{1, 2}, []int{1}, 3},
		{"participant", []int{0, 2}, []int{1, 2}, 0},
	} {
		measureGaps(t, c.role, func(s *scene) func() {
			b := &bank{load: s.load, name: "gap", most: 2, Bank: serial.Bank{Accounts: 2}}
			for _, i := range c.primaries {
				b.named = append(b.named, s.awaitTags(s.Nodes[i], "gap", 1)[0])
			}
			harness.Must(s.t, s.load.Insist("", b.open))
			transfer, doomed := func(w *stress.Worker) { b.transfer(w, byMulti) }, stress.New(s.t, s.Ring)
			for _, home := range c.homes {
				s.load.Go(stress.Spec{Group: "gap", Home: home, Patience: txnPatience}, transfer)
			}
			for range c.doomed {
				doomed.Go(stress.Spec{Patience: txnPatience}, transfer)
			}
			s.load.OnAudit(func() {
				harness.Must(s.t, s.load.Insist("", func(w *stress.Worker) error { return harness.Unless(b.read(w, byMulti), "the accounts cannot be read") }))
			})
			return func() {
				s.Nodes[0].Kill()
				doomed.Stop()
			}
		})
	}
}
