package redirect

import (
	"slices"
	"testing"
	"time"

	"pgregory.net/rapid"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/routing/topology"
)

const (
	ms          = time.Millisecond
	glideRedial = 6 * time.Second
)

// world is four nodes that agree on the map, and a client with one connection to each. Partition p has the replicas p, p+1 and p+2.
type world struct {
	t       rapid.TB
	now     time.Duration
	version uint64
	nodes   [4]*History
	offers  [4]*offers
	conns   [4]Router
	dead    []int
	mixed   bool
	partial bool
	watches bool
	ordered bool
	attempt Attempt
	length  int // of each batch
}

func newWorld(t rapid.TB, library string) *world {
	w := &world{t: t, length: 2}
	w.down()
	for i := range w.conns {
		w.conns[i].Assume(w.version)
		w.conns[i].SetLibrary(library)
	}
	return w
}

// down publishes a map in which only these nodes have failed.
func (w *world) down(nodes ...int) {
	w.version++
	v := topology.View{Version: w.version}
	for i := range object.NodeID(4) {
		v.Members = append(v.Members, topology.Member{Node: i, Host: "node", Port: 1, Failed: slices.Contains(nodes, int(i))})
		v.Lists = append(v.Lists, []object.NodeID{i, (i + 1) % 4, (i + 2) % 4})
	}
	for i := range w.nodes {
		v.Self = object.NodeID(i)
		t, err := topology.New(v)
		if err != nil {
			w.t.Fatal(err)
		}
		if slices.Contains(w.dead, i) { // it starts anew
			w.nodes[i] = nil
		}
		if w.nodes[i] == nil {
			w.offers[i] = new(offers)
		}
		w.nodes[i] = w.nodes[i].next(t, w.now, w.offers[i])
	}
	w.dead = nodes
}

func (w *world) OneSlot() bool { return !w.mixed }

func (w *world) OrderMatters() bool { return w.ordered }

func (w *world) Attempt(object.Slot) Attempt { return w.attempt }

func (w *world) Len() int { return w.length }

func slotOf(partition, n int) object.Slot { return object.Slot(partition*object.SlotCount/4 + n) }

// send sends a batch of one command after a pause.
func (w *world) send(pause time.Duration, node int32, slot object.Slot) (Verdict, int32) {
	w.now += pause
	r := &w.conns[node]
	r.Begin(w.nodes[node], w.now, w.partial)
	defer r.End(w.now)
	return r.Route(w.nodes[node], Command{Slot: slot, Now: w.now, Batch: w, MayNudge: !w.watches})
}

// want sends a command to node 0, and checks its verdict and target.
func (w *world) want(pause time.Duration, slot object.Slot, verdict Verdict, target int32) {
	w.t.Helper()
	got, to := w.send(pause, 0, slot)
	if got != verdict || to != target {
		w.t.Fatalf("at %v, slot %d: verdict %d to %d, want %d to %d", w.now, slot, got, to, verdict, target)
	}
}

func TestRules(t *testing.T) {
	own, ownToo, foreign, stray := slotOf(0, 0), slotOf(0, 1), slotOf(1, 0), slotOf(3, 0)
	for name, story := range map[string]func(*world){
		"a node without a replica names the primary": func(w *world) { w.want(0, foreign, NoReplica, 1) },
		"a loss causes one nudge, which later commands follow": func(w *world) {
			w.down(1)
			w.want(0, own, Nudge, 2)
			w.want(0, ownToo, Serve, -1)
			w.want(fenceQuiet, own, Follow, 2)
			w.want(fenceQuiet, own, Serve, -1)
		},
		"a fence ends when the nudged command returns after a map": func(w *world) {
			w.down(1)
			w.want(0, own, Nudge, 2)
			w.want(ms, own, Follow, 2)
			w.attempt.MapsSent++
			w.want(ms, own, Serve, -1)
		},
		"a map alone ends no fence": func(w *world) {
			w.down(1)
			w.want(0, own, Nudge, 2)
			w.attempt = Attempt{Checksum: 1, MapsSent: 1}
			w.want(ms, own, Follow, 2)
		},
		"a client that cannot reach the target is served": func(w *world) {
			w.length, w.watches = 1, true
			for range loopTime / ms {
				w.want(ms, foreign, NoReplica, 1)
			}
			w.want(ms, foreign, Serve, -1)
			w.want(ms, foreign+1, Serve, -1)
			w.want(avoidFor, foreign, NoReplica, 1)
		},
		"GLIDE is nudged at once for each slot of a lost primary": func(w *world) {
			w.conns[0].SetLibrary("GlideJS")
			w.down(2)
			w.want(0, slotOf(2, 0), Nudge, 3)
			w.want(0, slotOf(2, 1), Nudge, 3)
			w.want(0, stray, Serve, -1)
		},
		"GLIDE is refused for a slot of a lost primary, once its order has mattered": func(w *world) {
			w.conns[0].SetLibrary("GlideJS")
			w.ordered = true
			w.want(0, own, Serve, -1)
			w.ordered = false
			w.down(2)
			w.want(0, slotOf(2, 0), Refuse, -1)
			w.want(time.Hour, slotOf(2, 0), Refuse, -1)
			w.want(0, foreign, NoReplica, 1)
			w.watches = true
			w.want(0, slotOf(2, 0), Serve, -1)
		},
		"GLIDE is not nudged to a replica that would refuse it": func(w *world) {
			w.conns[2].SetLibrary("GlideJS")
			w.down(1)
			w.down(0, 1)
			if verdict, _ := w.send(0, 2, slotOf(1, 0)); verdict != Serve {
				w.t.Fatalf("a slot from the first loss has the verdict %d", verdict)
			}
		},
		"GLIDE is refused for a slot that has moved again since its primary was lost": func(w *world) {
			w.conns[0].SetLibrary("GlideJS")
			w.ordered = true
			w.down(1)
			w.down(1, 2)
			w.down(1)
			w.want(glideRedial, slotOf(1, 0), Refuse, -1)
		},
		"GLIDE is served by a returned primary that it has dialled": func(w *world) {
			w.conns[1].SetLibrary("GlideJS")
			w.ordered = true
			w.nodes[1].former[1] = []string{w.nodes[1].Map.Members[2].ID}
			w.nodes[1].promoted[1] = change{w.version, w.now}
			if verdict, _ := w.send(0, 1, slotOf(1, 0)); verdict != Serve {
				w.t.Fatalf("the primary has the verdict %d", verdict)
			}
		},
		"StackExchange.Redis is never refused": func(w *world) {
			w.conns[0].SetLibrary("SE.Redis")
			w.ordered = true
			w.down(2)
			w.want(0, slotOf(2, 0), Nudge, 3)
		},
		"StackExchange.Redis is nudged at once for a lost primary, but only to a node that it has dialled again": func(w *world) {
			w.conns[0].SetLibrary("SE.Redis")
			w.down(3)
			w.down(2)
			w.want(0, slotOf(2, 0), Serve, -1)
			w.want(lossWindow/2, slotOf(2, 1), Nudge, 3)
			w.want(0, slotOf(2, 0), Nudge, 3)
		},
		"GLIDE is nudged for each slot of a returned primary": func(w *world) {
			w.conns[0].SetLibrary("GlideJS")
			w.down(3)
			w.down()
			w.want(0, stray, Serve, -1)
			w.want(strayEvery, stray, Serve, -1)
			w.want(glideRedial, stray, Nudge, 3)
			w.want(0, stray+1, Nudge, 3)
		},
		"a client like phpredis is sent to no new primary": func(w *world) {
			w.length = 1
			w.down(1)
			w.conns[0] = Router{}
			w.conns[0].Open(w.nodes[0])
			w.want(0, foreign, NoReplica, 2)
			w.down(3)
			w.want(0, foreign, Serve, -1)
			w.want(0, own, Serve, -1)
			w.length = 2
			w.want(0, foreign, NoReplica, 1)
		},
		"different commands are no loop": func(w *world) {
			w.length = 1
			for range 2 * loopTime / ms {
				w.attempt.Checksum++
				w.want(ms, foreign, NoReplica, 1)
			}
		},
		"a fence outlasts a slow pipeline": func(w *world) {
			w.down(1)
			w.partial = true
			w.want(0, own, Nudge, 2)
			w.want(time.Hour, own, Follow, 2)
		},
		"a fence keeps its target when the lost node returns": func(w *world) {
			w.down(1)
			w.want(0, own, Nudge, 2)
			w.down()
			w.want(ms, own, Follow, 2)
		},
		"a fence avoids a dead target": func(w *world) {
			w.down(3)
			w.want(0, own, Nudge, 1)
			w.down(1)
			w.want(ms, own, Follow, 2)
		},
		"a loss ends an older fence, also of a hot slot": func(w *world) {
			w.want(0, stray, Serve, -1)
			w.want(strayEvery, stray, Nudge, 3)
			w.down(1)
			w.want(fenceAfterLoss-ms, stray, Follow, 3)
			w.want(ms, stray, Serve, -1)
		},
		"a node that starts after a loss does not nudge back": func(w *world) {
			w.down(0, 1)
			w.down(1)
			w.want(0, stray, Serve, -1)
			w.want(lossWindow, stray, Serve, -1)
		},
		"a return causes no nudge": func(w *world) {
			w.down(2, 3)
			w.conns[0].Assume(w.version)
			w.down(3)
			w.want(strayEvery, own, Serve, -1)
		},
		"a return cancels a nudge": func(w *world) {
			w.down(3)
			w.down()
			w.want(0, own, Serve, -1)
		},
		"an old loss causes no nudge": func(w *world) {
			w.down(3)
			w.want(lossWindow, own, Serve, -1)
		},
		"a slot of the lost node shows a new map": func(w *world) {
			w.down(3)
			w.want(0, stray, Serve, -1)
			w.want(0, own, Serve, -1)
		},
		"GLIDE is sent only to a node that it has dialled again": func(w *world) {
			w.conns[0].SetLibrary("GlidePy")
			w.down(1)
			w.down(2)
			w.want(glideRedial-ms, own, Serve, -1)
			w.want(ms, ownToo, Nudge, 1)
		},
		"a nudge spares a busy slot": func(w *world) {
			w.want(0, own, Serve, -1)
			w.down(3)
			w.want(ms, own, Serve, -1)
			w.want(2*idleAfter, own, Nudge, 1)
		},
		"ioredis is never nudged in a pipeline with several slots": func(w *world) {
			w.conns[0].SetLibrary("ioredis(bullmq)")
			w.down(3)
			w.mixed = true
			w.want(0, own, Serve, -1)
			w.want(lossWindow/2, own, Serve, -1)
			w.mixed = false
			w.want(time.Second, own, Nudge, 1)
		},
		"Spring on Jedis is nudged only in a single command": func(w *world) {
			w.conns[0].SetLibrary("jedis(spring-data-redis_v4)")
			w.conns[0].AskedForNodes()
			w.want(0, stray, Serve, -1)
			w.want(strayEvery, stray, Serve, -1)
			w.length, w.mixed = 1, true // the start of a pipeline
			w.want(0, stray, Serve, -1)
			w.mixed = false
			w.want(0, stray, Nudge, 3)
		},
		"an unknown library is served soon after the node has got the slot": func(w *world) {
			w.conns[0].SetLibrary("jedis")
			w.want(0, foreign, NoReplica, 1)
			w.nodes[0].Map.Place(foreign).Local = true
			w.want(time.Second, foreign, Follow, 1)
			w.want(time.Second, foreign, Serve, -1)
		},
		"go-redis is nudged without a wait": func(w *world) {
			w.conns[0].SetLibrary("go-redis(,go1.26)")
			w.want(0, own, Serve, -1)
			w.down(1)
			w.down(2)
			w.mixed = true
			w.want(0, own, Nudge, 1)
		},
		"a replica nudges to a returned node, and keeps its word": func(w *world) {
			w.down(3)
			w.down()
			w.want(0, stray, Serve, -1)
			w.want(strayEvery-ms, stray, Serve, -1)
			w.want(ms, stray, Nudge, 3)
			w.want(ms, stray+1, Serve, -1)
			for range 100 {
				w.want(time.Second, stray, Follow, 3)
			}
			w.want(ms, stray+1, Nudge, 3)
		},
	} {
		t.Run(name, func(t *testing.T) { story(newWorld(t, "node-redis")) })
	}
}

func TestAReplicaServesUnknownLibraries(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		name := rapid.SampledFrom([]string{"", "jedis", "Lettuce(spring-data-redis_v4)", "go-redis-fork", "new"}).Draw(t, "library")
		w := newWorld(t, name)
		if name != "jedis" {
			w.conns[0].AskedForNodes()
		}
		for range 100 {
			if rapid.IntRange(0, 9).Draw(t, "event") == 0 {
				w.down(rapid.IntRange(1, 4).Draw(t, "dead node, or 4"))
			}
			w.length = rapid.IntRange(1, 2).Draw(t, "batch")
			pause := rapid.SampledFrom([]time.Duration{ms, 3 * time.Second, time.Minute}).Draw(t, "pause")
			w.want(pause, slotOf(rapid.SampledFrom([]int{0, 2, 3}).Draw(t, "partition"), 0), Serve, -1)
		}
	})
}

// GLIDE sends each command of a pipeline to a random node while it has no connection to the node in its map.
// The pipeline stays in order if one node runs its part, and no other node runs or redirects a command.
func TestOneNodeRunsAScatteredPipeline(t *testing.T) {
	for lost := range 4 {
		w := newWorld(t, "GlideJS")
		w.ordered = true
		check := func(when string) {
			var verdicts []Verdict
			for node := range 4 {
				if node != lost {
					verdict, _ := w.send(0, int32(node), slotOf(lost, 0))
					verdicts = append(verdicts, verdict)
				}
			}
			slices.Sort(verdicts)
			if !slices.Equal(verdicts, []Verdict{Serve, Refuse, Refuse}) {
				t.Errorf("node %d %s: the other nodes have the verdicts %d", lost, when, verdicts)
			}
		}
		w.down(lost)
		check("has died")
		w.now += time.Hour
		check("is still down")
		w.down()
		check("has returned")
		w.now += glideRedial - ms
		check("may not have been dialled again")
	}
}

func TestFenceOfHotSlotEndsBetweenPipelines(t *testing.T) {
	w, hot := newWorld(t, "go-redis"), slotOf(0, 0)
	w.down(3)
	for w.now < lossMargin {
		first, _ := w.send(ms/5, 0, hot)
		second, _ := w.send(ms/100, 0, hot)
		if (first == Serve) != (second == Serve) {
			t.Fatalf("at %v, a pipeline has the verdicts %d and %d", w.now, first, second)
		}
	}
	w.want(0, hot, Serve, -1)
}

// The client sends each command to any live node that its map could name, or that a MOVED has named.
func TestOneRedirectionIsEnough(t *testing.T) {
	rapid.Check(t, func(t *rapid.T) {
		w := newWorld(t, rapid.SampledFrom([]string{"", "go-redis", "node-redis", "ioredis"}).Draw(t, "library"))
		for range 5 {
			w.now += lossWindow + lossMargin
			before, dead := w.nodes[0].Map, rapid.IntRange(1, 4).Draw(t, "dead node, or 4")
			w.down(dead)
			named := make(map[object.Slot]int32)
			for range 40 {
				slot := slotOf(rapid.IntRange(0, 3).Draw(t, "partition"), rapid.IntRange(0, 1).Draw(t, "slot"))
				node, ok := named[slot]
				if !ok || rapid.Bool().Draw(t, "old map") {
					node = before.Place(slot).Primary
				}
				if int(node) == dead {
					node = 0
				}
				pause := rapid.SampledFrom([]time.Duration{ms, 300 * ms, 3 * time.Second}).Draw(t, "pause")
				_, target := w.send(pause, node, slot)
				if target < 0 {
					continue
				}
				named[slot] = target
				verdict, again := w.send(0, target, slot)
				if verdict != Serve || int(target) == dead {
					t.Fatalf("slot %d went from %d to %d, and then to %d", slot, node, target, again)
				}
			}
		}
	})
}
