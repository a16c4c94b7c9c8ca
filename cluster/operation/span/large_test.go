package span

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// The transaction "too much time" of the small cases succeeds if it has many keys, and keeps its node busy.
func TestLargeTransactionGetsMoreTime(t *testing.T) {
	op := &testOp{keys: keysOf("r1")}
	for i := range 10_000 {
		op.keys = append(op.keys, keysOf(fmt.Sprint("r2-", i))...)
	}
	tx, progress := transactionOf(op), 0
	tx.Limits.Time, tx.Options.Progress = 5, func(timing.Time) { progress++ }
	err := tx.Run(newScriptedHost(t, "lock 1, lock 2 = timeout\n post release 1, release 2\n lock 1, lock 2\n check! 1, check! 2"))
	if err != nil || progress != 2 {
		t.Errorf("the transaction has reported progress %d times, and ended with %v", progress, err)
	}
}

// leaseOp checks its first key, and changes that key if it exists.
type leaseOp struct {
	testOp
	change []object.Change
	held   bool
}

func (op *leaseOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) {
	op.held = v.Keys[0].Exists()
	if op.held {
		m.Changes = append(m.Changes, op.change...)
	}
}

func TestLeaseThatEndsDuringATransaction(t *testing.T) {
	const reads, writes = "lock 1\n check! 1", "lock 1\n commit 1\n post forget 1"
	for name, c := range map[string]struct {
		keys   int
		level  quorum.Level
		change []object.Change
		calls  string
		held   bool
	}{
		"read":      {largeKeys, quorum.Quorum, nil, reads, true},
		"deleted":   {largeKeys, quorum.Quorum, []object.Change{{Clear: object.ClearAll}}, writes, true},
		"persisted": {largeKeys, quorum.Quorum, []object.Change{{SetExpiry: true}}, reads, false},
		"linear":    {largeKeys, quorum.Linear, nil, reads, false},
		"few keys":  {1, quorum.Quorum, nil, reads, false},
	} {
		t.Run(name, func(t *testing.T) {
			op := &leaseOp{testOp: testOp{keys: keysOf("l1")}, change: c.change}
			for i := range c.keys {
				op.keys = append(op.keys, keysOf(fmt.Sprint("r1-", i))...)
			}
			h, tx := newScriptedHost(t, c.calls), transactionOf(nil)
			h.values, tx.Op, tx.WriteLevel.Level = map[string]string{"l1": "token"}, op, c.level
			err := tx.Run(h)
			if err != nil || op.held != c.held {
				t.Errorf("the lease is held: %v, want %v; error %v", op.held, c.held, err)
			}
		})
	}
}
