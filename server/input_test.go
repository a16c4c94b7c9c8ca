package server

import (
	"bytes"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server/conn"
)

// serveAndOverwrite serves one batch. If its input may be used again, it overwrites the arguments as the next batch would.
func serveAndOverwrite(s *Session, batch string) (reused bool) {
	var cmds [][][]byte
	text := []byte(batch)
	for line := range bytes.SplitSeq(text, []byte(";")) {
		cmds = append(cmds, bytes.Fields(line))
	}
	reused = s.ServeNow(cmds) == conn.Recycle
	if reused {
		clear(text)
	}
	return reused
}

func TestInputIsReusedOnlyIfNothingKeepsIt(t *testing.T) {
	r := newRig(t, func(o *Options) { o.Settings.SlowlogSlowerThan = 0 })
	c, subscriber := r.dialForward(), r.dialForward()
	r.configure(func(s *Settings) { s.KeyEvents = "E$" })
	subscriber.do("SUBSCRIBE", "__keyevent@0__:append")
	s := r.srv.NewSession(PlainMode)
	for _, step := range []struct {
		batch  string
		reused bool
	}{
		{"SET first one;SET second two EX 100;APPEND first more;INCR n;GET first;DEL n", true},
		{"WATCH first;GET first", false},
		{"MULTI", false},
		{"SET queued three", false},
		{"EXEC;GET first", false},
		{"HSET h f v", false},
		{"EXPIRE first 100", true},
	} {
		if got := serveAndOverwrite(s, step.batch); got != step.reused {
			t.Errorf("%s: input reused: %v", step.batch, got)
		}
	}
	for key, want := range map[string]string{"first": "onemore", "second": "two", "queued": "three"} {
		if got := c.do("GET", key).Str; got != want {
			t.Errorf("%s is %q, want %q", key, got, want)
		}
	}
	if event, err := subscriber.read(); err != nil || !strings.Contains(show(event), "first") {
		t.Errorf("event %s, %v", show(event), err)
	}
	if log := show(c.do("SLOWLOG", "GET", "100")); !strings.Contains(log, "more") {
		t.Errorf("the slow log has lost an argument: %s", log)
	}
}

// A write is answered before the last replica has it, and may become a hint later.
func TestInputIsNotReusedOnARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		for i, r := range newTown(t, 3, 3).servers {
			if serveAndOverwrite(r.srv.NewSession(PlainMode), "SET k v") {
				t.Errorf("node %d reuses the input", i)
			}
		}
	})
}

func TestQueuedCommandKeepsItsBorrowedInput(t *testing.T) {
	r := newRig(t)
	c, other := r.dialForward(), r.dialForward()
	for range 20 {
		c.want("OK", "SET", "k", "old")
		c.send(append(encode("MULTI"), encode("SET", "k", "new")...))
		c.next("OK")
		c.next("QUEUED")
		other.want("OK", "SET", "other", "0123456789")
		c.do("EXEC")
		if got := c.do("GET", "k").Str; got != "new" {
			t.Fatalf("the transaction has left %q", got)
		}
	}
}
