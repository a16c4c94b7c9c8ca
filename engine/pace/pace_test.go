//go:build unix

package pace

import (
	"os"
	"runtime"
	"sync"
	"sync/atomic"
	"testing"
	"time"
)

// On one processor a request that has arrived is served before the worker's next turn.
func TestRequestsComeBetweenTurns(t *testing.T) {
	defer runtime.GOMAXPROCS(runtime.GOMAXPROCS(1))
	p := New(func() float64 { return 1 }, 1)
	defer p.Close()
	in, out, err := os.Pipe()
	if err != nil {
		t.Fatal(err)
	}
	var served atomic.Int64
	var server sync.WaitGroup
	defer server.Wait()
	defer out.Close()
	server.Go(func() {
		defer in.Close()
		for b := make([]byte, 1); ; served.Add(1) {
			if _, err := in.Read(b); err != nil {
				return
			}
		}
	})
	const requests = 200
	late := 0
	for i := range int64(requests) {
		if _, err := out.Write([]byte{0}); err != nil {
			t.Fatal(err)
		}
		if p.wait(1); served.Load() <= i {
			late++
		}
		for served.Load() <= i { // so that one delay of the reader counts only once
			time.Sleep(time.Millisecond)
		}
	}
	if late > requests/2 { // the kernel may hold the reader's thread up now and then
		t.Errorf("%d of %d requests waited for another turn", late, requests)
	}
}

func TestWorkersGoOnAfterClose(t *testing.T) {
	p := New(func() float64 { return 1 }, 1)
	var workers sync.WaitGroup
	for weight := 1; weight <= 4; weight++ {
		workers.Go(func() {
			for i := range 200 {
				if i == 100 {
					p.Close()
				}
				if turn := p.wait(weight); turn < shortestTurn/10*time.Duration(weight) {
					t.Errorf("weight %d of 10 got %v", weight, turn)
				}
			}
		})
	}
	workers.Wait()
}

func TestTurns(t *testing.T) {
	const ms = time.Millisecond
	for _, c := range []struct {
		name                string
		usual, waited, want time.Duration
	}{
		{"idle", 0, 0, shortestTurn},
		{"a share of the wait", 3 * ms, 3 * ms, 3 * ms / 2},
		{"after a stall", 3 * ms, 9 * ms, shortestTurn},
		{"long waits count in part", 50 * ms, 50 * ms, longestWait / 2},
	} {
		w := waits{c.usual}
		if got := w.turn(c.waited, 0.5); got != c.want {
			t.Errorf("%s: %v, want %v", c.name, got, c.want)
		}
	}
}

func TestWideTurns(t *testing.T) {
	turn := turn{weights: 8, length: 800}
	for width, want := range map[int]time.Duration{1: 100, 4: 400, 16: 800} {
		if got := turn.part(1, width); got != want {
			t.Errorf("width %d: got %v, want %v", width, got, want)
		}
	}
}
