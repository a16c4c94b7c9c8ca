package redirect

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/topology"
)

// trio is node 0 of three nodes, and one connection to it.
type trio struct {
	world
	lists    [][]object.NodeID
	recorder *Recorder
	history  *History
	conn     Router
	readOnly bool
}

// The slots of node 0, by its place on their lists.
const (
	firstSlot      object.Slot = 0
	secondSlot     object.Slot = 1 * object.SlotCount / 4
	spareSlot      object.Slot = 2 * object.SlotCount / 4 // of node 1
	otherSpareSlot object.Slot = 3 * object.SlotCount / 4 // of node 2
)

func newTrio(t rapid.TB) *trio {
	c := &trio{world: world{t: t, length: 2}, lists: [][]object.NodeID{{0, 1, 2}, {1, 0, 2}, {1, 2, 0}, {2, 1, 0}}, recorder: new(Recorder)}
	c.down()
	return c
}

// down publishes a map in which only these nodes have failed.
func (c *trio) down(nodes ...object.NodeID) {
	c.version++
	v := topology.View{Version: c.version, Lists: c.lists}
	for i := range object.NodeID(3) {
		v.Members = append(v.Members, topology.Member{Node: i, Host: "node", Port: 1, Failed: slices.Contains(nodes, i)})
	}
	t, err := topology.New(v)
	if err != nil {
		c.t.Fatal(err)
	}
	c.history = c.recorder.Observe(t, c.now)
}

func (c *trio) connect(library string) {
	c.conn = Router{}
	c.conn.Open(c.history)
	c.conn.SetLibrary(library)
}

func (c *trio) want(pause time.Duration, slot object.Slot, verdict Verdict) {
	c.t.Helper()
	c.now += pause
	c.conn.Begin(c.history, c.now, false)
	got, _ := c.conn.Route(c.history, Command{Slot: slot, Now: c.now, Batch: &c.world, MayNudge: true, AnyReplica: c.readOnly})
	c.conn.End(c.now)
	if got != verdict {
		c.t.Fatalf("at %v, slot %d: verdict %d, want %d", c.now, slot, got, verdict)
	}
}

func TestScreen(t *testing.T) {
	for name, story := range map[string]func(*trio){
		"only a spare slot is redirected, and later commands follow": func(c *trio) {
			c.want(0, firstSlot, Serve)
			c.want(0, secondSlot, Serve)
			c.want(0, spareSlot, NoMap)
			c.down(1)
			c.want(0, spareSlot, Follow)
		},
		"single failures and a restart leave the rule in force": func(c *trio) {
			for _, node := range []object.NodeID{1, 2} {
				c.down(node)
				c.history.HandOut(c.history.Map)
				c.down()
			}
			c.want(0, secondSlot, Serve)
			c.want(0, spareSlot, NoMap)
			c.recorder = new(Recorder)
			c.down(1, 2) // it has not heard of the other nodes yet
			c.down()
			c.connect("")
			c.want(0, secondSlot, Serve)
			c.want(0, otherSpareSlot, NoMap)
		},
		"a cluster with a dead node serves": func(c *trio) {
			c.down(2)
			c.want(0, spareSlot, Serve)
		},
		"a map of a double failure stays valid": func(c *trio) {
			c.down(1, 2)
			c.history.HandOut(c.history.Map)
			c.down()
			c.want(time.Hour, spareSlot, Serve)
		},
		"a map of an earlier ring stays valid, whichever node has handed it out": func(c *trio) {
			c.lists = [][]object.NodeID{{1, 2, 0}, {1, 0, 2}, {1, 2, 0}, {2, 1, 0}}
			c.down()
			c.want(time.Hour, firstSlot, Serve)
			c.want(0, secondSlot-1, Serve)
			c.want(0, spareSlot, NoMap)
		},
		"a connection that has followed a map may fall back before the node sees a death": func(c *trio) {
			for i := range object.Slot(screenedKeys) {
				c.want(0, 1+i%2, Serve)
			}
			c.want(0, spareSlot, Serve)
		},
		"one hot key proves no map, and a caught connection never does": func(c *trio) {
			for range 2 * screenedKeys {
				c.want(0, 1, Serve)
			}
			c.want(0, spareSlot, NoMap)
			for i := range object.Slot(2 * screenedKeys) {
				c.want(0, i, Serve)
			}
			c.down(2)
			c.down()
			c.want(0, otherSpareSlot, NoMap)
		},
		"a connection that has seen a loss may avoid the returned node": func(c *trio) {
			c.want(0, firstSlot, Serve)
			c.down(1)
			c.down()
			c.want(0, spareSlot, Serve)
		},
		"a nudged command is not sent back": func(c *trio) {
			c.down(2)
			c.down()
			c.connect("go-redis")
			c.want(0, spareSlot, Serve)
			c.want(0, otherSpareSlot, NoMap)
		},
		"libraries that scatter are served": func(c *trio) {
			for _, name := range []string{"GlideJS", "SE.Redis"} {
				c.connect(name)
				c.want(0, spareSlot, Serve)
			}
		},
		"a client that has chosen a replica is served": func(c *trio) {
			c.readOnly = true
			c.want(0, spareSlot, Serve)
		},
		"a listing suspends the rule": func(c *trio) {
			c.history.List(secondSlot, c.now)
			c.want(0, otherSpareSlot, NoMap)
			c.history.List(spareSlot, c.now)
			c.want(listedFor-ms, spareSlot, Serve)
			c.want(ms, spareSlot, NoMap)
		},
	} {
		t.Run(name, func(t *testing.T) { story(newTrio(t)) })
	}
}

// Jedis fails a pipeline at any MOVED, and keeps its map for ever.
func TestNoOldMapIsRedirected(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		c := newTrio(t)
		var maps []*topology.Topology
		for range 20 {
			if rapid.IntRange(0, 3).Draw(t, "the ring stays") == 0 {
				c.lists = slices.Clone(c.lists)
				c.lists[rapid.IntRange(0, 3).Draw(t, "partition")] = rapid.Permutation([]object.NodeID{0, 1, 2}).Draw(t, "list")
			}
			c.down(rapid.SampledFrom([][]object.NodeID{nil, nil, {1}, {2}, {1, 2}}).Draw(t, "dead")...)
			if len(c.history.Map.Primaries()) == 1 { // no other node has this map
				c.history.HandOut(c.history.Map)
			}
			maps = append(maps, c.history.Map)
			for _, old := range maps {
				for _, run := range old.Members[0].Slots {
					c.connect("jedis")
					c.want(time.Hour, run.First, Serve)
					c.want(0, run.Last, Serve)
				}
			}
		}
	})
}
