package span

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// The transaction "too much time" of the small cases succeeds if it has many keys, and keeps its node busy.
func TestLargeTransactionGetsMoreTime(t *testing.T) {
	op := &testOp{keys: keysOf("r1")}
	for i := range 10_000 {
		op.keys = append(op.keys, keysOf(fmt.Sprint("r2-", i))...)
	}
	tx, progress := transactionOf(op), 0
	tx.Limits.Time, tx.Options.Progress = 5, func(dynamo.Time) { progress++ }
	err := tx.Run(newScriptedHost(t, "lock 1, lock 2 = timeout\n post release 1, release 2\n lock 1, lock 2\n check! 1, check! 2"))
	if err != nil || progress != 2 {
		t.Errorf("the transaction has reported progress %d times, and ended with %v", progress, err)
	}
}
