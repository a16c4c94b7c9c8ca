package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// linked returns what leaves of what a step sends: in these tests there is no link to a node that is taken for dead, and so nobody waits for
// its permission. With unasked no node can be asked: two nodes that take themselves for the primary both go on.
func linked(host Host, p *Partition, r *Ready, unasked bool) (messages []Envelope) {
	for _, e := range r.Messages {
		if e.Message.Kind() == wire.KindAsk && (unasked || !host.Alive(e.To)) {
			p.Unasked(e.To)
			continue
		}
		messages = append(messages, e)
	}
	return messages
}

// A node that did not run for a while asks before it stores anything, also what it need not look for.
func TestStoodStill(t *testing.T) {
	c := newTestCluster(t, 5, 3)
	a := c.replica(0)
	c.must(a, "SET k 1", quorum.Quorum, "OK")
	rows := len(a.rows)
	a.p.StoodStill()
	r, _ := c.begin(a, "SET j 2", quorum.Quorum, quorum.Quorum)
	if len(a.rows) != rows || r.Finished {
		t.Fatal("it stores before anybody has answered")
	}
	c.deliver()
	if !r.Finished || r.Err != nil {
		t.Fatalf("all have answered: finished %v, %v", r.Finished, r.Err)
	}
}

// An owner that is silent is waited for until it is found dead, and no longer.
func TestSilentOwnerIsGoneWithout(t *testing.T) {
	c := newTestCluster(t, 5, 3)
	a, silent := c.replica(0), c.replica(2)
	a.p.StoodStill()
	c.cut = func(from, to object.NodeID, _ wire.Message) bool { return from == silent.id || to == silent.id }
	r, _ := c.begin(a, "APPEND k 1", quorum.Quorum, quorum.Quorum)
	c.deliver()
	c.advance(500)
	if r.Finished {
		t.Fatal("it has not waited")
	}
	c.down[silent.id] = true
	a.p.Unreachable(c.now, silent.id)
	c.drain(a)
	c.deliver()
	if !r.Finished || r.Err != nil {
		t.Fatalf("once it is found dead: finished %v, %v", r.Finished, r.Err)
	}
}

// A full ceiling refuses an answer only for a moment, so it is no reason to write without the permission.
func TestWriteAwaitsAPermissionThatMetTheCeiling(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	primary, ahead := c.replica(0), c.replica(2)
	primary.p.StoodStill()
	now := primary.Now().Millis()
	ahead.last, primary.ceiling = object.HLCOf(now+2000), object.HLCOf(now+1000)
	r, _ := c.begin(primary, "APPEND k 1", quorum.Quorum, quorum.Quorum)
	c.deliver()
	if r.Finished || len(primary.rows) > 0 {
		t.Fatal("the primary has written without the permission")
	}
	primary.ceiling = 0
	c.advance(100)
	if !r.Finished || r.Err != nil {
		t.Fatalf("with room below the ceiling: finished %v, %v", r.Finished, r.Err)
	}
}
