package server

import (
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

// entryWatch records the entries that the nodes of a town propose.
type entryWatch struct {
	mu     sync.Mutex
	seen   map[object.Stamp]bool
	synced []bool // of the entries since the last take
}

func (w *entryWatch) lose(_, _ object.NodeID, m peerwire.Message) bool {
	w.mu.Lock()
	defer w.mu.Unlock()
	for _, e := range entriesOf(m) {
		if !w.seen[e.Stamp] {
			w.seen[e.Stamp], w.synced = true, append(w.synced, e.Sync)
		}
	}
	return false
}

// entriesOf returns the entries that a message brings, from their leader or from their coordinator.
func entriesOf(m peerwire.Message) (entries []*peerwire.Entry) {
	switch m := m.(type) {
	case *peerwire.Accept:
		return m.Entries
	case *peerwire.MultiStep:
		for _, s := range m.Steps {
			if s.Entry != nil {
				entries = append(entries, s.Entry)
			}
		}
	}
	return entries
}

func (w *entryWatch) take() (synced []bool) {
	w.mu.Lock()
	defer w.mu.Unlock()
	synced, w.synced = w.synced, nil
	return synced
}

// Each pipeline runs at every node, so it is evaluated both with and without a forward.
func TestOnlyDivisibleTransactionsAreSynced(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		w, watch := newTown(t, 3, 3), entryWatch{seen: map[object.Stamp]bool{}}
		w.lose.Store(new(watch.lose))
		run := func(pipeline string, want bool) {
			t.Helper()
			for node, s := range w.servers {
				c, commands := s.dialCluster(), strings.Split(pipeline, " | ")
				var request []byte
				for _, words := range commands {
					request = append(request, encode(strings.Fields(words)...)...)
				}
				c.send(request)
				for range commands {
					if reply, err := c.read(); err != nil || reply.Kind == resp.KindError {
						t.Fatalf("%s: %s, %v", pipeline, reply.Str, err)
					}
				}
				if got := watch.take(); len(got) == 0 || slices.Contains(got, !want) {
					t.Errorf("%s at node %d: the entries are synced %v, want %t", pipeline, node, got, want)
				}
			}
		}
		run("MULTI | DECR a | INCR b | EXEC", true)
		run("MULTI | DECR {a}1 | INCR {a}2 | EXEC", true)
		run("MULTI | HINCRBY h x -1 | HINCRBY h y 1 | EXEC", true)
		run("MULTI | HINCRBY h x 1 | EXPIRE h 1000 | EXEC", true)
		run("EVAL redis.call('decr','a');redis.call('incr','b') 0", true)
		run("MSET {a}1 1 {a}2 2", true)
		run("RPUSH list 1 2 3 4 5 6", false)
		run("RPOPLPUSH list other", true)
		run("RPOPLPUSH list {list}2", true)
		run("INCR a | INCR b | INCR {a}1", false)
		run("RPUSH list 1 | RPUSH list 2 | RPUSH list 3", false)
		run("MULTI | GET b | INCR a | EXEC", false)
		run("EVAL redis.call('incr','a');redis.call('expire','a',1000) 1 a", false)
	})
}
