package hotpath

import (
	"bytes"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/test/clustertest"
)

// countingStore counts the reads of large rows.
type countingStore struct {
	*engine.Store
	large atomic.Int64
}

func (s *countingStore) Get(dst, key []byte) ([]byte, error) {
	row, err := s.Store.Get(dst, key)
	if len(row) > 1<<20 {
		s.large.Add(1)
	}
	return row, err
}

// textOp keeps the text of its reply.
type textOp struct {
	command.Op
	text string
}

func (*textOp) Needs() request.Needs     { return request.Needs{} }
func (*textOp) Outcome() request.Outcome { return request.Outcome{} }

func (o *textOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.text = o.Op.Eval(in, v, m).Str
}

func TestLargeStringIsReadOnce(t *testing.T) {
	store := &countingStore{Store: openStore(t)}
	n, err := cluster.NewNode(clustertest.Complete(cluster.Options{
		Store: store, ID: 1, Inc: 1, SlotsPerPartition: 1024, RaiseCeiling: store.RaiseCeiling,
		Engine: engine.NewAdapter(store.Store), Deferrer: engine.Deferrer{Store: store.Store}, LargeStringBytes: 5 << 20, Timeout: 5 * time.Minute,
	}))
	if err != nil {
		t.Fatal(err)
	}
	defer n.Close()
	table, tail := corecmd.NewTable(command.Limits{MaxString: 1 << 30}), strings.Repeat("x", 2<<20)
	for i, step := range []struct {
		line, want string
		reads      int64
	}{
		{"set a A" + tail, "OK", 0}, {"set b B" + tail, "OK", 0}, {"set c C" + tail, "OK", 0},
		{"getrange a 0 1", "Ax", 1}, {"getrange b 0 1", "Bx", 1}, {"get a", "A" + tail, 0},
		{"getrange c 0 1", "Cx", 1}, {"getrange a 0 1", "Ax", 0}, {"getrange b 0 1", "Bx", 1}, // the cache holds two strings
		{"set a D" + tail, "OK", 0}, {"getrange a 0 1", "Dx", 1}, {"setrange a 1 y", "", 0}, {"getrange a 0 2", "Dyx", 0},
		{"del b", "", 0}, {"get b", "", 0},
	} {
		args, op, call := bytes.Fields([]byte(step.line)), new(textOp), new(cluster.Call)
		op.Op, _ = table[string(args[0])].Parse(args, 0)
		call.Op, call.Write = op, true
		n.Start(call)
		n.Finish([]*cluster.Call{call})
		reads := store.large.Swap(0)
		if call.Err != nil || op.text != step.want || reads != step.reads {
			t.Errorf("step %d, %.20s: %.20q after %d reads, error %v", i, step.line, op.text, reads, call.Err)
		}
	}
}
