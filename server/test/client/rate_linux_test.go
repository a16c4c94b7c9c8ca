package client_test

import (
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

// These tests need real sockets. Only Linux shows that a client has closed one with unread commands.

func TestClosedWorkerWithARateTakesNoJob(t *testing.T) {
	t.Parallel()
	r := servertest.NewServer(t)
	admin := r.DialForward()
	setBatch(admin, "rate=1")
	worker := dialBatch(r)
	worker.SendAll("GET k; BLPOP q 0")
	worker.Next("nil")
	_ = worker.Conn.Close()
	admin.Want(":1", "RPUSH", "q", "job")
	servertest.Eventually(t, "the worker's connection ends", func() bool { return len(r.Clients()) == 1 })
	admin.Want(":1", "LLEN", "q")
}

func TestClientsThatSendAndCloseLoseNothingToARate(t *testing.T) {
	t.Parallel()
	const clients = 20
	r := servertest.NewServer(t)
	admin := r.DialForward()
	setBatch(admin, "rate=10")
	for range clients {
		c := dialBatch(r)
		c.SendAll("INCR n")
		_ = c.Conn.Close()
	}
	servertest.Eventually(t, "all connections end", func() bool { return len(r.Clients()) == 1 })
	if n := counter(admin, "n"); n != clients {
		t.Errorf("%d of %d commands have run", n, clients)
	}
}
