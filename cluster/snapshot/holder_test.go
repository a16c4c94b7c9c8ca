package snapshot

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memnet"
)

// idleNode counts what a Holder has taken and not given back. It is its own Pause and its own rows.
type idleNode struct {
	object.Snapshot
	Pause
	held chan struct{}
}

func (n idleNode) AwaitQuiet(context.Context) error { return nil }
func (n idleNode) Copying()                         {}
func (n idleNode) Kept() error                      { return nil }
func (n idleNode) End()                             { <-n.held }

func (n idleNode) Close() error {
	<-n.held
	return nil
}

func (n idleNode) take() idleNode {
	n.held <- struct{}{}
	return n
}

// openUpTo returns a holder that has done the steps of the snapshot 1 up to a last step.
func openUpTo(t *testing.T, last step) (*Holder, idleNode) {
	network := memnet.New(t, 3, ring.Options{Replicas: 3, SlotsPerPartition: 1024})
	t.Cleanup(network.Close)
	n, r := idleNode{held: make(chan struct{}, 3)}, network.Ring
	h := NewHolder(t.Context(), Options{
		Asks: ask.New(t.Context(), ask.Options{}), Ring: func() *ring.Ring { return r },
		Reachable: func(object.NodeID) bool { return true }, DiskFull: func() bool { return false },
		HoldFlushes: func(context.Context) (func(), error) { return n.take().End, nil },
		Pause:       func(time.Duration) Pause { return n.take() },
		Copy:        func() Copy { return Copy{Rows: n.take(), Ring: r} },
	})
	t.Cleanup(h.Wait)
	for s := stepOpen; s <= last; s++ {
		if _, err := h.answer(0, encodeQuestion(s, 1, nil)); err != nil {
			t.Fatal(err)
		}
	}
	return h, n
}

func TestLeaderFallsSilent(t *testing.T) {
	for last := stepOpen; last <= stepResume; last++ {
		synctest.Test(t, func(t *testing.T) {
			h, n := openUpTo(t, last)
			time.Sleep(stepLease + time.Second)
			if last == stepResume {
				time.Sleep(readLease - stepLease)
			}
			if _, err := h.answer(0, encodeQuestion(stepRenew, 1, nil)); !errors.Is(err, errUnknown) || len(n.held) > 0 {
				t.Errorf("after the step %d: %v, and %d things are held", last, err, len(n.held))
			}
		})
	}
}

func TestSlowReaderLosesItsSnapshot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, n := openUpTo(t, stepResume)
		var err error
		began := time.Now()
		for err == nil && time.Since(began) < 2*maxAge {
			time.Sleep(readLease / 2)
			_, err = h.answer(0, encodeQuestion(stepRenew, 1, nil))
		}
		if !errors.Is(err, errTooOld) || time.Since(began) < maxAge || len(n.held) > 0 {
			t.Errorf("after %v: %v, and %d things are held", time.Since(began), err, len(n.held))
		}
	})
}

func TestMalformedQuestions(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h, n := openUpTo(t, stepPause)
		for _, question := range [][]byte{nil, {byte(stepRead)}, encodeQuestion(stepRead, 1, nil), encodeQuestion(stepQuiet, 1, nil)} {
			if _, err := h.answer(0, question); !errors.Is(err, ask.ErrMalformed) {
				t.Errorf("%x: %v", question, err)
			}
		}
		if len(n.held) > 0 {
			t.Error("the pause outlasts a step out of order")
		}
	})
}
