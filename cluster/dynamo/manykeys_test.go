package dynamo

import (
	"fmt"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/testenv"
)

// opSweep reads a run of each key, and writes the keys in another order, as a script does.
func opSweep(keys int) *trialOp {
	op := &trialOp{name: "sweep", eval: func(_ *object.Input, _ *object.View, m *object.Mutation) string {
		for i := range keys {
			m.Set(keys-1-i, []byte("v"), 0)
		}
		return "OK"
	}}
	for i := range keys {
		run := &object.Run{From: []byte{object.SubListElement}, To: []byte{object.SubListElement + 1}, Most: 1}
		op.read.Keys = append(op.read.Keys, keysOf(fmt.Sprint("k", i))...)
		op.read.Elements = append(op.read.Elements, object.ElementRef{Key: i, Run: run})
	}
	return op
}

// A search of all elements or changes for each key reads no row and allocates nothing. It shows only in the processor's time.
func TestOneOperationOnManyKeysCostsNoMoreThanManySmallOnes(t *testing.T) {
	if testing.Short() {
		t.Skip("measures CPU time")
	}
	const keys = 50_000
	cost := func(each int) float64 {
		op := opSweep(each)
		return testenv.CPUTime(t, func() {
			for range keys / each {
				var x request.Execution
				x.Begin(each)
				for i := range x.View.Keys {
					x.View.Keys[i].AllElements = true
				}
				rows.FixRuns(new(op.read), x.View.Keys)
				stamp := object.Stamp{HLC: 1, Node: 1}
				x.Step(op, stamp, 0)
				x.Limit(op.read.Keys, func([]byte) int64 { return 1000 }, stamp)
			}
		}).Seconds()
	}
	// The time includes the garbage collector and page faults, which can only add to it. So the least of several runs counts.
	least := func(each int) float64 { return min(cost(each), cost(each), cost(each), cost(each), cost(each)) }
	small, large := least(100), least(keys)
	t.Logf("%.3f s of CPU in small operations, and %.3f s in one", small, large)
	if large > 10*small {
		t.Error("the cost grows faster than the keys")
	}
}
