package peer

import (
	"cmp"
	"net"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

func dialableListener() (net.Listener, error) { return net.Listen("tcp", "127.0.0.1:0") }

func listen(t testing.TB) net.Listener {
	t.Helper()
	l, err := dialableListener()
	if err != nil {
		t.Fatal(err)
	}
	return l
}

// hangLimit is how long a test waits for an event that must come.
const hangLimit = time.Minute

// patient fills in timeouts that outlast hangLimit. Links over sockets run in real time, where a slow moment would fire the default timeouts.
func patient(l Limits) Limits {
	const long = 10 * hangLimit
	l.DownAfter, l.IdlePing, l.Handshake = cmp.Or(l.DownAfter, long), cmp.Or(l.IdlePing, long), cmp.Or(l.Handshake, long)
	return l
}

func start(t testing.TB, o Options) *Links {
	t.Helper()
	_, isBenchmark := t.(*testing.B) // it measures the pings too
	if _, realTime := o.Listener.(*net.TCPListener); realTime && !isBenchmark {
		o.Limits = patient(o.Limits)
	}
	if o.Guard == nil {
		o.Guard = unguarded{}
	}
	l, err := New(o)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := l.Close(); err != nil {
			t.Error(err)
		}
	})
	return l
}

// unguarded is the Guard that admits every node.
type unguarded struct{}

func (unguarded) Status(object.NodeID) rollback.Status      { return rollback.Status{} }
func (unguarded) Admit(object.NodeID, rollback.Status) bool { return true }

func appendBeat(dst []byte, k wire.Kind, n uint64) []byte { return wire.AppendControl(dst, k, beat(n)) }
