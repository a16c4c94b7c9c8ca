package server

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/conn"
)

// The memory that the server holds for a client is shown for that client.
func TestClientMemory(t *testing.T) {
	r := newRig(t)
	c, busy := r.dialForward(), r.dialForward()
	s := r.sessionOf(busy)
	if m := s.Memory(); m.Query != 0 || m.Room != conn.ReadBufferSize || m.Multi != 0 || m.Output != 0 || m.FD < 3 || m.Total < conn.ReadBufferSize {
		t.Errorf("at rest: %+v", m)
	}
	long := strings.Repeat("v", 100_000)
	whole := encode("SET", "k", long)
	busy.send(whole[:len(whole)-1])
	eventually(t, "the unfinished command is shown", func() bool { return c.info("client_recent_max_input_buffer") == strconv.Itoa(len(whole)-1) })
	busy.send(whole[len(whole)-1:])
	busy.next("OK")
	if m := s.Memory(); m.Query != 0 || m.Room != conn.ReadBufferSize {
		t.Errorf("once it was served: %+v", m)
	}
	busy.want("OK", "MULTI")
	busy.want("QUEUED", "SET", "k", long)
	if m := s.Memory(); m.Multi < 100_000 {
		t.Errorf("in MULTI: %+v", m)
	}
	busy.want("OK", "DISCARD")
	for range 100 {
		busy.send(encode("GET", "k"))
	}
	busy.send([]byte(strings.Repeat("GET k\r\n", 1000)))
	eventually(t, "the reply that waits is shown", func() bool { m := s.Memory(); return m.Output >= 100_000 && m.Writing })
}

// Clients that CLIENT PAUSE holds back are shown as blocked.
func TestPausedAreBlocked(t *testing.T) {
	r := newRig(t)
	c, held := r.dialForward(), r.dialForward()
	c.want("OK", "CLIENT", "PAUSE", "3600000", "WRITE")
	held.send(encode("SET", "k", "v"))
	eventually(t, "one is blocked", func() bool { return c.info("blocked_clients") == "1" })
	if list := c.do("CLIENT", "LIST").Str; !strings.Contains(list, " flags=b ") {
		t.Errorf("no client is shown as blocked:\n%s", list)
	}
	c.want("OK", "CLIENT", "UNPAUSE")
	held.next("OK")
	if n := c.info("blocked_clients"); n != "0" {
		t.Errorf("%s are blocked", n)
	}
}
