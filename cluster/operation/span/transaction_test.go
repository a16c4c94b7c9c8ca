package span

import (
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	prepared = "lock 1, lock 2\n prepare 2\n"
	finished = "commit 1\n finish 2\n post forget 1\n"
)

// TestRun follows the coordinator through each answer that a primary can give.
func TestRun(t *testing.T) {
	for name, c := range map[string]struct {
		keys   string // "w1 w2" by default
		level  quorum.Level
		limits Limits
		script string
		want   string
	}{
		"readers keep their keys until the commit": {keys: "w1 r1 w2 r3", script: `
			lock 1, lock 2, lock 3
			prepare 2, check 3
			commit 1
			post release 3
			finish 2
			post forget 1`},
		"nothing changes":  {keys: "r1 r2", script: "lock 1, lock 2\n check! 1, check! 2"},
		"one slot changes": {keys: "r1 w2", script: "lock 1, lock 2\n check 1\n commit 2\n post release 1\n post forget 2"},

		"a lock times out":   {script: "lock 1, lock 2 = timeout\n post release 1, release 2\n" + prepared + finished},
		"a prepare is lost":  {script: "lock 1, lock 2\n prepare 2 = lost\n post release 1, release 2\n" + prepared + finished},
		"the commit is lost": {script: prepared + "commit 1 = lost\n post release 1, release 2\n" + prepared + finished},
		"a check is lost": {keys: "r1 r2", script: `
			lock 1, lock 2
			check! 1, check! 2 = lost
			post release 1, release 2
			lock 1, lock 2
			check! 1, check! 2`},
		"a prepare fails":        {script: "lock 1, lock 2\n prepare 2 = broken\n post release 1, release 2", want: errBroken.Error()},
		"the node is standalone": {script: "lock 1 = alone, lock 2 = alone\n post release 1, release 2", want: ErrAlone.Error()},
		"a reply is unreadable":  {script: "lock 1, lock 2\n prepare 2 = unreadable\n post release 1, release 2", want: errReply.Error()},
		"replicas are missing":   {script: strings.Repeat("lock 1, lock 2 = unavailable\n post release 1, release 2\n", unavailableAttempts+1), want: "unavailable"},
		"conflicts use up no patience": {script: "lock 1, lock 2\n prepare 2 = lost\n post release 1, release 2\n" +
			strings.Repeat(prepared+"commit 1 = timeout\n outcome! 1 = lost\n post release 1, release 2\n", 2*patience) + prepared + finished},
		"a wait for a turn is not limited": {limits: Limits{Time: 2 * testTimeout}, script: "lock 1 = queued, lock 2\n prepare 2\n" + finished},
		"locks time out":                   {script: strings.Repeat("lock 1, lock 2 = timeout\n post release 1, release 2\n", leastAttempts), want: "not started"},

		"the outcome is a commit": {script: prepared + "commit 1 = timeout\n outcome! 1 = unavailable\n outcome! 1 = settled\n finish 2\n post forget 1"},
		"the outcome is an abort": {script: prepared + "commit 1 = timeout\n outcome! 1 = lost\n post release 1, release 2\n" + prepared + finished},
		"the commit fails":        {script: prepared + "commit 1 = broken\n outcome! 1 = lost\n post release 1, release 2", want: errBroken.Error()},
		// In these three cases the transaction may be committed. So it is not run again, and its entries are not released.
		"an abort comes after Until":  {script: prepared + "commit 1 = timeout\n outcome! 1 = late", want: "unknown"},
		"the outcome stays unknown":   {script: prepared + "commit 1 = timeout\n" + strings.Repeat("outcome! 1 = timeout\n", patience-1), want: "unknown"},
		"the home slot is standalone": {script: prepared + "commit 1 = timeout\n outcome! 1 = alone", want: "unknown"},

		"a finish is repeated": {keys: "w1 w2 w3", script: `
			lock 1, lock 2, lock 3
			prepare 2, prepare 3
			commit 1
			finish 2 = timeout, finish 3
			finish 2 = settled
			post forget 1`},
		// The decision stays in these two cases.
		"no finish succeeds":     {script: prepared + "commit 1\n" + strings.Repeat("finish 2 = timeout\n", finishTries), want: "unknown"},
		"the entry alone counts": {script: "lock 1, lock 2\n prepare 2 = enough\n commit 1\n" + strings.Repeat("finish 2 = timeout\n", finishTries)},

		"ALL is met":                   {level: quorum.All, script: prepared + finished},
		"ALL is unknown for a finish":  {level: quorum.All, script: prepared + "commit 1\n finish 2 = settled\n post forget 1", want: "unknown"},
		"ALL is unknown for an answer": {level: quorum.All, script: prepared + "commit 1 = timeout\n outcome! 1 = settled\n finish 2\n post forget 1", want: "unknown"},

		"too many keys":  {limits: Limits{Keys: 1}, script: "post release 1, release 2", want: (&LimitError{LimitKeys, 1}).Error()},
		"too many bytes": {limits: Limits{Bytes: 10}, script: "lock 1, lock 2\n post release 1, release 2", want: (&LimitError{LimitBytes, 10}).Error()},
		"too much time":  {limits: Limits{Time: 5}, script: "lock 1, lock 2 = timeout\n post release 1, release 2", want: (&LimitError{LimitTime, 5}).Error()},
	} {
		t.Run(name, func(t *testing.T) {
			op := &testOp{keys: keysOf("w1 w2")}
			if c.keys != "" {
				op.keys = keysOf(c.keys)
			}
			tx := transactionOf(op)
			if tx.Limits = c.limits; c.level != 0 {
				tx.WriteLevel.Level = c.level
			}
			if got := resultOf(tx.Run(newScriptedHost(t, c.script))); got != c.want {
				t.Errorf("the result is %q, want %q", got, c.want)
			}
		})
	}
}

func mustRun(t *testing.T, h Host, op *testOp) *Transaction {
	t.Helper()
	tx := transactionOf(op)
	if err := tx.Run(h); err != nil {
		t.Fatal(err)
	}
	return tx
}

// valueOf returns the value in the only row of a step's entry.
func valueOf(t *testing.T, s wire.Step) object.Value {
	t.Helper()
	var row object.KeyRow
	if len(s.Entry.Rows) != 1 {
		t.Fatalf("the entry has %d rows", len(s.Entry.Rows))
	}
	if err := row.DecodeRow(s.Entry.Rows[0].Bytes); err != nil {
		t.Fatal(err)
	}
	return row.Value
}

func TestEntries(t *testing.T) {
	h := newScriptedHost(t, "lock 3, lock 1, lock 2\n prepare 2, check 3\n commit 1\n post release 3\n finish 2\n post forget 1")
	ahead := h.clock + 1000
	h.values, h.written = map[string]string{"w1": "a", "w2": "b", "r3": "c"}, map[string]object.HLC{"r3": ahead}
	tx := mustRun(t, h, &testOp{keys: keysOf("r3 w1 w2 r2")})
	home, other := h.stepsOf(wire.StepCommit)[0], h.stepsOf(wire.StepPrepare)[0]
	if a, b := valueOf(t, home), valueOf(t, other); string(a.Bytes) != "a+" || string(b.Bytes) != "b+" || a.Stamp != b.Stamp || a.Stamp.HLC <= ahead {
		t.Errorf("the rows have %+v and %+v, and a key that was read has the time %d", a, b, ahead)
	}
	if s := home.Entry.Span; s.Prepared || s.ID != home.ID || !slices.Equal(s.Others, []object.Slot{2}) {
		t.Errorf("the decision has %+v", s)
	}
	if e := other.Entry; !e.Prepared() || e.Span.ID != home.ID || e.Span.Home != 1 || len(e.Keys) != 2 || e.Stamp == home.Entry.Stamp {
		t.Errorf("the prepared entry is %+v with %+v", e, e.Span)
	}
	if !slices.Equal(tx.Touched, []object.Slot{3, 1, 2}) || !slices.Equal(tx.Written, []object.Slot{1, 2}) {
		t.Errorf("touched %v, written %v", tx.Touched, tx.Written)
	}
}

type compoundOp struct{ *testOp }

func (op compoundOp) Needs() request.Needs  { return request.Needs{Compound: op} }
func (compoundOp) Outcome() request.Outcome { return request.Outcome{} }
func (compoundOp) IsCompound() bool         { return true }

// A power cut that takes the decision or a prepared entry would leave a part of the transaction.
func TestAllEntriesAreSynced(t *testing.T) {
	for _, want := range []bool{true, false} {
		h, op := newScriptedHost(t, prepared+finished), &testOp{keys: keysOf("w1 w2")}
		tx := transactionOf(op)
		tx.Op, tx.Options.SyncTransactions = compoundOp{op}, func() bool { return want }
		if err := tx.Run(h); err != nil {
			t.Fatal(err)
		}
		if home, other := h.stepsOf(wire.StepCommit)[0].Entry, h.stepsOf(wire.StepPrepare)[0].Entry; home.Sync != want || other.Sync != want {
			t.Errorf("synced: the decision %t, the prepared entry %t, want %t", home.Sync, other.Sync, want)
		}
	}
}

func TestEntriesWaitLongerAtAll(t *testing.T) {
	delayAt := func(level quorum.Level) uint32 {
		h := newScriptedHost(t, prepared+finished)
		tx := transactionOf(&testOp{keys: keysOf("w1 w2")})
		tx.WriteLevel.Level = level
		if err := tx.Run(h); err != nil {
			t.Fatal(err)
		}
		return h.stepsOf(wire.StepPrepare)[0].Delay
	}
	if atQuorum, atAll := delayAt(quorum.Quorum), delayAt(quorum.All); atAll != atQuorum+uint32(testTimeout/timing.Millisecond) {
		t.Errorf("the delay is %d ms at QUORUM and %d ms at ALL", atQuorum, atAll)
	}
}

// An attempt has an ID of its own, so that a late step of an earlier attempt does not concern it. It keeps the age, and so its turn.
func TestAttemptsKeepTheAge(t *testing.T) {
	h := newScriptedHost(t, prepared+"commit 1 = lost\n post release 1, release 2\n"+prepared+finished)
	mustRun(t, h, &testOp{keys: keysOf("w1 w2")})
	locks := h.stepsOf(wire.StepLock)
	if first, last := locks[0], locks[3]; first.ID == last.ID || first.Age != first.ID || last.Age != first.ID || last.Token != 0 {
		t.Errorf("the first attempt locks with %+v, and the second with %+v", first, last)
	}
}

// An evaluation is stamped before it locks a key that it finds. The primary of that key may have shown a later time, so the operation runs again.
func TestFoundKeyVoidsTheEvaluation(t *testing.T) {
	h := newScriptedHost(t, "lock 1\n lock 1, lock 2\n prepare 2\n"+finished)
	op := &testOp{keys: keysOf("w1"), finds: keysOf("r1 w2")}
	mustRun(t, h, op)
	if got := valueOf(t, h.stepsOf(wire.StepPrepare)[0]).Stamp; len(op.stamps) != 2 || got != op.stamps[1] {
		t.Errorf("the row has the stamp %v, and the evaluations have %v", got, op.stamps)
	}
	if again := h.stepsOf(wire.StepLock)[1]; again.Token != tokenOf(1) || len(again.Keys) != 1 {
		t.Errorf("the second lock of slot 1 is %+v", again)
	}
}

// Likely keys save a round trip and an evaluation. A likely key that is not touched may be unreachable.
func TestLikelyKeys(t *testing.T) {
	h := newScriptedHost(t, "lock 1, lock 2, lock 3 = unavailable, lock 4\n post release 3, release 4\n prepare 2\n"+finished)
	op := &testOp{finds: keysOf("w1 w2"), likely: keysOf("w1 w2 w3 w4")}
	if mustRun(t, h, op); len(op.stamps) != 1 {
		t.Errorf("%d evaluations", len(op.stamps))
	}
}

// A validation follows all Prepares. Its slot stores the decision, even if that slot was only read.
func TestValidation(t *testing.T) {
	for want, rest := range map[error]string{
		nil:        "commit 3\n finish 1, finish 2\n post forget 3",
		ErrInvalid: "post release 3, release 1, release 2",
	} {
		h := newScriptedHost(t, "lock 1, lock 2, lock 3\n prepare 1, prepare 2\n"+rest)
		tx := transactionOf(&testOp{keys: keysOf("w1 w2 r3")})
		tx.Validation = &Validation{HomeSlot: 3, Holds: func() bool { return want == nil && len(h.stepsOf(wire.StepPrepare)) == 2 }}
		if got := resultOf(tx.Run(h)); got != resultOf(want) {
			t.Errorf("the result is %q, want %v", got, want)
		}
	}
}

func TestCallsGoWindowByWindow(t *testing.T) {
	calls := make([]*Call, 3*window)
	for i := range calls {
		calls[i] = newCall(1, atQuorum(), wire.Step{Kind: wire.StepFinish})
	}
	most := strings.Repeat("finish 1, ", window-1)
	h := newScriptedHost(t, most+"finish 1\n"+most+"finish 1 = large")
	if got := resultOf(run(h, calls, (*Call).failure)); got != request.ErrTooLarge.Error() {
		t.Errorf("the result is %q", got)
	}
}
