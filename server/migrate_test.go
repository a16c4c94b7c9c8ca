package server

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/internal/monitor"
)

// migrateTo returns the arguments of a MIGRATE into database 0.
func migrateTo(addr, key string, options ...string) []string {
	host, port, _ := net.SplitHostPort(addr)
	return append([]string{"MIGRATE", host, port, key, "0", "60000"}, options...)
}

// newTownOnSockets starts a town outside synctest.Test, because MIGRATE connects by TCP.
func newTownOnSockets(t *testing.T, nodes, replicas int) *town {
	return startTown(t, townShape{nodes: nodes, replicas: replicas, realTime: true})
}

func TestMigrateSlotsAtTheClusterPort(t *testing.T) {
	from, to := newTownOnSockets(t, 5, 2).servers[0], newRig(t)
	source := from.dialCluster()
	source.want("OK", "MSET", "a", "1", "b", "2", "c", "3", "d", "4")
	source.want("OK", migrateTo(to.forward, "", "KEYS", "a", "b", "c", "d")...)
	source.want(":0", "EXISTS", "a", "b", "c", "d")
	to.dialCluster().want(":4", "DBSIZE")
}

func TestMigrate(t *testing.T) {
	for name, from := range map[string]*rig{"standalone": newRig(t), "ring": newTownOnSockets(t, 4, 2).servers[0]} {
		t.Run(name, func(t *testing.T) {
			to := newRig(t)
			source, target := from.dialForward(), to.dialForward()
			source.want("NOKEY", migrateTo(to.forward, "k")...)
			source.want(":2", "RPUSH", "k", "a", "b")
			source.want(":1", "EXPIRE", "k", "1000")
			source.want("OK", migrateTo(to.forward, "k", "COPY")...)
			target.want(`["a" "b"]`, "LRANGE", "k", "0", "-1")
			target.want(":0", "EXPIRE", "k", "2000", "LT")

			keys := []string{"KEYS", "k", "missing", "k0"}
			for i := range MigrateBatchKeys + 5 {
				keys = append(keys, fmt.Sprint("k", i))
				source.want("OK", "SET", fmt.Sprint("k", i), "v")
			}
			source.want("-ERR Target instance replied with error: "+string(resp.ErrBusyKey), migrateTo(to.forward, "", keys...)...)
			source.want(":1", append([]string{"EXISTS"}, keys[1:]...)...)
			target.want(fmt.Sprint(":", MigrateBatchKeys+6), "DBSIZE")
			target.want(":-1", "TTL", "k0")

			wrongDB := migrateTo(to.forward, "k", "REPLACE")
			wrongDB[4] = "99"
			source.want(":3", "RPUSH", "k", "c")
			source.want("-ERR Target instance replied with error: ERR DB index is out of range", wrongDB...)
			target.want(":2", "LLEN", "k")

			target.want("OK", "ACL", "SETUSER", "u", "on", ">secret", "allkeys", "allcommands")
			if v := source.do(migrateTo(to.forward, "k", "REPLACE", "AUTH2", "u", "wrong")...); !strings.Contains(v.Str, "WRONGPASS") {
				t.Errorf("a wrong password: %s", show(v))
			}
			source.want("OK", migrateTo(to.forward, "k", "REPLACE", "AUTH2", "u", "secret")...)
			source.want(":0", "EXISTS", "k")
			target.want(":3", "LLEN", "k")

			// The node's own RESTORE changes the key, which must not get lost.
			source.want("OK", "SET", "k", "v")
			source.want("-"+string(resp.ErrMigrateChanged), migrateTo(from.forward, "k", "REPLACE")...)
			source.want(`"v"`, "GET", "k")
		})
	}
}

// acceptRestore plays a target up to the point at which it owes the reply to a RESTORE.
func acceptRestore(t *testing.T, ln net.Listener) *client {
	_ = ln.(*net.TCPListener).SetDeadline(time.Now().Add(time.Minute)) // a MIGRATE that does not connect must not hang the test
	conn, err := ln.Accept()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = conn.Close() })
	target := &client{t: t, conn: conn}
	target.next(`["SELECT" "0"]`)
	target.send([]byte("+OK\r\n"))
	if v, err := target.read(); err != nil || v.Elems[0].Str != "RESTORE" {
		t.Fatal(show(v), err)
	}
	return target
}

func TestMigrateKeepsTheKeyUnlessStoredAsItIs(t *testing.T) {
	r, ln := newRig(t), listen(t)
	defer func() { _ = ln.Close() }()
	source, other := r.dialForward(), r.dialForward()
	other.want(":1", "SADD", "k", "a")

	source.send(encode(migrateTo(ln.Addr().String(), "k")...))
	target := acceptRestore(t, ln)
	other.want(":1", "SADD", "k", "b") // no lock is held
	target.send([]byte("+OK\r\n"))
	source.next("-" + string(resp.ErrMigrateChanged))

	source.send(encode(migrateTo(ln.Addr().String(), "k")...))
	acceptRestore(t, ln).send([]byte("+QUEUED\r\n"))
	source.next("-" + string(resp.ErrMigrateRead))

	impatient := migrateTo(ln.Addr().String(), "k")
	impatient[5] = "1"
	id := source.do("CLIENT", "ID").Int
	source.send(encode(migrateTo(ln.Addr().String(), "k")...))
	target = acceptRestore(t, ln)
	other.want(":1", "CLIENT", "KILL", "ID", fmt.Sprint(id))
	if _, err := io.ReadAll(target.conn); err != nil {
		t.Errorf("the connection of a killed client's MIGRATE: %v", err)
	}

	if v := other.do(impatient...); !strings.HasPrefix(v.Str, "IOERR") {
		t.Errorf("a silent target: %s", show(v))
	}
	other.want(":2", "SCARD", "k")
}

func TestMigrateIsRefusedWithinMultiAndScripts(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	c.want("OK", "MULTI")
	c.want("-"+string(resp.ErrNotAllowedMulti), migrateTo(r.forward, "k")...)
	c.want("-"+string(resp.ErrExecAbort), "EXEC")
	if v := c.do(append([]string{"EVAL", "return redis.call(unpack(ARGV))", "0"}, migrateTo(r.forward, "k")...)...); !strings.Contains(v.Str, "not allowed") {
		t.Errorf("in a script: %s", show(v))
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
