package raw

import (
	"errors"
	"fmt"
	"io"
	"net"
	"sync"
	"testing"
	"time"
)

func TestPacerKeepsItsScheduleWhileConnectionsAreBusy(t *testing.T) {
	begin := time.Unix(0, 0)
	p := &pacer{interval: time.Second, tick: time.Second, begin: begin, free: make(chan int, 1)}
	p.release(7)
	step := func(now, want time.Duration) {
		t.Helper()
		conn, due, ok := p.next(begin.Add(now))
		if ok != (want >= 0) || ok && (conn != 7 || due.Sub(begin) != want) {
			t.Errorf("at %s: connection %d, due at %s, %v; want %s", now, conn, due.Sub(begin), ok, want)
		}
	}
	step(0, 0)
	p.release(7)
	step(time.Second-1, -1) // not yet due
	step(time.Second, time.Second)
	step(time.Minute, -1) // no connection is free
	p.release(7)
	step(time.Minute, 2*time.Second)
}

func TestPacerRoundsDownToTicks(t *testing.T) {
	p := &pacer{interval: 4, tick: 10, free: make(chan int, 1)}
	for n, want := range []time.Duration{0, 0, 0, 10, 10, 20} {
		p.release(0)
		if _, due, ok := p.next(p.begin.Add(want)); !ok || due.Sub(p.begin) != want {
			t.Fatalf("pipeline %d is due at %s, want %s", n, due.Sub(p.begin), want)
		}
	}
}

// numbers are requests that an echo server answers rightly, except for number wrong.
type numbers struct{ next, wrong int64 }

func (n *numbers) Append(dst []byte) ([]byte, int64) {
	n.next++
	return fmt.Appendf(dst, ":%d\r\n", n.next), n.next
}

func (n *numbers) Expects(tag int64, reply []byte) bool {
	return tag != n.wrong && string(reply) == fmt.Sprintf(":%d\r\n", tag)
}

func TestEachReplyGetsTheTagOfItsRequest(t *testing.T) {
	const conns = 3
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var echoes sync.WaitGroup
	defer echoes.Wait()
	defer func() { _ = l.Close() }()
	for range conns {
		echoes.Go(func() {
			if conn, err := l.Accept(); err == nil {
				_, _ = io.Copy(conn, conn)
				_ = conn.Close()
			}
		})
	}
	c, err := Dial([]string{l.Addr().String()}, conns)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	for _, interval := range []time.Duration{0, time.Millisecond, 0} {
		for _, wrong := range []int64{0, 42} {
			res, err := c.Send(t.Context(), Load{Requests: []Requests{&numbers{wrong: wrong}}, Pipeline: 4, Count: 50, Interval: interval})
			if res.Done != 50 || res.wrong != min(wrong, 1) || errors.Is(err, ErrReplies) != (wrong > 0) {
				t.Errorf("interval %s, wrong number %d: %d replies, %d wrong, %v", interval, wrong, res.Done, res.wrong, err)
			}
		}
	}
}
