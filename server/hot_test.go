package server

import (
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"

	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// hotKey queues commands at the primary of the hash tag {q}, behind a write of {q}a that cannot commit yet.
type hotKey struct {
	*town
	primary int
	stalled atomic.Bool
}

func newHotKey(t *testing.T, replicas int) *hotKey {
	h := &hotKey{town: newTown(t, 3, replicas)}
	h.client().want(":1", "INCR", "{q}warm")
	for i, n := range h.nodes {
		if n.Stats().Ballots > 0 {
			h.primary = i
		}
	}
	return h
}

func (h *hotKey) client() *client { return h.servers[h.primary].dialForward() }

// stall begins the write that locks {q}a. Its Accepts are lost until resume.
func (h *hotKey) stall() {
	h.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
		accept, ok := m.(*peerwire.Accept)
		if ok && len(accept.Entries) > 0 {
			h.stalled.Store(true)
		}
		return ok
	}))
	h.client().send(encode("INCR", "{q}a"))
	eventually(h.t, "the first Accept", h.stalled.Load)
}

func (h *hotKey) resume() { h.lose.Store(nil) }

// queue sends a command, and returns when the command waits for its keys.
func (h *hotKey) queue(c *client, line string) {
	before := h.nodes[h.primary].Stats().LockWaits
	c.send(encode(strings.Fields(line)...))
	eventually(h.t, "the wait of "+line, func() bool { return h.nodes[h.primary].Stats().LockWaits > before })
}

func TestWaitingOperationsShareABatch(t *testing.T) {
	for _, c := range []struct {
		name           string
		replicas       int
		lines, replies string
	}{
		{"different keys", 3, "RENAME {q}a {q}b|RENAME {q}b {q}c|INCR {q}c|INCR {q}a", "OK|OK|:2|:1"},
		{"plain writes and reads", 3, "GET {q}a|SET {q}a 7|INCR {q}a|GET {q}a|DEL {q}a|EXISTS {q}a", `"1"|OK|:8|"8"|:1|:0`},
		{"only reads", 3, "GET {q}a|STRLEN {q}a", `"1"|:1`},
		{"ALL", 3, "AT ALL INCR {q}a|AT ALL INCR {q}a", ":2|:3"},
		{"two replicas", 2, "INCR {q}a|INCR {q}a", ":2|:3"},
	} {
		runVirtual(t, c.name, func(t *testing.T) {
			h := newHotKey(t, c.replicas)
			h.stall()
			var clients []*client
			for line := range strings.SplitSeq(c.lines, "|") {
				clients = append(clients, h.client())
				h.queue(clients[len(clients)-1], line)
			}
			h.resume()
			for i, reply := range strings.Split(c.replies, "|") {
				clients[i].next(reply)
			}
			if commits, batched := h.transactions(); commits > 3 || int(batched) != len(clients) {
				t.Errorf("%d commits and %d batched operations, want at most 3 and %d", commits, batched, len(clients))
			}
		})
	}
}

// A client with NOLOOP gets an invalidation only for the key that another member of its batch has changed too.
func TestNoLoopInABatch(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		h := newHotKey(t, 3)
		c, other := h.client(), h.client()
		c.do("HELLO", "3")
		c.want("OK", "CLIENT", "TRACKING", "ON", "NOLOOP")
		c.do("MGET", "{q}own", "{q}shared")
		h.stall()
		h.queue(c, "MSET {q}a 5 {q}own 1 {q}shared 1")
		h.queue(other, "INCR {q}shared")
		h.resume()
		other.next(":2")
		if _, batched := h.transactions(); batched != 2 {
			t.Errorf("%d operations were batched, want 2", batched)
		}
		c.send(encode("PING"))
		var got []string
		for !slices.Contains(got, "PONG") {
			v, err := c.read()
			if err != nil {
				t.Fatal(err)
			}
			got = append(got, show(v))
		}
		if all := strings.Join(got, " "); !strings.Contains(all, "{q}shared") || strings.Contains(all, "{q}own") {
			t.Errorf("the client has got %s, want an invalidation of only {q}shared", all)
		}
	})
}

// The commands of a pipeline share their commits, and the replicas compare no elements for them.
func TestStreamPipelineGathersOnce(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const entries = 300
		h := newHotKey(t, 3)
		c := h.client()
		c.want("OK", "XGROUP", "CREATE", "{q}s", "g", "$", "MKSTREAM")
		var parts atomic.Int64
		h.lose.Store(new(func(_, _ object.NodeID, m peerwire.Message) bool {
			if read, ok := m.(*peerwire.Read); ok {
				parts.Add(int64(len(read.Keys[0].Runs) + len(read.Keys[0].Elements)))
			}
			return false
		}))
		c.send(slices.Repeat(encode("XADD", "{q}s", "MAXLEN", "200", "*", "f", "v"), entries))
		for range entries {
			if v, err := c.read(); err != nil || v.IsError() {
				t.Fatal(show(v), err)
			}
		}
		if v := c.do("XREADGROUP", "GROUP", "g", "c", "STREAMS", "{q}s", ">"); len(v.Elems[0].Elems[1].Elems) != 200 {
			t.Errorf("the group gets %d entries, want 200", len(v.Elems[0].Elems[1].Elems))
		}
		if commits, _ := h.transactions(); commits > entries/10 || parts.Load() > 0 {
			t.Errorf("%d commits, and %d ranges or elements compared; want at most %d, and none", commits, parts.Load(), entries/10)
		}
	})
}
