package raw

import (
	"bufio"
	"cmp"
	"fmt"
	"net"
	"slices"
	"sync"
	"testing"
	"time"
)

// serveLines answers each line on one connection with reply, or with the line itself if reply is empty.
func serveLines(t *testing.T, reply string) (addr string) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var server sync.WaitGroup
	t.Cleanup(func() { _ = l.Close(); server.Wait() })
	server.Go(func() {
		if conn, err := l.Accept(); err == nil {
			for lines := bufio.NewScanner(conn); lines.Scan(); {
				_, _ = fmt.Fprintf(conn, "%s\r\n", cmp.Or(reply, lines.Text()))
			}
			_ = conn.Close()
		}
	})
	return l.Addr().String()
}

// parityRouter has one slot for even tags, and one for odd tags.
type parityRouter struct {
	targets [2]int
	moves   int
}

func (r *parityRouter) Target(tag int64) int { return r.targets[tag%2] }

func (r *parityRouter) Follow(tag int64, addr string) bool {
	target := slices.Index([]string{"self", "owner"}, addr)
	if target >= 0 {
		r.targets[tag%2], r.moves = target, r.moves+1
	}
	return target >= 0
}

func TestRouterFollowsMoved(t *testing.T) {
	const count = 10
	for to, want := range map[string]struct{ moves, errors int }{"owner": {2, 0}, "stranger": {0, count}, "self": {count * maxHops, count}} {
		c, err := Dial([]string{serveLines(t, "-MOVED 1 "+to), serveLines(t, "")}, 2)
		if err != nil {
			t.Fatal(err)
		}
		requests, router := new(numbers), new(parityRouter)
		res, err := c.Run(t.Context(), Load{Requests: []Requests{requests, requests}, Pipeline: 1, Count: count, Interval: time.Millisecond, Router: router})
		c.Close()
		if err = cmp.Or(err, res.CheckValues()); err != nil || res.Done != count || int(res.errors) != want.errors || router.moves != want.moves {
			t.Errorf("MOVED to %s: %d replies, %d errors, %d moves, %v; want %+v", to, res.Done, res.errors, router.moves, err, want)
		}
	}
}

func TestSpanEndsAnOpenLoop(t *testing.T) {
	c, err := Dial([]string{serveLines(t, "")}, 1)
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close()
	res, err := c.Send(t.Context(), Load{Requests: []Requests{new(numbers)}, Pipeline: 1, Count: 1000, Interval: time.Millisecond, Span: 5 * time.Millisecond})
	if err != nil || res.Done > 5 {
		t.Errorf("%d replies, %v", res.Done, err)
	}
}
