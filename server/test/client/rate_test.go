package client_test

import (
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
)

// All tests of this file run in virtual time.

// dialBatch connects as the user batch.
func dialBatch(r *servertest.Server) *servertest.Client {
	c := r.DialForward()
	c.Want("OK", "AUTH", "batch", "any")
	return c
}

func setBatch(admin *servertest.Client, rule string) {
	admin.Want("OK", "ACL", "SETUSER", "batch", "on", "nopass", "~*", "&*", "+@all", rule)
}

func repeated(commands string, n int) string {
	return strings.TrimSuffix(strings.Repeat(commands+"; ", n), "; ")
}

func counter(c *servertest.Client, key string) int {
	n, _ := strconv.Atoi(c.Do("GET", key).Str) // a missing key counts as 0
	return n
}

func TestRateRule(t *testing.T) {
	c := servertest.NewServer(t).DialForward()
	shown := func(want string) {
		t.Helper()
		if got := c.Do("ACL", "LIST").Elems[0].Str; got != "user batch on nopass ~* &* +@all"+want {
			t.Errorf("got %q, want it to end with %q", got, want)
		}
	}
	setBatch(c, "RATE=2000")
	shown(" rate=2000")
	if got := servertest.Show(c.Do("ACL", "GETUSER", "batch")); !strings.HasSuffix(got, `"level" "" "rate" :2000]`) {
		t.Errorf("GETUSER is %s", got)
	}
	for _, rule := range []string{"rate=-1", "rate=1.5", "rate=fast", "rate=1000000001", "-rate=5", "(rate=5)"} {
		c.WantPrefix("-ERR Error in ACL SETUSER modifier", "ACL", "SETUSER", "batch", rule)
	}
	setBatch(c, "allkeys")
	shown(" rate=2000")
	for _, rule := range []string{"rate=", "rate=0"} {
		setBatch(c, "rate=5")
		setBatch(c, rule)
		shown("")
	}
}

// Ten connections send deep pipelines, each with 300 increments. Together they advance evenly at the rate, and no command fails.
func TestRateSmoothsPipelines(t *testing.T) {
	for name, commands := range map[string]string{
		"coalesced": repeated("INCR n", 300),
		"levels":    repeated("AT ONE INCR n", 300),
		"scripts":   repeated("EVAL redis.call('incr',KEYS[1]) 1 n", 300),
		"MULTI":     repeated("MULTI; INCR n; INCR n; EXEC", 150),
	} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			r := servertest.NewServer(t)
			admin := r.DialForward()
			setBatch(admin, "rate=2000")
			var clients []*servertest.Client
			for range 10 {
				c := dialBatch(r)
				c.SendAll(commands)
				clients = append(clients, c)
			}
			const burst, slack = 100, 20
			for due := burst; due <= 3000; due += 20 {
				synctest.Wait()
				if n := counter(admin, "n"); n > due || n < due-slack {
					t.Fatalf("%d increments have run, want about %d", n, due)
				}
				setBatch(admin, "allkeys") // a change of another rule gives no new burst
				time.Sleep(10 * time.Millisecond)
			}
			for _, c := range clients {
				if replies := c.NextReplies(strings.Count(commands, ";") + 1); strings.Contains(replies, "-") {
					t.Fatalf("a command has failed: %s", replies)
				}
			}
			if slow := admin.Do("SLOWLOG", "GET"); len(slow.Elems) > 0 {
				t.Errorf("the wait counts as the time of %s", servertest.Show(slow))
			}
		})
	}
}

func TestEndOfAWaitForTheRate(t *testing.T) {
	for name, c := range map[string]struct {
		admin   string
		replies string // of a waiting client; empty: its connection ends
		runs    int
	}{
		"rate removed":  {admin: "ACL SETUSER batch rate=", replies: "OK", runs: 3},
		"rate raised":   {admin: "ACL SETUSER batch rate=1000", replies: "OK", runs: 3},
		"rights lost":   {admin: "ACL SETUSER batch rate=0 resetkeys", replies: "-NOPERM this user has no permissions to access one of the keys used as arguments"},
		"user deleted":  {admin: "ACL DELUSER batch"},
		"client killed": {admin: "CLIENT KILL USER batch"},
	} {
		servertest.RunVirtual(t, name, func(t *testing.T) {
			r := servertest.NewServer(t)
			admin := r.DialForward()
			waiting := fillTheLine(r, admin)
			began := time.Now()
			admin.Pipelined(c.admin)
			for _, w := range waiting {
				if c.replies != "" {
					w.Next(c.replies)
					continue
				}
				// A deleted user loses its rights first and its connections next, so the command may be refused in between.
				if v, err := w.Read(); err == nil && (name != "user deleted" || !strings.HasPrefix(servertest.Show(v), "-NOPERM")) {
					t.Errorf("got %s, want the end of the connection", servertest.Show(v))
				}
				w.WantEnd()
			}
			synctest.Wait()
			if open := len(r.Clients()); c.replies == "" && open != 1 {
				t.Errorf("%d connections are open", open)
			}
			admin.Want(":"+strconv.Itoa(c.runs), "DBSIZE")
			if took := time.Since(began); took > 0 {
				t.Errorf("the wait has ended after %v", took)
			}
		})
	}
}

// The commands that wait for a rate must not keep the memory of all clients for as long as they wait.
func TestWaitForTheRateLeavesMemoryToOthers(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t, func(o *server.Options) {
			o.Settings.ClientMemory = server.ClientMemoryLimits{Total: 1 << 20, Ceiling: 4 << 20}
		})
		other, value := r.DialForward(), strings.Repeat("v", 100<<10)
		setBatch(other, "rate=1")
		for range 40 {
			c := dialBatch(r)
			go func() { _, _ = c.Conn.Write(servertest.Encode("SET", "k", value)) }() // the server may close the connection
		}
		time.Sleep(10 * time.Second)
		if stats := other.Do("INFO", "stats").Str; strings.Contains(stats, "evicted_clients:0\r") {
			t.Error("no waiting client was closed")
		}
		other.Do("CLIENT", "KILL", "USER", "batch")
	})
}

// fillTheLine returns three clients whose SET waits for a rate of 1.
func fillTheLine(r *servertest.Server, admin *servertest.Client) (waiting []*servertest.Client) {
	setBatch(admin, "rate=1")
	dialBatch(r).Want("nil", "GET", "k")
	for i := range 3 {
		c := dialBatch(r)
		c.SendAll("PING; SET k" + strconv.Itoa(i) + " v")
		c.Next("PONG") // an earlier reply does not wait
		synctest.Wait()
		waiting = append(waiting, c)
	}
	return waiting
}

func TestStopEndsTheWaitForTheRate(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		waiting := fillTheLine(r, r.DialForward())
		began := time.Now()
		if err := r.Srv.StopClients(t.Context()); err != nil || time.Since(began) >= time.Second {
			t.Errorf("the server has stopped after %v: %v", time.Since(began), err)
		}
		for _, w := range waiting {
			w.Next("OK")
		}
	})
}

func TestRateLocksNoOperatorOut(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := servertest.NewServer(t)
		fillTheLine(r, r.DialForward())
		began := time.Now()
		c := dialBatch(r)
		c.Pipelined("HELLO 2; COMMAND COUNT; SELECT 1; INFO server; CLIENT LIST; CONFIG GET save; SCRIPT KILL; ACL LIST")
		c.Want("OK", "ACL", "SETUSER", "batch", "rate=")
		if took := time.Since(began); took > 0 {
			t.Errorf("the operator has waited for %v", took)
		}
	})
}
