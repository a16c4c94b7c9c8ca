package server

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// A pushed element belongs to the client that already waits for it.
func TestPopsYieldToWaiters(t *testing.T) {
	onEachLayout(t, func(t *testing.T, standalone bool, dial func(int) *client) {
		waiter, pusher, other := dial(0), dial(1), dial(0)
		pusher.want("OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
		for _, x := range []struct {
			wait, push, pop, popped, got string
			standaloneOnly               bool
		}{
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "LPOP l", popped: "nil", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH l a b", pop: "LPOP l", popped: `"b"`, got: `["l" "a"]`},
			{wait: "BRPOP none l 0", push: "RPUSH l a", pop: "BLPOP l 0.01", popped: "nilarray", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "BLPOP none l 0.01", popped: "nilarray", got: `["l" "a"]`},
			{wait: "BLMOVE l m LEFT LEFT 0", push: "RPUSH l a", pop: "RPOPLPUSH l n", popped: "nil", got: `"a"`},
			{wait: "BLMPOP 0 1 l LEFT", push: "MULTI; RPUSH l a; SET k v; EXEC", pop: "LMPOP 1 l LEFT", popped: "nilarray", got: `["l" ["a"]]`},
			{wait: "BLPOP l 0", push: "EVAL redis.call('rpush',KEYS[1],'a') 1 l", pop: "MULTI; LPOP l; EXEC", popped: "[nil]", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH n a; LMOVE n l LEFT LEFT", pop: "RPOP l", popped: "nil", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH n a; RENAME n l", pop: "RPOP l", popped: "nil", got: `["l" "a"]`},
			{wait: "BLPOP l 0", push: "MULTI; RPUSH l a; LPOP l; EXEC; RPUSH l b", pop: "LPOP l", popped: "nil", got: `["l" "b"]`},
			{wait: "BZPOPMIN z 0", push: "ZADD z 1 a", pop: "ZPOPMIN z", popped: "[]", got: `["z" "a" "1"]`},
			{wait: "BZMPOP 0 1 z MIN", push: "ZADD z 1 a", pop: "ZMPOP 1 z MAX", popped: "nilarray", got: `["z" [["a" "1"]]]`},
			{wait: "XREADGROUP GROUP g first BLOCK 0 STREAMS s >", push: "XADD s * f a", pop: "XREADGROUP GROUP g second STREAMS s >", popped: "nilarray", got: `["f" "a"]`},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "LLEN l", popped: ":0", got: `["l" "a"]`, standaloneOnly: true},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "DEL l k2", popped: ":0", got: `["l" "a"]`, standaloneOnly: true},
			{wait: "BLPOP l 0", push: "LPUSH l a; LPUSH l b", pop: "LPOP l", popped: `"b"`, got: `["l" "a"]`, standaloneOnly: true},
			{wait: "BLPOP l 0", push: "RPUSH l a", pop: "EVAL return(redis.call('lpop',KEYS[2])) 2 k l", popped: "nil", got: `["l" "a"]`, standaloneOnly: true},
		} {
			for _, samePipeline := range []bool{true, false} {
				if x.standaloneOnly && !standalone {
					continue
				}
				waiter.sendAll(x.wait)
				synctest.Wait()
				began, popped := time.Now(), ""
				if samePipeline {
					popped = pusher.pipelined(x.push + "; " + x.pop)
				} else {
					pusher.pipelined(x.push)
					popped = other.pipelined(x.pop)
				}
				if !strings.HasSuffix(popped, x.popped) {
					t.Fatalf("%s | %s; %s: %s, want %s", x.wait, x.push, x.pop, popped, x.popped)
				}
				if got, err := waiter.read(); err != nil || !strings.Contains(show(got), x.got) {
					t.Fatalf("%s | %s; %s: the waiter got %s, %v; want %s", x.wait, x.push, x.pop, show(got), err, x.got)
				}
				if took := time.Since(began); took > 100*time.Millisecond { // in virtual time
					t.Errorf("%s | %s; %s: a timer has ended the wait, after %v", x.wait, x.push, x.pop, took)
				}
			}
		}
	})
}

// All waiters go before a later pop, and a pop of an empty key waits for no timer.
func TestPopsYieldToEachWaiter(t *testing.T) {
	onEachLayout(t, func(t *testing.T, _ bool, dial func(int) *client) {
		c, waiters := dial(1), []*client{dial(0), dial(1), dial(0), dial(1)}
		for _, w := range waiters {
			w.sendAll("BLPOP l 0")
			<-time.After(time.Millisecond)
		}
		<-time.After(20 * time.Second) // longer than other nodes remember one announcement
		synctest.Wait()
		began := time.Now()
		c.wantPipelined("nil; :3; nil; nil", "LPOP l; RPUSH l a b c; LPOP l; LPOP l")
		c.wantPipelined(`:2; "e"`, "RPUSH l d e; LPOP l")
		for i, w := range waiters {
			w.next(`["l" "` + "abcd"[i:i+1] + `"]`)
		}
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("a timer has ended the wait, after %v", took)
		}
	})
}

// A waiter whose node has stopped answering delays pops only once.
func TestSilentWaiterBlocksNobody(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newSettledTown(t, 4, 3)
		homes, other := w.replicasOf("l")
		c := w.dial(homes[0])
		w.dial(other).sendAll("BLPOP l 0")
		synctest.Wait()
		w.mute[other].Store(true)
		began := time.Now()
		for range 10 {
			c.wantPipelined(`:1; "a"`, "RPUSH l a; LPOP l")
		}
		if took := time.Since(began); took > 300*time.Millisecond { // in virtual time
			t.Errorf("ten pops took %v", took)
		}
	})
}
