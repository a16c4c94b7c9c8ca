package server_test

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// A long reply is written piece by piece, in the same form as a short one.
func TestLongReplyOfPairs(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Do("HELLO", "3")
	long := strings.Repeat("x", server.DirectBulk)
	for _, value := range []string{"v", long} {
		c.Do("HSET", "h", "a", value)
		c.Want(`[["a" "`+value+`"] ["a" "`+value+`"]]`, "HRANDFIELD", "h", "-2", "WITHVALUES")
		c.Want(`{"a" "`+value+`"}`, "HGETALL", "h")
	}
}

// Messages and long replies do not mix, and messages stay in order, while many publish.
func TestPushesBetweenReplies(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialCluster()
	c.Do("HELLO", "3")
	long := strings.Repeat("v", 3*server.DirectBulk)
	c.Want("OK", "SET", "long", long)
	c.Want(`["subscribe" "a" :1]`, "SUBSCRIBE", "a")
	const publishers, each = 4, 300
	var all sync.WaitGroup
	for i := range publishers {
		p := r.DialCluster()
		all.Go(func() {
			for n := range each {
				p.Want(":1", "PUBLISH", "a", fmt.Sprintf("%d %d", i, n))
			}
		})
	}
	asked, answered := 0, 0
	next := make([]int, publishers)
	for messages := 0; messages < publishers*each || answered < asked; {
		if asked == answered && messages < publishers*each {
			c.Send(append(servertest.Encode("MGET", "long", "long"), servertest.Encode("GET", "long")...))
			asked += 2
		}
		v, err := c.Read()
		switch {
		case err != nil:
			t.Fatal(err)
		case len(v.Elems) == 3:
			messages++
			from, n, _ := strings.Cut(v.Elems[2].Str, " ")
			i, _ := strconv.Atoi(from)
			if n != strconv.Itoa(next[i]) {
				t.Fatalf("message %s of publisher %d, want %d", n, i, next[i])
			}
			next[i]++
		case len(v.Elems) == 2 && v.Elems[0].Str == long && v.Elems[1].Str == long, v.Str == long:
			answered++
		default:
			t.Fatalf("a reply of %d bytes, %d elements", len(v.Str), len(v.Elems))
		}
	}
	all.Wait()
}

// As in Redis, the invalidation of a client's own write follows that reply directly, in the same write to the socket.
func TestOwnWriteIsInvalidatedWithItsReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		c := r.DialRESP3(r.ForwardAddr)
		s := r.Srv.Sessions().Find(c.Do("CLIENT", "ID").Int)
		c.Want("OK", "CLIENT", "TRACKING", "ON")
		c.Want("nil", "GET", "k")
		synctest.Wait()
		before := s.Conn().Writes()
		c.Send(slices.Concat(servertest.Encode("SET", "k", "1"), servertest.Encode("PING"), servertest.Encode("GET", "k"), servertest.Encode("DEL", "k")))
		for _, want := range []string{"OK", forgetK, "PONG", `"1"`, ":1", forgetK} {
			c.Next(want)
		}
		synctest.Wait()
		if writes := s.Conn().Writes() - before; writes != 1 {
			t.Errorf("%d writes", writes)
		}
		c.Want("OK", "FLUSHALL")
		c.Next(`["invalidate" nil]`)
	})
}

const forgetK = `["invalidate" ["k"]]`
