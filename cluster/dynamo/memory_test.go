package dynamo

import (
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/internal/request"
)

// Blind writes that wait for acks have run in the same memory. Each of them must still be stamped again with its own changes.
func TestWaitingBlindWritesHoldNoRows(t *testing.T) {
	c := newTrial(t, 3, 3, Limits{})
	a, keys := c.node(1), []string{"x", "y", "z"}
	var writes []*Request
	for _, key := range keys {
		c.plant(c.node(2), 2, 100*Millisecond*Time(1+len(writes)), opSet(key, "ahead"))
		c.plant(c.node(3), 2, 100*Millisecond*Time(1+len(writes)), opSet(key, "ahead"))
		r := c.write(a, opSet(key, "new "+key))
		if writes = append(writes, r); request.CallOf(r).Memory != nil {
			t.Errorf("the write of %s waits with its rows", key)
		}
	}
	c.deliver(anything)
	if a.p.Stats().Reissues == 0 {
		t.Fatal("no write was stamped again")
	}
	for i, key := range keys {
		if got := c.get(c.node(3), key); !writes[i].Finished || writes[i].Err != nil || got != "new "+key {
			t.Errorf("%s is %q after a write that has ended with %v", key, got, writes[i].Err)
		}
	}
}

// A primary runs the forwarded operations that follow each other in one request, which keeps nothing of the previous operation.
func TestForwardedOperationsShareARequest(t *testing.T) {
	c := newTrial(t, 3, 3, Limits{})
	primary := c.node(1)
	var first *request.Call
	for _, value := range []string{"1", "2"} {
		r := c.write(c.node(2), opSet("k", value))
		c.deliver(between(2, 1))
		running := primary.p.coord.ops.Blind[0].Req
		if first == nil {
			first = running
		}
		c.deliver(anything)
		primary.p.Release()
		if running != first || running.Request != nil || !r.Finished || r.Err != nil {
			t.Errorf("write %s: request reused: %t, emptied: %t, error: %v", value, running == first, running.Request == nil, r.Err)
		}
	}
}
