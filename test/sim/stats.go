package sim

import (
	"fmt"
	"io"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/operation/recovery"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/wire"
)

// check is a kind of check, so that one which never checks anything shows.
type check uint8

const (
	checkAcked check = iota
	checkEqual
	checkRevived
	checkMonotonic
	checkCounter
	checkSiblings
	checkUnique
	checkRefused
	checkFresh
	checkLinear
	checkUndecided
	checkWeak
	checkAnswers
	checkInTime
	checkFrozen
	checkExpiry
	checkReal
	checkPlace
	checkDigest
	checkPrimary
	checkHome
	checkEpochs
	checkStages
	checkCleared
	checkLife
	checkCounts
	checkFields
	checkIndexed
	checkQueue
	checkRanks
	checkTurns
	checkForgets
	checkLevel
	checkRollback
	checkIDs
	checkEntries
	checkGroup
	checkSerial
	checkWhole
	checkAborted
	checkCommitted
	checkEmpty
	checkTotals
	checkBackup
	checkDocument
	checkFilter
	checkType
	checkCommand
	checkForward
	checkPipeline
	checkFed
	checkPhantom
	checkFeedOrder
	checkEarly
	checkDrained
	checkStrict
	checkUnharmed
	checkDeferred
	checks = iota
)

var checkNames = [checks]string{
	"I1 acked", "I2 equal", "I3 revived", "I4 monotonic", "I5 counter", "I6 siblings", "I7 unique", "I8 refused", "I9 fresh", "I10 linear",
	"I10 undecided", "I11 weak", "I12 answers", "I12 in time", "I13 frozen", "I14 expiry", "real values", "I15 place", "digests", "I16 primary", "I17 home", "I18 epochs", "I19 stages", "I20 cleared", "I22 life", "I23 counts", "I24 fields", "I25 index", "I26 queue", "I27 ranks", "I28 turns", "I29 forgets", "I30 level", "I31 rollback",
	"I32 ids", "I33 entries", "I34 group", "I35 serial", "I36 whole", "I37 aborted", "I37 committed", "I38 empty", "I39 totals", "I40 backup",
	"I60 document", "I61 filter", "I64 type", "I65 command", "I66 forward", "I67 pipeline",
	"I80 fed", "I81 phantom", "I82 sequence", "I83 early", "I84 drained", "I10 strict", "I68 hiccup", "I86 deferred",
}

// The effects of features that no other total shows.
const (
	sickened = iota
	refetched
	reserved
	failedReads
	powerCuts
	oldDisks
	handBacks
	purgesOfParticipants
	relabellings
	mixedSpans
	auditsBegun
	erasEntered
	leadsChecked
	sharedSpans
	fastAnswers
	repeatedEvents
	excusedEvents
	judgedLate
	hiccups
	snapshots
	settledRows
	effects
)

var effectNames = [effects]string{
	"sick nodes", "registers fetched", "batches in the reserve", "failed reads", "power cuts", "old disks found", "hand-backs",
	"purges that leave members out", "changes of labels", "mixed transactions", "audits begun", "eras entered", "leads checked",
	"shared stages over several slots",
	"answers of the fast path",
	"repeated events", "events lost with a majority of outboxes", "peers judged late", "hiccups", "snapshots", "deferred rows settled",
}

type verbTotals struct {
	Outcomes [4]uint64 // by outcome
	Applied  uint64    // evaluations that changed something
}

// Totals are quantities of one run or of many.
type Totals struct {
	Runs     uint64
	Profiles [4]uint64
	Verbs    [verbs]verbTotals
	Messages [wire.KindMultiStepReply + 1]uint64 // by kind
	Lost     uint64
	Faults   [faultSick]uint64 // the later faults count as effects
	Crashes  uint64
	Views    uint64 // changes of mind of failure detectors
	Drifts   uint64 // messages refused because a clock was too far ahead
	Ceilings uint64 // tries that have failed because of the clock's ceiling

	diskTimeouts uint64 // calls that were not durable at their deadline

	Batches, BatchesLost, Refused, HintRows uint64

	Backups, BackupsFailed uint64

	Spans                          [4]uint64 // transactions over several slots, by outcome
	SpanAttempts, Doubts, Ambushes uint64

	recoveries [recovery.Decisions]uint64
	contended  uint64 // checks of I62
	homes      [homeEvents]uint64
	slotSteps  [wire.SlotConfirm + 1]uint64 // that were done, by kind
	audits     uint64                       // checks of I44
	features   [featureCount]uint64         // runs that have each
	effects    [effects]uint64
	fed        [writeKinds]uint64 // checks of I80
	once       uint64             // checks of I42 on writes that were evaluated more than once

	RingTotals

	Core   local.Stats
	Checks [checks]uint64

	Events uint64
	Lines  uint64 // of trace
	Time   Time   // virtual
}

// Add adds the totals of another run.
func (t *Totals) Add(o *Totals) {
	t.Runs += o.Runs
	addAll(t.Profiles[:], o.Profiles[:])
	for v := range verb(verbs) {
		addAll(t.Verbs[v].Outcomes[:], o.Verbs[v].Outcomes[:])
		t.Verbs[v].Applied += o.Verbs[v].Applied
	}
	addAll(t.Messages[:], o.Messages[:])
	addAll(t.Faults[:], o.Faults[:])
	addAll(t.Checks[:], o.Checks[:])
	t.Lost += o.Lost
	t.Views += o.Views
	t.Crashes += o.Crashes
	t.Drifts += o.Drifts
	t.Ceilings += o.Ceilings
	t.diskTimeouts += o.diskTimeouts
	t.Batches += o.Batches
	t.BatchesLost += o.BatchesLost
	t.Refused += o.Refused
	t.HintRows += o.HintRows
	t.Backups += o.Backups
	t.BackupsFailed += o.BackupsFailed
	addAll(t.Spans[:], o.Spans[:])
	t.SpanAttempts += o.SpanAttempts
	addAll(t.recoveries[:], o.recoveries[:])
	addAll(t.homes[:], o.homes[:])
	addAll(t.slotSteps[:], o.slotSteps[:])
	t.once += o.once
	t.contended += o.contended
	t.audits += o.audits
	addAll(t.features[:], o.features[:])
	addAll(t.effects[:], o.effects[:])
	addAll(t.fed[:], o.fed[:])
	t.Doubts += o.Doubts
	t.Ambushes += o.Ambushes
	t.RingTotals.add(&o.RingTotals)
	t.Core.Add(o.Core)
	t.Events += o.Events
	t.Lines += o.Lines
	t.Time += o.Time
}

func addAll(to, from []uint64) {
	for i := range from {
		to[i] += from[i]
	}
}

// addStats takes over what the cores of a node's present life have counted.
func (w *world) addStats(n *node) {
	for _, part := range n.parts {
		w.totals.Core.Add(part.Stats())
	}
}

// collect fills in what is known at the end.
func (w *world) collect() {
	for _, n := range w.nodes {
		w.addStats(n)
	}
	w.totals.Events, w.totals.Lines, w.totals.Time = w.handed, w.trace.lines, w.now
}

// WriteTo prints the totals for people.
func (t *Totals) WriteTo(out io.Writer) (int64, error) {
	p := printer{out: out}
	p.line("%d runs (chaos %d, stable %d, calm %d), %d virtual seconds, %d events", t.Runs, t.Profiles[ProfileChaos],
		t.Profiles[ProfileStable], t.Profiles[ProfileCalm], t.Time/second, t.Events)
	p.line("%-14s %9s %9s %9s %9s", "operations", "ok", "refused", "unknown", "changed")
	var sum [5]uint64
	for v := range verb(verbs) {
		o := t.Verbs[v]
		p.line("  %-12s %9d %9d %9d %9d", v, o.Outcomes[succeeded], o.Outcomes[refused], o.Outcomes[unknown], o.Applied)
		addAll(sum[:4], o.Outcomes[:])
		sum[4] += o.Applied
	}
	p.line("  %-12s %9d %9d %9d %9d", "all", sum[succeeded], sum[refused], sum[unknown], sum[4])
	p.text("faults       ")
	for f, n := range t.Faults {
		if fault(f) != faultSkew && fault(f) != faultDetector && fault(f) != faultLoss && fault(f) != faultChanges {
			p.text(" %v %d", fault(f), n)
		}
	}
	p.line("; lost messages %d, changes of view %d, drift refused %d, clock ceiling %d, late disks %d", t.Lost, t.Views, t.Drifts, t.Ceilings, t.diskTimeouts)
	p.text("messages     ")
	for k := wire.KindRead; k <= wire.KindMultiStepReply; k++ {
		if k == wire.KindAsk || k == wire.KindAnswer || k == wire.KindNotice {
			continue
		}
		p.text(" %v %d", k, t.Messages[k])
	}
	p.line("")
	p.line("multi-steps   locked %d, compared %d, checked %d, proposed %d, voted %d, applied %d", t.slotSteps[wire.SlotLock], t.slotSteps[wire.SlotCompare],
		t.slotSteps[wire.SlotCheck], t.slotSteps[wire.SlotPropose], t.slotSteps[wire.SlotVote], t.slotSteps[wire.SlotApply])
	p.line("early votes   confirmed %d", t.slotSteps[wire.SlotConfirm])
	p.line("overwrites    locked %d, clocks asked %d", t.slotSteps[wire.SlotOverwrite], t.slotSteps[wire.SlotClock])
	p.line("disks         batches %d, lost in crashes %d, refused %d; hint rows %d", t.Batches, t.BatchesLost, t.Refused, t.HintRows)
	c := &t.Core
	p.line("core          passed %d, differing %d, write-backs %d, repairs %d, conflicts %d, hints stored %d, replayed %d, dropped %d, refused %d, speculations %d, over budget %d",
		c.Passed, c.Differing, c.WriteBacks, c.Repairs, c.Conflicts, c.HintsStored, c.HintsReplayed, c.HintsDropped, c.HintsRefused, c.Speculations, c.OverBudget)
	p.line("              rounds %d, of them forgot %d, given up %d; rows removed %d, outdated rows refused %d", c.Rounds, c.RoundsForgot, c.RoundsGivenUp, c.Forgotten, c.Outdated)
	p.line("              unavailable %d, timeouts %d, overloaded %d, peers refused %d", c.Unavailable, c.Timeouts, c.Overloaded, c.Refused)
	p.line("              ballots %d, commits %d, batched %d, waits for locks %d, diverted %d", c.Ballots, c.Commits, c.Batched, c.LockWaits, c.Diverted)
	p.line("several slots ok %d, refused %d, unknown %d; attempts %d, holds ended by others %d, entries in doubt %d, ambushes %d",
		t.Spans[succeeded], t.Spans[refused], t.Spans[unknown], t.SpanAttempts, c.Wounded, t.Doubts, t.Ambushes)
	p.line("backups       taken %d, failed %d", t.Backups, t.BackupsFailed)
	t.writeRecovery(&p)
	t.writeRing(&p)
	p.text("checks       ")
	for i, n := range t.Checks {
		p.text(" %s %d,", checkNames[i], n)
	}
	p.line(" I42 once %d I44 ledger %d I62 overwrite %d", t.once, t.audits, t.contended)
	p.text("features     ")
	for f, n := range t.features {
		p.text(" %v %d,", feature(f), n)
	}
	p.text("\nfeed         ")
	for k, n := range t.fed {
		p.text(" %v %d,", writeKind(k), n)
	}
	p.text("\neffects      ")
	for e, n := range t.effects {
		p.text(" %s %d,", effectNames[e], n)
	}
	p.line("")
	return p.n, p.err
}

func (t *Totals) writeRecovery(p *printer) {
	p.text("recovery     ")
	for d, n := range t.recoveries {
		p.text(" %v %d,", recovery.Decision(d), n)
	}
	p.text("\nhomes        ")
	for e, n := range t.homes {
		p.text(" %v %d,", homeEvent(e), n)
	}
	p.line("")
}

type printer struct {
	out io.Writer
	n   int64
	err error
}

func (p *printer) text(format string, args ...any) {
	if p.err == nil {
		n, err := fmt.Fprintf(p.out, format, args...)
		p.n, p.err = p.n+int64(n), err
	}
}

func (p *printer) line(format string, args ...any) { p.text(format+"\n", args...) }

// RingTotals are quantities of rings that change.
type RingTotals struct {
	Epochs, Begun, Finished, Aborted uint64 // plans
	Commands, Proposals, Withdrawn   uint64
	GaveUp, NodesLost, Left          uint64
	PartitionsMoved                  uint64
	Copies, Clears                   uint64 // of one partition by one node
	Moves                            uint64 // steps
	Parked                           uint64 // requests of newer epochs
	Interrupted                      [moments]uint64
	Outcomes                         [epoch.CodeDead + 1]uint64
}

func (t *RingTotals) add(o *RingTotals) {
	for _, x := range []struct{ to, from *uint64 }{
		{&t.Epochs, &o.Epochs}, {&t.Begun, &o.Begun}, {&t.Finished, &o.Finished}, {&t.Aborted, &o.Aborted}, {&t.Commands, &o.Commands},
		{&t.Proposals, &o.Proposals}, {&t.Withdrawn, &o.Withdrawn}, {&t.GaveUp, &o.GaveUp}, {&t.NodesLost, &o.NodesLost}, {&t.Left, &o.Left},
		{&t.PartitionsMoved, &o.PartitionsMoved}, {&t.Copies, &o.Copies}, {&t.Clears, &o.Clears}, {&t.Moves, &o.Moves}, {&t.Parked, &o.Parked},
	} {
		*x.to += *x.from
	}
	addAll(t.Interrupted[:], o.Interrupted[:])
	addAll(t.Outcomes[:], o.Outcomes[:])
}

func (t *Totals) writeRing(p *printer) {
	p.line("ring          epochs %d, plans begun %d, finished %d, aborted %d; partitions moved %d, copies %d, clears %d, steps of moves %d",
		t.Epochs, t.Begun, t.Finished, t.Aborted, t.PartitionsMoved, t.Copies, t.Clears, t.Moves)
	c := &t.Core
	p.line("              rows moved in %d, out %d (%d and %d bytes); fenced %d, parked %d; nodes lost %d, left %d",
		c.MovedIn, c.MovedOut, c.MovedBytesIn, c.MovedBytesOut, c.Fenced, t.Parked, t.NodesLost, t.Left)
	p.text("              interrupted:")
	for i, n := range t.Interrupted {
		p.text(" %s %d,", momentNames[i], n)
	}
	p.line(" proposals %d, withdrawn %d, plans given up %d", t.Proposals, t.Withdrawn, t.GaveUp)
	p.text("              commands %d:", t.Commands)
	for i, n := range t.Outcomes {
		if n > 0 {
			p.text(" %v %d,", epoch.Code(i), n)
		}
	}
	p.line("")
}
