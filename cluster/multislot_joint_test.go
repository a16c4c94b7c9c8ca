package cluster

import (
	"errors"
	"fmt"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/datatype/object"
)

// sumOp reads numbers. If it writes, it sets each key to the sum of all plus one.
type sumOp struct {
	keys  []string
	write bool
	saw   []int64
}

func (o *sumOp) Reads() (r object.ReadSet) {
	for _, k := range o.keys {
		r.Keys = append(r.Keys, object.KeyRef{Name: []byte(k)})
	}
	return r
}

func (*sumOp) Needs() request.Needs     { return request.Needs{} }
func (*sumOp) Outcome() request.Outcome { return request.Outcome{} }

func (o *sumOp) Eval(_ *object.Input, v *object.View, m *object.Mutation) {
	o.saw = nil
	sum := int64(1)
	for i := range v.Keys {
		text, _ := v.Keys[i].Text()
		o.saw = append(o.saw, text.Int)
		sum += text.Int
	}
	for i := range v.Keys {
		if o.write {
			m.Set(i, fmt.Append(nil, sum), 0)
		}
	}
}

// joint returns a call on several slots.
func joint(write bool, keys ...string) (*Call, *sumOp) {
	o := &sumOp{keys: keys, write: write}
	c := &Call{Multi: &MultiSlot{SlotOf: func(k object.KeyRef) object.Slot { return slotOf(string(k.Name)) }}}
	c.Op, c.Write = o, write
	return c, o
}

func (b *bench) runJoint(write bool, keys ...string) (string, error) {
	j, o := joint(write, keys...)
	b.node.Start(j)
	b.node.Finish([]*Call{j})
	return fmt.Sprint(o.saw), j.Err
}

// The writes of a joint operation in several partitions are one batch, and the client gets no answer before it is durable.
func TestJointIsOneBatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		b := start(t, store, 0)
		defer b.node.Close()
		b.set(0, "b", "5", 0)
		store.held = true
		j, o := joint(true, "zzzzzzzzz", "b", "cccc")
		b.node.Start(j)
		if n := len(store.queue); n != 1 || fmt.Sprint(o.saw) != "[0 5 0]" || j.Err != nil {
			t.Fatalf("%d batches, saw %v, %v", n, o.saw, j.Err)
		}
		answered := make(chan string, 3)
		go func() { b.node.Finish([]*Call{j}); answered <- "writer" }()
		go func() {
			v, _ := b.get(0, "cccc")
			answered <- "one key " + v
		}()
		go func() {
			saw, err := b.runJoint(false, "cccc", "b", "a")
			answered <- fmt.Sprint("several keys ", saw, err)
		}()
		synctest.Wait()
		if len(answered) != 0 {
			t.Errorf("%s is answered before the batch is durable", <-answered)
		}
		store.Release()
		got := map[string]bool{<-answered: true, <-answered: true, <-answered: true}
		if !got["writer"] || !got["one key 6"] || !got["several keys [6 6 0]<nil>"] {
			t.Errorf("answered %v", got)
		}
		if n, err := b.node.Keyspace().Size(keyspace.All, 0); n != 3 || err != nil {
			t.Errorf("%d keys are counted, %v", n, err)
		}
	})
}

// Each of two pipelines reads what the other one writes. They must wait for the batches, not for each other.
func TestJointsOfTwoPipelines(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		store := newHeldStore()
		b := start(t, store, 0)
		defer b.node.Close()
		store.held = true
		var read, write [2]*Call
		for i := range 2 {
			write[i], _ = joint(true, []string{"a", "zzzz"}[i], []string{"bb", "yyyyy"}[i])
			b.node.Start(write[i])
		}
		for i := range 2 {
			read[i], _ = joint(false, []string{"zzzz", "a"}[i], []string{"yyyyy", "bb"}[i])
			b.node.Start(read[i])
			go b.node.Finish([]*Call{read[i], write[i]})
		}
		synctest.Wait()
		store.Release()
		synctest.Wait() // a deadlock fails the test
	})
}

// findingOp is a Program that starts with the first of its keys, and finds the others one by one. Then it does the work of a sumOp.
type findingOp struct {
	sumOp
	hidden    []string
	onFind    func() // called before each load; may be nil
	elsewhere bool
	runs      int
	hadAll    bool // the last evaluation had the locks of all partitions
	stamp     object.Stamp
}

func (o *findingOp) Widen(bool)      {}
func (o *findingOp) Elsewhere() bool { return o.elsewhere }
func (o *findingOp) NeedsAll() bool  { return false }

func (o *findingOp) Reads() object.ReadSet {
	r := o.sumOp.Reads()
	r.Open = true
	return r
}

func (*findingOp) Needs() request.Needs     { return request.Needs{} }
func (*findingOp) Outcome() request.Outcome { return request.Outcome{} }

func (o *findingOp) Eval(in *object.Input, v *object.View, m *object.Mutation) {
	o.runs++
	o.elsewhere, o.hadAll, o.stamp = false, in.Keyspace != nil, in.Stamp
	for len(o.hidden) > 0 {
		o.keys, o.hidden = append(o.keys, o.hidden[0]), o.hidden[1:]
		if o.onFind != nil && !o.hadAll {
			o.onFind()
		}
		if err := in.Load(new(o.Reads())); err != nil {
			if o.elsewhere = errors.Is(err, object.ErrElsewhere); !o.elsewhere {
				m.ReadMore()
			}
			return
		}
	}
	o.sumOp.Eval(in, v, m)
}

func newFindingOp(keys ...string) *findingOp {
	return &findingOp{sumOp: sumOp{keys: keys[:1:1], write: true}, hidden: keys[1:]}
}

func (b *bench) runFinding(o *findingOp) {
	b.t.Helper()
	c, _ := joint(true)
	c.Op, c.Multi.Program = o, o
	b.run(c)
}

func TestProgramLocksPartitionsAsItFindsThem(t *testing.T) {
	synctest.Test(t, testProgramLocksPartitionsAsItFindsThem)
}

func testProgramLocksPartitionsAsItFindsThem(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	b.set(0, "b", "5", 0)
	synctest.Wait() // a partition that background work has locked costs another evaluation
	o := newFindingOp("cccc", "zzzzzzzzz", "b", "c", "dd")
	b.runFinding(o)
	if o.runs != 1 || fmt.Sprint(o.saw) != "[0 0 5 0 0]" {
		t.Errorf("%d evaluations, saw %v", o.runs, o.saw)
	}
	if saw, err := b.runJoint(false, o.keys...); saw != "[6 6 6 6 6]" || err != nil {
		t.Errorf("stored %s, %v", saw, err)
	}
	if n, err := b.node.Keyspace().Size(keyspace.All, 0); n != 5 || err != nil {
		t.Errorf("%d keys are counted, %v", n, err)
	}
}

// Another client writes to the further partition between the program's stamp and its lock. The write leaves no row that could show that.
func TestOvertakenProgramTakesALaterStamp(t *testing.T) {
	synctest.Test(t, testOvertakenProgramTakesALaterStamp)
}

func testOvertakenProgramTakesALaterStamp(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	var other object.Stamp
	o := newFindingOp("cccc", "b")
	o.onFind = func() {
		other = b.set(0, "b", "5", 0)
		b.del("b")
	}
	b.runFinding(o)
	if v, _ := b.get(0, "b"); v != "1" || o.runs != 2 || o.hadAll || !other.Before(o.stamp) {
		t.Errorf("value %q after %d evaluations; stamp %v, that of the other client %v", v, o.runs, o.stamp, other)
	}
}

func TestProgramThatIsAlwaysOvertakenGetsAllLocks(t *testing.T) {
	synctest.Test(t, testProgramThatIsAlwaysOvertakenGetsAllLocks)
}

func testProgramThatIsAlwaysOvertakenGetsAllLocks(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	o := newFindingOp("a", "bb", "ccc", "dddd", "eeeee", "ffffff")
	o.onFind = func() { b.set(0, "zzzzzzzzz", "5", 0) }
	b.runFinding(o)
	if v, _ := b.get(0, "ffffff"); v != "1" || o.runs != jointTries+1 || !o.hadAll {
		t.Errorf("value %q after %d evaluations; all locks: %v", v, o.runs, o.hadAll)
	}
}

// Each program holds the partition that the other program finds. Neither may wait for it.
func TestProgramsThatFindEachOthersPartitions(t *testing.T) {
	synctest.Test(t, testProgramsThatFindEachOthersPartitions)
}

func testProgramsThatFindEachOthersPartitions(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	var began, ended sync.WaitGroup
	began.Add(2)
	for _, o := range []*findingOp{newFindingOp("a", "zzzz"), newFindingOp("zzzz", "a")} {
		o.onFind = func() {
			began.Done()
			began.Wait()
		}
		ended.Go(func() { b.runFinding(o) })
	}
	ended.Wait()
	if saw, err := b.runJoint(false, "a", "zzzz"); saw != "[3 3]" || err != nil {
		t.Errorf("stored %s, %v", saw, err)
	}
}

func TestJointRefused(t *testing.T) { synctest.Test(t, testJointRefused) }

func testJointRefused(t *testing.T) {
	store := newHeldStore()
	b := start(t, store, 0)
	defer b.node.Close()
	if saw, err := b.runJoint(true, "a", "bb", "ccc"); saw != "[0 0 0]" || err != nil {
		t.Fatal(saw, err)
	}
	store.refuse = errBroken
	if _, err := b.runJoint(true, "a", "dddd"); !errors.Is(err, errBroken) {
		t.Errorf("the store refuses: %v", err)
	}
	store.refuse = nil
	if saw, err := b.runJoint(true, "a", "dddd"); saw != "[1 0]" || err != nil {
		t.Errorf("after that: %s %v", saw, err)
	}
	if n, err := b.node.Keyspace().Size(keyspace.All, 0); n != 4 || err != nil {
		t.Errorf("%d keys are counted, %v", n, err)
	}

	crowd := silent(t, newHeldStore(), 3, 0, raised)
	defer crowd.Close()
	c, o := joint(true, "a", "bb")
	j := c.newJoint()
	j.start(crowd)
	if !errors.Is(j.Err, ErrNotAlone) || o.saw != nil {
		t.Errorf("on a ring of three: %v, saw %v", j.Err, o.saw)
	}
}

// The caller expects a cluster, but the other nodes have left. Its calls run once each, and in order.
func TestDeferredCallsOfAStandaloneNode(t *testing.T) {
	synctest.Test(t, testDeferredCallsOfAStandaloneNode)
}

func testDeferredCallsOfAStandaloneNode(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	var calls [3]*Call
	var ops [3]*sumOp
	for i := range calls {
		calls[i], ops[i] = joint(true, "a", "bb")
		calls[i].Multi.Deferred = true
		b.node.Start(calls[i])
		if !calls[i].Pending() || ops[i].saw != nil {
			t.Fatalf("call %d has run in Start", i)
		}
	}
	b.node.Finish(calls[:])
	for i, want := range []string{"[0 0]", "[1 1]", "[3 3]"} {
		if c := calls[i]; fmt.Sprint(ops[i].saw) != want || c.Err != nil || c.Pending() || c.Multi.Partitions != 0 {
			t.Errorf("call %d saw %v, want %s; error %v", i, ops[i].saw, want, c.Err)
		}
	}
}

// flappingProgram makes its node's partitions refuse every joint operation, as if another node had just joined.
type flappingProgram struct{ node *Node }

func (f flappingProgram) Widen(standalone bool) {
	for i := range f.node.partitions {
		p := &f.node.partitions[i]
		p.mu.Lock()
		p.alone = !standalone
		p.mu.Unlock()
	}
}

func (flappingProgram) Elsewhere() bool { return false }
func (flappingProgram) NeedsAll() bool  { return false }

func TestCallGivesUpWhileNodesJoinAndLeave(t *testing.T) {
	synctest.Test(t, testCallGivesUpWhileNodesJoinAndLeave)
}

func testCallGivesUpWhileNodesJoinAndLeave(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	c, _ := joint(true, "a", "bb")
	c.Multi.Program = flappingProgram{b.node}
	b.node.Start(c)
	b.node.Finish([]*Call{c})
	c.Multi.Program.Widen(false)
	if _, stored := b.get(0, "a"); !errors.Is(c.Err, ErrRingChanging) || stored {
		t.Errorf("error %v, stored %v", c.Err, stored)
	}
}
