package peer

import (
	"net"
	"testing"

	"github.com/rondokv/rondo/cluster/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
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

func start(t testing.TB, o Options) *Links {
	t.Helper()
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
