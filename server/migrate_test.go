package server_test

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/monitor"
	"github.com/rondokv/rondo/test/servertest"
)

// migrateTo returns the arguments of a MIGRATE into database 0.
func migrateTo(addr, key string, options ...string) []string {
	host, port, _ := net.SplitHostPort(addr)
	return append([]string{"MIGRATE", host, port, key, "0", "60000"}, options...)
}

// newClusterOnSockets starts a cluster outside synctest.Test, because MIGRATE connects by TCP.
func newClusterOnSockets(t *testing.T, nodes, replicas int) *servertest.Cluster {
	return servertest.StartCluster(t, servertest.ClusterOptions{Nodes: nodes, Replicas: replicas, RealTime: true})
}

func TestMigrateSlotsAtTheClusterPort(t *testing.T) {
	from, to := newClusterOnSockets(t, 5, 2).Servers[0], servertest.NewServer(t)
	source := from.DialCluster()
	source.Want("OK", "MSET", "a", "1", "b", "2", "c", "3", "d", "4")
	source.Want("OK", migrateTo(to.ForwardAddr, "", "KEYS", "a", "b", "c", "d")...)
	source.Want(":0", "EXISTS", "a", "b", "c", "d")
	to.DialCluster().Want(":4", "DBSIZE")
}

func TestMigrate(t *testing.T) {
	for name, from := range map[string]*servertest.Server{"standalone": servertest.NewServer(t), "ring": newClusterOnSockets(t, 4, 2).Servers[0]} {
		t.Run(name, func(t *testing.T) {
			to := servertest.NewServer(t)
			source, target := from.DialForward(), to.DialForward()
			source.Want("NOKEY", migrateTo(to.ForwardAddr, "k")...)
			source.Want(":2", "RPUSH", "k", "a", "b")
			source.Want(":1", "EXPIRE", "k", "1000")
			source.Want("OK", migrateTo(to.ForwardAddr, "k", "COPY")...)
			target.Want(`["a" "b"]`, "LRANGE", "k", "0", "-1")
			target.Want(":0", "EXPIRE", "k", "2000", "LT")

			keys := []string{"KEYS", "k", "missing", "k0"}
			for i := range server.MigrateBatchKeys + 5 {
				keys = append(keys, fmt.Sprint("k", i))
				source.Want("OK", "SET", fmt.Sprint("k", i), "v")
			}
			source.Want("-ERR Target instance replied with error: "+string(resp.ErrBusyKey), migrateTo(to.ForwardAddr, "", keys...)...)
			source.Want(":1", append([]string{"EXISTS"}, keys[1:]...)...)
			target.Want(fmt.Sprint(":", server.MigrateBatchKeys+6), "DBSIZE")
			target.Want(":-1", "TTL", "k0")

			wrongDB := migrateTo(to.ForwardAddr, "k", "REPLACE")
			wrongDB[4] = "99"
			source.Want(":3", "RPUSH", "k", "c")
			source.Want("-ERR Target instance replied with error: ERR DB index is out of range", wrongDB...)
			target.Want(":2", "LLEN", "k")

			target.Want("OK", "ACL", "SETUSER", "u", "on", ">secret", "allkeys", "allcommands")
			if v := source.Do(migrateTo(to.ForwardAddr, "k", "REPLACE", "AUTH2", "u", "wrong")...); !strings.Contains(v.Str, "WRONGPASS") {
				t.Errorf("a wrong password: %s", servertest.Show(v))
			}
			source.Want("OK", migrateTo(to.ForwardAddr, "k", "REPLACE", "AUTH2", "u", "secret")...)
			source.Want(":0", "EXISTS", "k")
			target.Want(":3", "LLEN", "k")

			// The node's own RESTORE changes the key, which must not get lost.
			source.Want("OK", "SET", "k", "v")
			source.Want("-"+string(resp.ErrMigrateChanged), migrateTo(from.ForwardAddr, "k", "REPLACE")...)
			source.Want(`"v"`, "GET", "k")
		})
	}
}

// acceptRestore plays a target up to the point at which it owes the reply to a RESTORE.
func acceptRestore(t *testing.T, ln net.Listener) *servertest.Client {
	_ = ln.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute)) // a MIGRATE that does not connect must not hang the test
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	target := &servertest.Client{T: t, Conn: conn}
	target.Next(`["SELECT" "0"]`)
	target.Send([]byte("+OK\r\n"))
	if v, err := target.Read(); err != nil || v.Elems[0].Str != "RESTORE" {
		t.Fatal(servertest.Show(v), err)
	}
	return target
}

func TestMigrateKeepsTheKeyUnlessStoredAsItIs(t *testing.T) {
	r, ln := servertest.NewServer(t), servertest.Listen(t)
	defer func() { _ = ln.Close() }()
	source, other := r.DialForward(), r.DialForward()
	other.Want(":1", "SADD", "k", "a")

	source.Send(servertest.Encode(migrateTo(ln.Addr().String(), "k")...))
	target := acceptRestore(t, ln)
	other.Want(":1", "SADD", "k", "b") // no lock is held
	target.Send([]byte("+OK\r\n"))
	source.Next("-" + string(resp.ErrMigrateChanged))

	source.Send(servertest.Encode(migrateTo(ln.Addr().String(), "k")...))
	acceptRestore(t, ln).Send([]byte("+QUEUED\r\n"))
	source.Next("-" + string(resp.ErrMigrateRead))

	impatient := migrateTo(ln.Addr().String(), "k")
	impatient[5] = "1"
	id := source.Do("CLIENT", "ID").Int
	source.Send(servertest.Encode(migrateTo(ln.Addr().String(), "k")...))
	target = acceptRestore(t, ln)
	other.Want(":1", "CLIENT", "KILL", "ID", fmt.Sprint(id))
	if _, err := io.ReadAll(target.Conn); err != nil {
		t.Errorf("the connection of a killed client's MIGRATE: %v", err)
	}

	if v := other.Do(impatient...); !strings.HasPrefix(v.Str, "IOERR") {
		t.Errorf("a silent target: %s", servertest.Show(v))
	}
	other.Want(":2", "SCARD", "k")
}

func TestMigrateKeepsAKeyWithSiblings(t *testing.T) {
	for _, from := range []*servertest.Server{servertest.NewServer(t), newClusterOnSockets(t, 4, 2).Servers[0]} {
		to := servertest.NewServer(t)
		source, target := from.DialForward(), to.DialForward()
		source.Want("OK", "SET", "cart:1", "eggs", "CTX", "")
		source.Want("OK", "SET", "cart:1", "bread", "CTX", "")
		source.Want("OK", "SET", "cart:2", "milk", "CTX", "")
		source.WantPrefix("-SIBLINGS ", migrateTo(to.ForwardAddr, "", "KEYS", "cart:1", "cart:2")...)
		source.Want(`["bread" "eggs"]`, "EVAL_RO", "return redis.call('GETCTX', KEYS[1])[2]", "1", "cart:1")
		target.Want(`["cart:2"]`, "KEYS", "*")
	}
}

func TestMigrateIsRefusedWithinMultiAndScripts(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "MULTI")
	c.Want("-"+string(resp.ErrNotAllowedMulti), migrateTo(r.ForwardAddr, "k")...)
	c.Want("-"+string(resp.ErrExecAbort), "EXEC")
	if v := c.Do(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, migrateTo(r.ForwardAddr, "k")...)...); !strings.Contains(v.Str, "not allowed") {
		t.Errorf("in a script: %s", servertest.Show(v))
	}
}

func TestMigratePasswordsAreRedacted(t *testing.T) {
	var args [][]byte
	for _, a := range strings.Fields("MIGRATE auth 1 auth 0 0 AUTH a COPY AUTH2 b c KEYS auth k") {
		args = append(args, []byte(a))
	}
	got := fmt.Sprintf("%s", monitor.Redact(resp.Lookup("migrate"), args))
	if want := strings.ReplaceAll("[MIGRATE auth 1 auth 0 0 AUTH # COPY AUTH2 # # KEYS auth k]", "#", monitor.Redacted); got != want {
		t.Errorf("got %s, want %s", got, want)
	}
}
