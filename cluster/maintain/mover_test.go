package maintain

import (
	"cmp"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/test/coretest"
)

// newTestMover gives a Mover the parts that its test does not look at.
func newTestMover(t *testing.T, o MoverOptions) *Mover {
	o.Bandwidth = cmp.Or(o.Bandwidth, NewBandwidth(0))
	o.Outbox = coretest.NewOutbox(1, 0)
	o.Load.Asks = ask.New(t.Context(), ask.Options{})
	o.Background = func() func() { return func() {} }
	return NewMover(o)
}

// A report that the keeper did not take is repeated. Otherwise no node would ever learn that a copy is done.
func TestProgressIsReportedAgain(t *testing.T) {
	full, taken := true, 0
	m := newTestMover(t, MoverOptions{CatalogSettled: func(ring.Epoch) bool { return false }, Report: func(epoch.Progress) bool {
		if !full {
			taken++
		}
		return !full
	}})
	m.work = work{epoch: 3, owner: true}
	if !m.report(time.Unix(1, 0)) || m.reported.Epoch != 0 {
		t.Fatalf("lost, and not to be repeated: %+v", m.reported)
	}
	full = false
	if m.report(time.Unix(2, 0)) || m.reported.Epoch != 3 || taken != 1 {
		t.Fatalf("not reported: %+v", m.reported)
	}
}

func TestIdleTime(t *testing.T) {
	m := newTestMover(t, MoverOptions{})
	w, now := &m.work, time.Unix(1, 0)
	for i, step := range []struct {
		change  func()
		minutes time.Duration
	}{
		{func() { *w = work{epoch: 3, stage: ring.Copying, copies: []int{1, 2}} }, 0},
		{func() {}, 1},
		{func() { w.copies = []int{2, 1} }, 2},
		{func() { w.bytes++ }, 0},
		{func() { w.copies = nil }, 0},
		{func() {}, 1}, // the change waits for another node
		{func() { *w = work{epoch: 5, stage: ring.Stable} }, 0},
		{func() {}, 0},
	} {
		now = now.Add(time.Minute)
		step.change()
		m.report(now)
		if got := m.Status().Idle(now); got != step.minutes*time.Minute {
			t.Errorf("step %d: idle for %v", i, got)
		}
	}
}

// 10 MB are left, and move at 1 MB a second. The time to go is right or unknown, also during and after a stall.
func TestTimeToGo(t *testing.T) {
	m := newTestMover(t, MoverOptions{})
	w, now := &m.work, time.Unix(1, 0)
	*w = work{epoch: 3, stage: ring.Copying, copies: make([]int, 10), done: 1, doneBytes: 1e6}
	run := func(d time.Duration, rate uint64) time.Duration {
		for range d / moveRest {
			now, w.bytes = now.Add(moveRest), w.bytes+rate/uint64(time.Second/moveRest)
			m.report(now)
			if eta := m.Status().ETA; eta >= 0 && (eta < 9*time.Second || eta > 15*time.Second) {
				t.Fatalf("%v to go", eta)
			}
		}
		return m.Status().ETA
	}
	if run(5*time.Second, 1e6) < 0 || run(time.Minute, 0) >= 0 || run(5*time.Second, 1e6) < 0 {
		t.Error("the time to go is not known exactly while data moves")
	}
	w.copies, w.closedCopies = nil, 10
	if run(moveRest, 0) >= 0 {
		t.Error("closed partitions have a time to go")
	}
}

// unserved is a node that serves none of its partitions.
type unserved struct {
	Node
	ring *ring.Ring
}

func (n unserved) Ring() *ring.Ring        { return n.ring }
func (unserved) Lock(int, func(Partition)) {}

// A node that has moved all its partitions is neither copied nor empty before the catalog has moved too.
func TestProgressWaitsForCatalog(t *testing.T) {
	r, err := ring.Build([]ring.Node{{ID: 1, Weight: 1}}, ring.Options{Replicas: 1, SlotsPerPartition: 1024})
	if err != nil {
		t.Fatal(err)
	}
	settled := false
	m := newTestMover(t, MoverOptions{
		Node: unserved{ring: r}, CatalogSettled: func(ring.Epoch) bool { return settled }, Report: func(epoch.Progress) bool { return true },
	})
	m.work = work{epoch: 3, stage: ring.Copying}
	if m.report(time.Unix(1, 0)); m.reported.Copied != 0 || m.reported.Empty != 0 {
		t.Fatalf("too early: %+v", m.reported)
	}
	settled = true
	if m.report(time.Unix(2, 0)); m.reported.Copied != 3 || m.reported.Empty != 3 {
		t.Fatalf("not reported: %+v", m.reported)
	}
}

func TestBucket(t *testing.T) {
	var b bucket
	now := time.Now()
	b.setRate(now, 1000)
	if w := b.wait(now); w != 0 {
		t.Errorf("the first byte waits %v", w)
	}
	moved := 0
	for at := now; at.Before(now.Add(10 * time.Second)); at = at.Add(time.Millisecond) {
		if b.wait(at) == 0 {
			b.take(at, 250)
			moved += 250
		}
	}
	if moved < 9500 || moved > 10500 {
		t.Errorf("%d bytes in 10 s at 1000 a second", moved)
	}
}

func TestBucketFollowsItsRate(t *testing.T) {
	var b bucket
	now := time.Now()
	b.take(now, 1<<40) // without a limit
	b.setRate(now, 1000)
	if w := b.wait(now); w != 0 {
		t.Errorf("a new limit waits %v for earlier bytes", w)
	}
	b.take(now, 1000)
	b.setRate(now, 2000)
	if w := b.wait(now); w != time.Second/2 {
		t.Errorf("1000 bytes at 2000 a second wait %v", w)
	}
}
