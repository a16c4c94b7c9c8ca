package server

import (
	"net"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/resp"
)

// pipeListener accepts connections in memory. A goroutine that waits for a socket would stop the clock of synctest.
type pipeListener struct {
	net.Listener // supplies only the address
	conns        chan net.Conn
	close        func()
}

func newPipeListener(ln net.Listener) *pipeListener {
	conns := make(chan net.Conn)
	return &pipeListener{ln, conns, sync.OnceFunc(func() { close(conns) })}
}

func (l *pipeListener) Accept() (net.Conn, error) {
	c, ok := <-l.conns
	if !ok {
		return nil, net.ErrClosed
	}
	return c, nil
}

func (l *pipeListener) Close() error {
	l.close()
	return l.Listener.Close()
}

// loopbackPipe is a pipe that the server takes for a local TCP connection.
type loopbackPipe struct {
	net.Conn
	addr net.Addr
}

func (p loopbackPipe) LocalAddr() net.Addr  { return p.addr }
func (p loopbackPipe) RemoteAddr() net.Addr { return p.addr }

// newVirtualCluster starts a cluster inside synctest.Test. dial connects to the forwarding port of a node.
func newVirtualCluster(t *testing.T, nodes, replicas int) (w *town, dial func(node int) *client) {
	return startVirtualCluster(t, townShape{nodes: nodes, replicas: replicas})
}

func startVirtualCluster(t *testing.T, shape townShape, change ...func(*Options)) (w *town, dial func(node int) *client) {
	var ports []*pipeListener
	w = startTown(t, shape, append(change, func(o *Options) {
		ports = append(ports, newPipeListener(o.Forward))
		o.Cluster, o.Forward = newPipeListener(o.Cluster), ports[len(ports)-1]
	})...)
	// Background jobs, such as the purge, set up all partitions a second after the start. Tests must not count that work.
	<-time.After(5 * time.Second)
	synctest.Wait()
	return w, func(node int) *client {
		near, far := net.Pipe()
		t.Cleanup(func() { _ = near.Close() })
		_ = near.SetDeadline(time.Now().Add(time.Minute)) // it fails only on a closed pipe
		ports[node].conns <- loopbackPipe{far, ports[node].Addr()}
		return &client{t: t, conn: near}
	}
}

// A push wakes a blocked client at once, on every node. The client does not wait for its next refresh.
func TestWaitersAreWoken(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		_, dial := newVirtualCluster(t, 5, 3)
		for i := range 10 {
			c := dial(i % 5)
			c.send(encode("BLPOP", "l", "0"))
			synctest.Wait()
			if n := infoOf(t, dial(i%5), "blocked_clients"); n != "1" {
				t.Fatalf("round %d: %s clients are blocked", i, n)
			}
			began := time.Now()
			dial(i%5).want(":1", "RPUSH", "l", "a")
			c.next(`["l" "a"]`)
			if took := time.Since(began); took != 0 {
				t.Errorf("round %d: the client was woken after %v", i, took)
			}
		}
	})
}

// A flush deletes the groups, so it ends the wait of all their consumers at once.
func TestFlushWakesConsumers(t *testing.T) {
	for _, nodes := range []int{1, 5} {
		synctest.Test(t, func(t *testing.T) {
			_, dial := newVirtualCluster(t, nodes, min(nodes, 3))
			for db, flush := range map[string]string{"0": "FLUSHALL", "3": "FLUSHDB"} {
				c, consumers := dial(0), make([]*client, 5)
				c.want("OK", "SELECT", db)
				c.want("OK", "XGROUP", "CREATE", "s", "g", "$", "MKSTREAM")
				for i := range consumers {
					consumers[i] = dial(i % nodes)
					consumers[i].want("OK", "SELECT", db)
					consumers[i].send(encode("XREADGROUP", "GROUP", "g", "c", "BLOCK", "0", "STREAMS", "s", ">"))
					synctest.Wait()
				}
				began := time.Now()
				c.want("OK", flush)
				for _, consumer := range consumers {
					consumer.next("-" + string(resp.NoGroupToRead([]byte("s"), []byte("g"))))
				}
				if took := time.Since(began); took > refreshEvery/2 {
					t.Errorf("%d nodes, %s: the consumers were woken after %v", nodes, flush, took)
				}
			}
		})
	}
}

// WAIT for more replicas than answer returns by its timeout.
func TestWaitReturnsByItsTimeout(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w, dial := newVirtualCluster(t, 3, 3)
		replicas := w.replicas("k")
		c := dial(int(replicas[0]) - 1)
		c.want("OK", "SET", "k", "everywhere")
		w.mute[replicas[2]-1].Store(true)
		c.want("OK", "SET", "k", "on two replicas")
		began := time.Now()
		c.want(":2", "WAIT", "3", "100")
		if took := time.Since(began); took > 100*time.Millisecond {
			t.Errorf("WAIT 3 100 took %v", took)
		}
	})
}
