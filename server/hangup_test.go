package server_test

import (
	"context"
	"errors"
	"os"
	"runtime"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/test/servertest"
	"github.com/rondokv/rondo/test/testseed"
)

// sessionOf returns the server's session of a client.
func sessionOf(r *servertest.Server, c *servertest.Client) *server.Session {
	r.T.Helper()
	id := c.Do("CLIENT", "ID").Int
	return r.Srv.Sessions().Find(id)
}

// Whatever the killed client waits for, CLIENT KILL is answered at once, the client sees the end of the connection at once, and
// none of its later commands runs.
func TestKillWaitsForNobody(t *testing.T) {
	long := strings.Repeat("v", 1<<20)
	for _, busy := range []struct {
		what string
		send [][]string
		in   func(*server.Session) bool
	}{
		{"held back by CLIENT PAUSE", [][]string{{"SET", "k", "late"}}, (*server.Session).Blocked},
		{"held back in EXEC", [][]string{{"MULTI"}, {"SET", "k", "late"}, {"EXEC"}}, (*server.Session).Blocked},
		{"held back with more behind", [][]string{{"SET", "k", "late"}, {"SET", "k", "later"}}, (*server.Session).Blocked},
		{"in DEBUG SLEEP", [][]string{{"DEBUG", "SLEEP", "1000"}, {"SET", "k", "late"}},
			func(s *server.Session) bool { c := s.LastCommand(); return c != nil && c.Name == "debug" }},
		{"not reading its replies", slicesOf(testseed.Size(60, 16), "ECHO", long), func(s *server.Session) bool { return s.Conn().Unsent() > 0 && s.Conn().BytesOut() > 1<<20 }},
		{"a monitor", [][]string{{"MONITOR"}}, (*server.Session).Monitors},
	} {
		for _, filter := range [][]string{{"ID", ""}, {"ADDR", ""}, {"TYPE", "normal"}, {"USER", "default"}} {
			if testing.Short() && len(busy.send) > 3 && filter[0] != "ID" { // it sends many megabytes
				continue
			}
			t.Run(busy.what+" by "+filter[0], func(t *testing.T) {
				r := servertest.NewServer(t)
				killer, victim := r.DialCluster(), r.DialForward()
				s := sessionOf(r, victim)
				killer.Want("OK", "CLIENT", "PAUSE", "3600000", "WRITE")
				var stream []byte
				for _, words := range busy.send {
					stream = append(stream, servertest.Encode(words...)...)
				}
				go func() { _, _ = victim.Conn.Write(stream) }() // the kill may interrupt it
				servertest.Eventually(t, busy.what, func() bool { return busy.in(s) })

				value := map[string]string{"ID": strconv.FormatInt(s.ID(), 10), "ADDR": s.Addr()}[filter[0]]
				if value == "" {
					value = filter[1]
				}
				killer.Want(":1", "CLIENT", "KILL", filter[0], value)
				killer.Want("-ERR No such client", "CLIENT", "KILL", s.Addr())
				for err := error(nil); err == nil; {
					_, err = victim.Read()
				}
				servertest.Eventually(t, "its goroutine has ended", func() bool { return len(r.Srv.Sessions().All()) == 1 })
				killer.Want("OK", "CLIENT", "UNPAUSE")
				killer.Want("nil", "GET", "k")
			})
		}
	}
}

func slicesOf(n int, words ...string) [][]string {
	all := make([][]string, n)
	for i := range all {
		all[i] = words
	}
	return all
}

// Two clients that kill each other: one may be faster, but neither waits for the other.
func TestClientsKillEachOther(t *testing.T) {
	r := servertest.NewServer(t)
	pairs := testseed.Size(200, 50)
	all := make([]*servertest.Client, 0, 2*pairs)
	kills := make([][]byte, 0, 2*pairs)
	for i := range pairs {
		a, b := r.DialCluster(), r.DialCluster()
		for _, other := range []*servertest.Client{b, a} {
			kill := servertest.Encode("CLIENT", "KILL", "ID", servertest.Show(other.Do("CLIENT", "ID"))[1:])
			if i%2 == 1 {
				kill = slices.Concat(servertest.Encode("MULTI"), kill, servertest.Encode("EXEC"))
			}
			kills = append(kills, append(kill, servertest.Encode("ECHO", "end")...))
		}
		all = append(all, a, b)
	}
	gate := r.DialCluster()
	gate.Want("OK", "CLIENT", "PAUSE", "3600000", "ALL")
	for i, c := range all {
		c.Send(kills[i])
	}
	servertest.Eventually(t, "all stand at the gate", func() bool {
		return !slices.ContainsFunc(r.Srv.Sessions().All(), func(s *server.Session) bool { return !s.Blocked() && s.Addr() != gate.Conn.LocalAddr().String() })
	})
	gate.Want("OK", "CLIENT", "UNPAUSE")
	ended := 0
	for _, c := range all {
		v, err := c.Read()
		for err == nil && v.Str != "end" {
			v, err = c.Read()
		}
		if errors.Is(err, os.ErrDeadlineExceeded) {
			t.Fatal("a client got neither its replies nor the end")
		}
		if err != nil {
			ended++
		}
	}
	if ended < pairs {
		t.Errorf("%d of %d were killed, want one of each pair", ended, len(all))
	}
}

// stuckNode does not finish any call until it is released.
type stuckNode struct {
	server.Node
	stuck, free chan struct{}
}

func (n *stuckNode) Finish(cs []*cluster.Call) {
	close(n.stuck)
	<-n.free
	n.Node.Finish(cs)
}

// Shutdown does not wait for commands longer than its context allows, whatever the commands wait for.
func TestShutdownLeavesStuckCommandsBehind(t *testing.T) {
	node := &stuckNode{stuck: make(chan struct{}), free: make(chan struct{})}
	r := servertest.NewServer(t, func(o *server.Options) {
		node.Node = o.Node
		o.Node = node
	})
	c := r.DialCluster()
	c.Send(servertest.Encode("GET", "k"))
	<-node.stuck
	ctx, cancel := context.WithCancel(t.Context())
	cancel()
	ended := make(chan error, 1)
	go func() { ended <- r.Srv.Shutdown(ctx) }()
	select {
	case err := <-ended:
		if !errors.Is(err, context.Canceled) {
			t.Errorf("Shutdown: %v", err)
		}
	case <-time.After(servertest.HangLimit):
		t.Error("Shutdown waits for a command that is stuck")
	}
	c.WantEnd()
	close(node.free)
}

// A client closes its connection while its commands wait. Only the commands whose replies it has awaited are dropped.
func TestCommandsWithoutRepliesOutliveTheirClient(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows that a client has closed a connection with unread input")
	}
	const commands = "SET a 1\r\nSELECT 1\r\nCLIENT REPLY SKIP\r\nSET b 1\r\nINCR c\r\nINCR c\r\n" +
		"CLIENT REPLY OFF\r\nMULTI\r\nSET d 1\r\nEXEC\r\nCLIENT REPLY ON\r\nSET e 1\r\n"
	for name, first := range map[string]string{"a pause": "", "a pause with replies off": "CLIENT REPLY SKIP\r\nDEL x\r\n", "a full socket": "GET big\r\n"} {
		t.Run(name, func(t *testing.T) {
			r := servertest.NewServer(t, narrowPorts)
			other, c := r.DialForward(), r.DialForward()
			s := sessionOf(r, c)
			other.Want("OK", "SET", "big", strings.Repeat("v", 1<<20))
			other.Want("OK", "CLIENT", "PAUSE", "3600000", "WRITE")
			c.Send([]byte(first + commands))
			servertest.Eventually(t, "the client waits", func() bool { return s.Blocked() || s.Conn().Unsent() > 0 })
			_ = c.Conn.Close()
			servertest.Eventually(t, "the close has arrived", s.Conn().PeerClosed)
			other.Want("OK", "CLIENT", "UNPAUSE")
			servertest.Eventually(t, "the session has ended", func() bool { return len(r.Srv.Sessions().All()) == 1 })
			other.Want("nil", "GET", "a")
			other.Want("OK", "SELECT", "1")
			other.Want(`["1" nil "1" nil]`, "MGET", "b", "c", "d", "e")
		})
	}
}

func TestCommandsBehindABlockedPopEndWithTheirClient(t *testing.T) {
	if runtime.GOOS != "linux" {
		t.Skip("only Linux shows that a client has closed a connection with unread input")
	}
	r := servertest.NewServer(t)
	other, c := r.DialForward(), r.DialForward()
	s := sessionOf(r, c)
	c.Send([]byte("CLIENT REPLY OFF\r\nBLPOP jobs 0\r\nSET done 1\r\n"))
	servertest.Eventually(t, "the client waits", s.WaitsForKey)
	_ = c.Conn.Close()
	servertest.Eventually(t, "the close has arrived", func() bool { return s.Conn().PeerClosed() || s.Conn().Ended() })
	other.Want(":1", "RPUSH", "jobs", "a")
	servertest.Eventually(t, "the session has ended", func() bool { return len(r.Srv.Sessions().All()) == 1 })
	other.WantPipelined(":1; nil", "LLEN jobs; GET done")
}
