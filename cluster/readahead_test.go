package cluster

import (
	"bytes"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/memstore"
)

// coldStore has the key "slow" on a disk whose reads end when release is closed.
type coldStore struct {
	*heldStore
	memstore.Engine
	release chan struct{}
	cached  sync.Map
	misses  atomic.Int64
}

func (s *coldStore) Misses() int64 { return 1 + s.misses.Load() }

func (s *coldStore) Fetch(key []byte) bool {
	key, _ = object.CutHeadKey(key)
	_, cached := s.cached.Load(string(key))
	return !cached && bytes.Contains(key, []byte("slow"))
}

func (s *coldStore) Warm(key []byte) bool {
	if !s.Fetch(key) {
		return false
	}
	<-s.release
	key, _ = object.CutHeadKey(key)
	s.cached.Store(string(key), true)
	return true
}

func (s *coldStore) Get(dst, key []byte) ([]byte, error) {
	if s.Fetch(key) {
		s.misses.Add(1)
	}
	return s.heldStore.Get(dst, key)
}

// coldNode makes node 1 of a ring whose other members never answer.
func coldNode(t *testing.T, members int) (*Node, *coldStore, sentMessages) {
	t.Helper()
	nodes := []ring.Node{{ID: 1, Weight: 1}, {ID: 2, Weight: 1}, {ID: 3, Weight: 1}}
	r, err := ring.Build(nodes[:members], ring.Options{Replicas: 3, SlotsPerPartition: 512})
	if err != nil {
		t.Fatal(err)
	}
	store, sent := &coldStore{heldStore: newHeldStore(), release: make(chan struct{})}, make(sentMessages, 1<<12)
	store.Rows = store
	n, err := newTestNode(Options{
		Store: store, Engine: store, ID: 1, Inc: 7, SlotsPerPartition: 512, RaiseCeiling: raised,
		Member: &Member{Ring: r, Links: sent, Parse: parseForwardedText},
	})
	if err != nil {
		t.Fatal(err)
	}
	confirmTime(n)
	saveAuditRecords(n)
	t.Cleanup(func() {
		n.Close()
		if misses := store.misses.Load(); misses > 0 {
			t.Errorf("%d reads would have waited under the lock", misses)
		}
	})
	return n, store, sent
}

func TestClientWaitsForTheDiskBeforeTheLock(t *testing.T) {
	for name, c := range map[string]struct {
		members int
		multi   *MultiSlot
	}{
		"standalone":    {members: 1},
		"several slots": {members: 1, multi: &MultiSlot{SlotOf: func(object.KeyRef) object.Slot { return 1 }}},
		"coordinator":   {members: 3},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store, _ := coldNode(t, c.members)
				get := func(key string, multi *MultiSlot) {
					call := &Call{Multi: multi}
					call.Op, call.ReadLevel.Level = parseTextOp("GET "+key), quorum.One
					n.Start(call)
					n.Finish([]*Call{call})
					if call.Err != nil {
						t.Error(call.Err)
					}
				}
				slow := inBackground(func() { get("slow", c.multi) })
				synctest.Wait()
				get("k", nil)
				close(store.release)
				<-slow
			})
		})
	}
}

func TestLinkDoesNotWaitForTheDisk(t *testing.T) {
	slow, one := object.KeyRef{Name: []byte("slow")}, uint8(quorum.One)
	row := object.KeyRow{Tombstone: object.Stamp{HLC: 1, Node: 2, Inc: 1}}
	for _, m := range []wire.Message{
		&wire.Read{Keys: []wire.KeyRead{{Ref: slow}}},
		&wire.Write{Reason: wire.ReasonClient, Rows: []wire.Row{{Ref: slow, Bytes: row.AppendRow(nil)}}},
		&wire.Forward{ReadLevel: one, WriteLevel: one, Body: parseTextOp("GET slow").AppendBody(nil)},
		&wire.MultiRead{Slots: []wire.SlotRead{{Keys: []object.KeyRef{slow}}}},
	} {
		t.Run(m.Kind().String(), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n, store, sent := coldNode(t, 3)
				answered := func() map[uint64]bool {
					synctest.Wait()
					ids := map[uint64]bool{}
					for len(sent) > 0 {
						ids[(<-sent).Head().ID] = true
					}
					return ids
				}
				*m.Head() = n.view.Header(1001)
				m.Head().Budget = 800
				n.Inbox().Receive(2, []wire.Message{m, peerRead(n, 1002, 0, "k")}, nil)
				if got := answered(); got[1001] || !got[1002] {
					t.Errorf("while the disk reads, the answers are %v", got)
				}
				close(store.release)
				if got := answered(); !got[1001] {
					t.Errorf("after the read, the answers are %v", got)
				}
			})
		})
	}
}
