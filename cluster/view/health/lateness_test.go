package health

import (
	"testing"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	ms   = timing.Millisecond
	tick = 4 * ms
)

// world is a node with the peers 1 and 2, which answer after a delay unless they are frozen.
type world struct {
	*Lateness
	now      timing.Time
	delay    [3]timing.Time
	distance [3]timing.Time
	frozen   [3]bool
	busy     bool
	due      [3][]timing.Time
	probes   int
	needs    int // calls of NeedTick
}

func newWorld() *world {
	w := &world{now: 1000 * ms}
	w.Lateness = NewLateness(LatenessOptions{
		NeedTick:  func() { w.needs++ },
		Probe:     func(to object.NodeID) bool { w.probes++; w.owe(to); return true },
		Witnesses: func() []object.NodeID { return []object.NodeID{1, 2} },
		Distance:  func(id object.NodeID) timing.Time { return w.distance[id] },
		Busy:      func(object.NodeID) bool { return w.busy },
		OnOverdue: func(object.NodeID) {},
	})
	return w
}

func (w *world) owe(id object.NodeID) {
	w.due[id] = append(w.due[id], w.now+w.delay[id]+w.distance[id])
}

func (w *world) request(to object.NodeID) { w.Sending(to, &wire.Read{Header: wire.Header{ID: 1}}) }

// pass lets time pass, with a request to some peers in each tick.
func (w *world) pass(d timing.Time, asked ...object.NodeID) {
	for end := w.now + d; w.now < end; {
		for _, id := range asked {
			w.request(id)
			w.owe(id)
		}
		w.now += tick
		for id := range object.NodeID(3) {
			for !w.frozen[id] && len(w.due[id]) > 0 && w.due[id][0] <= w.now {
				w.due[id] = w.due[id][1:]
				w.Receiving(id, []wire.Message{new(wire.ReadReply)})
				w.Received(id)
			}
		}
		w.Tick(w.now)
	}
}

func TestFrozenPeerIsLateForAWhile(t *testing.T) {
	for name, asked := range map[string][]object.NodeID{"beside a busy peer": {1, 2}, "beside an idle peer": {1}} {
		w := newWorld()
		w.pass(100*ms, asked...)
		w.frozen[1] = true
		if w.pass(32*ms, asked...); !w.Overdue(1) || w.Late(2) {
			t.Fatalf("%s: overdue %t, the other peer is late %t", name, w.Overdue(1), w.Late(2))
		}
		w.frozen[1] = false
		if w.pass(100*ms, asked...); w.Overdue(1) || !w.Late(1) {
			t.Errorf("%s: after its answer, overdue %t and late %t", name, w.Overdue(1), w.Late(1))
		}
		if w.pass(firstHold, asked...); w.Late(1) {
			t.Errorf("%s: the peer stays late", name)
		}
	}
}

func TestRelapsesKeepAPeerLate(t *testing.T) {
	w := newWorld()
	for round := range 10 {
		w.frozen[1] = true
		w.pass(100*ms, 1, 2)
		w.frozen[1] = false
		if w.pass(1500*ms, 1, 2); w.Late(1) != (round >= 3) {
			t.Errorf("after pause %d: late %t", round, w.Late(1))
		}
	}
}

func TestNoVerdictWithoutAFaultOfOnePeer(t *testing.T) {
	for name, story := range map[string]func(*world){
		"all peers are frozen":     func(w *world) { w.frozen = [3]bool{true, true, true}; w.pass(600*ms, 1) },
		"all peers are slow":       func(w *world) { w.delay = [3]timing.Time{0, 150 * ms, 100 * ms}; w.pass(600*ms, 1, 2) },
		"the peer is far":          func(w *world) { w.distance[1] = 200 * ms; w.pass(600*ms, 1, 2) },
		"the peer has large work":  func(w *world) { w.frozen[1], w.busy = true, true; w.pass(600*ms, 1, 2) },
		"a request waits for keys": func(w *world) { w.request(1); w.pass(600*ms, 2) },
		"this node reads slowly":   func(w *world) { w.Receiving(1, nil); w.frozen[1] = true; w.pass(600*ms, 1, 2) },
		"this node has stood still": func(w *world) {
			w.frozen[1] = true
			w.pass(16*ms, 1, 2)
			w.now += 200 * ms
			w.pass(2*tick, 1, 2)
		},
	} {
		w := newWorld()
		if story(w); w.Verdicts() != 0 {
			t.Errorf("%s: %d verdicts", name, w.Verdicts())
		}
	}
}

func TestPromptRepliesCostNoProbe(t *testing.T) {
	w := newWorld()
	for range 20 {
		w.pass(tick, 1, 2)
		w.pass(100 * ms)
	}
	if w.probes != 0 {
		t.Errorf("%d probes", w.probes)
	}
}

func TestRequestsWithoutRepliesLetTheTickerRest(t *testing.T) {
	w := newWorld()
	w.request(1)
	w.request(2)
	w.pass(2 * longestUnprobed)
	w.needs = 0
	if w.pass(2 * gapsLast); w.needs != 0 || w.probes != 2 || w.Verdicts() != 0 {
		t.Errorf("%d more ticks were needed, after %d probes and %d verdicts", w.needs, w.probes, w.Verdicts())
	}
	w.frozen[1] = true
	if w.pass(32*ms, 1); !w.Overdue(1) {
		t.Error("the missing replies of the other peer hide a frozen peer")
	}
}

// TestJitter: links that stall by turns cause a verdict only until the detector has seen both stall.
func TestJitter(t *testing.T) {
	w := newWorld()
	stall := func(id object.NodeID) {
		w.frozen[id] = true
		w.pass(80*ms, 1, 2)
		w.frozen[id] = false
		w.pass(900*ms, 1, 2)
	}
	for range 10 {
		stall(1)
		stall(2)
	}
	if w.Verdicts() > 1 {
		t.Errorf("%d verdicts in 20 stalls", w.Verdicts())
	}
	w.pass(gapsLast, 1, 2)
	w.frozen[1] = true
	w.pass(32*ms, 1, 2)
	if !w.Overdue(1) {
		t.Error("a frozen peer is not overdue although the network has been calm")
	}
}

func TestFormerMemberIsForgotten(t *testing.T) {
	const former = 7
	w := newWorld()
	w.request(former)
	w.Down(former)
	w.pass(3*gapsLast, 1, 2)
	if peers := *w.peers.Load(); len(w.all) != 2 || len(peers) != 2 || peers[former] != nil {
		t.Errorf("%d peers are visited, of %v", len(w.all), peers)
	}
}
