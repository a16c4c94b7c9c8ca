package server

import (
	"errors"
	"strings"
	"testing"
)

func TestMulti(t *testing.T) {
	r := newRig(t)
	c := r.dialCluster()
	c.want("-ERR EXEC without MULTI", "EXEC")
	c.want("-ERR DISCARD without MULTI", "DISCARD")
	c.want("OK", "MULTI")
	c.want("-ERR MULTI calls can not be nested", "MULTI")
	c.want("QUEUED", "SET", "{t}a", "1")
	c.want("QUEUED", "INCR", "{t}a")
	c.want("QUEUED", "PING")
	c.want("QUEUED", "GET", "{t}a")
	c.want("QUEUED", "SET", "{t}a", "v", "BAD")
	c.want("QUEUED", "SELECT", "3")
	c.want("QUEUED", "DBSIZE")
	c.want("QUEUED", "DEL", "{t}a")
	c.want(`[OK :2 PONG "2" -ERR syntax error OK :0 :0]`, "EXEC")
	c.want("OK", "SELECT", "0")
	c.want(":1", "DEL", "{t}a")

	c.want("OK", "MULTI")
	c.want("QUEUED", "SET", "a", "1")
	c.want("-ERR WATCH inside MULTI is not allowed", "WATCH", "a")
	c.want("-ERR wrong number of arguments for 'get' command", "GET")
	c.want("-EXECABORT Transaction discarded because of previous errors.", "EXEC")
	c.want("nil", "GET", "a")

	c.want("OK", "MULTI")
	c.want("QUEUED", "SET", "a", "1")
	c.want("OK", "DISCARD")
	c.want("nil", "GET", "a")
	c.want("OK", "MULTI")
	c.want("[]", "EXEC")
}

// On a ring of one node a transaction is atomic, whatever its keys.
func TestMultiOverSlots(t *testing.T) {
	r := newRig(t)
	f := r.dialForward()
	f.want("OK", "MULTI")
	f.want("QUEUED", "SET", "a", "1")
	f.want("QUEUED", "SET", "b", "2")
	f.want("QUEUED", "MGET", "b", "a", "zz")
	f.want("QUEUED", "SELECT", "2")
	f.want("QUEUED", "SET", "a", "other")
	f.want("QUEUED", "FLUSHDB")
	f.want("QUEUED", "GET", "a")
	f.want("QUEUED", "SELECT", "0")
	f.want("QUEUED", "MSETNX", "{t}1", "1", "{t}2", "2")
	f.want("QUEUED", "GET", "b")
	f.want(`[OK OK ["2" "1" nil] OK OK OK nil OK :1 "2"]`, "EXEC")
	if n := r.dialForward().info("transactions_over_slots"); n != "0" {
		t.Errorf("%s transactions were split", n)
	}
	f.want("OK", "MULTI")
	f.want("QUEUED", "RENAME", "a", "b")
	f.want("QUEUED", "INCR", "b")
	f.want("QUEUED", "COPY", "b", "c", "DB", "4")
	f.want("[OK :2 :1]", "EXEC")
}

func TestWatch(t *testing.T) {
	r := newRig(t)
	a, b := r.dialCluster(), r.dialForward()
	a.want("OK", "SET", "k", "1")
	a.want("OK", "WATCH", "k")
	a.want("OK", "MULTI")
	a.want("QUEUED", "SET", "k", "mine")
	b.want("OK", "SET", "k", "theirs")
	a.want("nilarray", "EXEC")
	a.want(`"theirs"`, "GET", "k")

	a.want("OK", "WATCH", "k")
	a.want("OK", "MULTI")
	a.want("QUEUED", "SET", "k", "mine")
	a.want("[OK]", "EXEC")

	a.want("OK", "WATCH", "k")
	b.want(":1", "DEL", "k")
	a.want("OK", "UNWATCH")
	a.want("OK", "MULTI")
	a.want("QUEUED", "SET", "k", "again")
	a.want("[OK]", "EXEC")

	// A watched key that has not changed, and a queue of commands that are not on keys.
	a.want("OK", "WATCH", "k")
	b.want(":1", "EXPIRE", "k", "100")
	a.want("OK", "MULTI")
	a.want("QUEUED", "PING")
	a.want("nilarray", "EXEC")
	a.want("OK", "WATCH", "k")
	b.want(":1", "PERSIST", "k")
	a.want("OK", "MULTI")
	a.want("nilarray", "EXEC")

	// Keys in several slots, watched by two commands.
	for _, touched := range []string{"", "a", "b", "c"} {
		b.want("OK", "WATCH", "a", "b")
		b.want("OK", "WATCH", "c")
		if touched != "" {
			a.want("OK", "SET", touched, touched)
		}
		b.want("OK", "MULTI")
		b.want("QUEUED", "SET", "d", "after "+touched)
		b.want("QUEUED", "GET", "e")
		want := "nilarray"
		if touched == "" {
			want = "[OK nil]"
		}
		b.want(want, "EXEC")
	}
	b.want(`"after "`, "GET", "d")
}

func TestStoreErrors(t *testing.T) {
	full := errors.New("full")
	r := newRig(t)
	c := r.dialCluster()
	c.want("OK", "SET", "k", "v")
	r.store.setFailure(full)
	if got := show(c.do("GET", "k")); !strings.HasPrefix(got, "-MISCONF") {
		t.Errorf("GET from a broken store: %s", got)
	}
	c.want("OK", "MULTI")
	c.want("QUEUED", "GET", "k")
	if got := show(c.do("EXEC")); !strings.HasPrefix(got, "-MISCONF") {
		t.Errorf("EXEC on a broken store: %s", got)
	}
	r.store.setFailure(nil)
	c.want(`"v"`, "GET", "k")
}
