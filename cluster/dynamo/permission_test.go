package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// linked returns what leaves of what a step sends: in these tests there is no link to a node that is taken for dead, and so nobody waits for
// its permission. With unasked, the first two nodes cannot ask each other either, so both can run writes behind a fence.
func linked(host local.Host, p *Partition, r *Ready, unasked bool) (messages []local.Envelope) {
	for _, e := range r.Messages {
		rivals := unasked && p.en.Opts.ID <= 2 && e.To <= 2
		if e.Message.Kind() == wire.KindAsk && (rivals || !host.Peer(e.To).Alive) {
			p.Unasked(e.To)
			continue
		}
		messages = append(messages, e)
	}
	return messages
}

// storedRows counts the rows of data in a node's store.
func (a *actor) storedRows() (n int) {
	a.stored(object.SpaceData, func(object.NodeID, object.RowKey, []byte) { n++ })
	return n
}

// A node that did not run for a while asks before it stores anything, also what it need not look for.
func TestStoodStill(t *testing.T) {
	s := newScene(t, 5, 3)
	s.do("a: SET k 1", "expect #1 OK")
	rows := s.nodes[0].storedRows()
	s.do("stall a", "hold", "a: SET j 2", "expect #2 pending")
	if s.nodes[0].storedRows() != rows {
		t.Fatal("it stores before anybody has answered")
	}
	s.do("release", "expect #2 OK")
}

// An owner that is silent is waited for until it is found dead, and no longer.
func TestSilentOwnerIsGoneWithout(t *testing.T) {
	newScene(t, 5, 3).do("stall a", "cut c->", "cut ->c", "a: APPEND k 1", "advance 500ms", "expect #1 pending", "down c", "expect #1 1")
}

// A full ceiling refuses an answer only for a moment, so it is no reason to write without the permission.
func TestWriteAwaitsAPermissionThatMetTheCeiling(t *testing.T) {
	s := newScene(t, 3, 3)
	primary := s.nodes[0]
	primary.stuckAt = primary.Now() + object.HLCOf(1000)
	s.do("stall a", "clock c +2s", "a: APPEND k 1", "expect #1 pending")
	if primary.storedRows() > 0 {
		t.Fatal("the primary has written without the permission")
	}
	primary.stuckAt = 0
	s.do("advance 100ms", "expect #1 1")
}
