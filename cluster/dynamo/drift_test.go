package dynamo

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/engine/object"
)

// jumpAhead sets a member's clock further ahead than the others accept.
func (c *testCluster) jumpAhead(m *member) {
	now := m.Now().Millis()
	m.last = object.HLCOf(now + 60_000)
	for _, other := range c.members {
		if other != m {
			other.accepts = object.HLCOf(now + 5000)
		}
	}
}

func TestWriteNeedsNoPermissionOfAnOwnerWhoseClockIsRefused(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	primary := c.replica(0)
	primary.p.StoodStill()
	c.jumpAhead(c.replica(2))
	r, _ := c.begin(primary, "APPEND k 1", quorum.Quorum, quorum.Quorum)
	c.deliver()
	if !r.Finished || r.Err != nil {
		t.Fatalf("finished %v, %v; want success without a wait", r.Finished, r.Err)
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

func TestForwardEndsWhenTheClockOfItsReplyIsRefused(t *testing.T) {
	c := newTestCluster(t, 3, 3)
	c.must(c.replica(0), "SET k 1", quorum.All, "OK")
	c.jumpAhead(c.replica(0))
	write, _ := c.begin(c.replica(1), "APPEND k 2", quorum.One, quorum.One)
	c.deliver()
	if _, timeout := errors.AsType[*TimeoutError](write.Err); !write.Finished || !timeout {
		t.Fatalf("finished %v, %v; want an unknown outcome without a wait", write.Finished, write.Err)
	}
}
