package server

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/ring"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/topology"
)

// cacher returns a client of node i that has tracking on.
func (w *town) cacher(i int) *client {
	c := w.servers[i].resp3(w.servers[i].forward)
	c.want("OK", "CLIENT", "TRACKING", "ON")
	return c
}

// byRole returns the indexes of the replicas of the key k, and those of the other nodes.
func (w *town) byRole() (replicas, others []int) {
	list := w.ring.Lookup(ring.Slot(command.Layout(0).Slot(object.KeyRef{Name: []byte("k")})))
	for _, id := range list {
		replicas = append(replicas, int(id)-1)
	}
	for i := range w.servers {
		if !slices.Contains(replicas, i) {
			others = append(others, i)
		}
	}
	return replicas, others
}

func isTracking(m peerwire.Message) bool {
	a, ok := m.(*peerwire.Ask)
	return ok && len(a.Body) > 0 && ask.Question(a.What)<<8|ask.Question(a.Body[0]) == ask.Tracking
}

func dropsK(keys []string) bool { return slices.Contains(keys, "k") || slices.Contains(keys, allKeys) }

// After a write through a node, no client of that node gets a reply before the invalidation. The node does not wait for the rows or a report.
func TestInvalidationPrecedesLaterReplies(t *testing.T) {
	writes := []string{
		"SET k 2", "INCR k", "DEL k", "MSET a 1 k 2", "INCR k|INCR k", "RENAME k b", "MULTI|SET a 1|SET k 2|EXEC", "MULTI|INCR k|EXEC",
		"EVAL $incr 1 k", "EVAL $set 2 k a", "FLUSHDB", "FLUSHALL",
	}
	for nodes, replicas := range map[int]int{1: 1, 3: 3, 5: 3} {
		runVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := newTown(t, nodes, replicas)
			for i := range w.servers {
				for _, write := range writes {
					for _, own := range []bool{true, false} {
						w.dial(0).want("OK", "AT", "ALL", "SET", "k", "1")
						time.Sleep(time.Second) // the previous case's messages arrive
						c, casts := w.cacher(i), w.servers[i].resp3(w.servers[i].cluster)
						casts.want("OK", "CLIENT", "TRACKING", "ON", "BCAST")
						c.want(`"1"`, "GET", "k")
						w.lose.Store(new(func(_, to object.NodeID, m peerwire.Message) bool {
							return to == object.NodeID(i+1) && (isTracking(m) || m.Kind() == peerwire.KindWrite)
						}))
						commands := write
						if !own {
							w.dial(i).invalidations(write)
							commands = "PING"
						}
						if got, cast := c.invalidations(commands), casts.invalidations("PING"); !dropsK(got) || !dropsK(cast) {
							t.Errorf("node %d, %s, own write %t: invalidated %v, and with BCAST %v", i+1, write, own, got, cast)
						}
						w.lose.Store(nil)
						c.invalidations("CLIENT TRACKING OFF")
						casts.invalidations("CLIENT TRACKING OFF")
					}
				}
			}
		})
	}
}

// As in Redis, the invalidation of a client's own write follows that reply directly, in the same write to the socket.
func TestOwnWriteIsInvalidatedWithItsReply(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t)
		c := r.resp3(r.forward)
		s := r.srv.Sessions().Find(c.do("CLIENT", "ID").Int)
		c.want("OK", "CLIENT", "TRACKING", "ON")
		c.want("nil", "GET", "k")
		synctest.Wait()
		before := s.Conn().Writes()
		c.send(slices.Concat(encode("SET", "k", "1"), encode("PING"), encode("GET", "k"), encode("DEL", "k")))
		for _, want := range []string{"OK", forgetK, "PONG", `"1"`, ":1", forgetK} {
			c.next(want)
		}
		synctest.Wait()
		if writes := s.Conn().Writes() - before; writes != 1 {
			t.Errorf("%d writes", writes)
		}
		c.want("OK", "FLUSHALL")
		c.next(`["invalidate" nil]`)
	})
}

func TestBlockedClientGetsInvalidations(t *testing.T) {
	for nodes, replicas := range map[int]int{1: 1, 5: 3} {
		runVirtual(t, fmt.Sprint(nodes, " nodes"), func(t *testing.T) {
			w := newTown(t, nodes, replicas)
			for i := range w.servers {
				worker, producer := w.cacher(i), w.dial(i)
				worker.do("GET", "k")
				worker.send(encode("BLPOP", "jobs", "0"))
				synctest.Wait()
				producer.want("OK", "SET", "k", "1")
				worker.next(forgetK) // while it waits
				producer.want(":1", "LPUSH", "jobs", "ship")
				worker.next(`["jobs" "ship"]`)
			}
		})
	}
}

// A copy stays until its key changes: at every node, after every kind of read, and while a node is down.
func TestCopiesStayValid(t *testing.T) {
	reads := []string{
		"GET k", "MGET a k b", "MULTI|PTTL k|GET k|EXEC", "MULTI|PTTL a|PTTL k|MGET a k|EXEC", "SUNION k a", "AT LINEAR GET k",
		"EVAL_RO $get 1 k", "SELECT 1|GET k",
	}
	for _, shape := range []struct{ nodes, down int }{{3, 0}, {5, 0}, {3, 1}, {5, 1}} {
		runVirtual(t, fmt.Sprintf("%+v", shape), func(t *testing.T) {
			w := newTown(t, shape.nodes, 3)
			replicas, _ := w.byRole()
			if shape.down > 0 {
				w.kill(replicas[0], 2)
				time.Sleep(time.Second) // the trackers see the new topology
			}
			for _, read := range reads {
				var clients []*client
				for i := range w.servers {
					if !w.down[i].Load() {
						clients = append(clients, w.cacher(i))
					}
				}
				for _, c := range clients {
					if got := c.invalidations(read); len(got) > 0 {
						t.Errorf("%s: invalidated %v at once", read, got)
					}
				}
				w.dial(replicas[1]).invalidations("EVAL $get 1 k") // it writes nothing
				time.Sleep(4 * time.Second)
				for _, c := range clients {
					if got := c.invalidations("PING"); len(got) > 0 {
						t.Errorf("%s: invalidated %v", read, got)
					}
				}
				w.dial(replicas[1]).invalidations("SET k 1|DEL k")
				for _, c := range clients {
					c.next(forgetK)
					c.invalidations("CLIENT TRACKING OFF")
				}
				time.Sleep(time.Second) // the last replica gets the write
			}
		})
	}
}

// A node that has lost its link to the primary hears of the primary's writes from the third replica.
func TestWriteBehindACutLinkIsReported(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 3, 3)
		replicas, _ := w.byRole()
		primary, reader := replicas[0], replicas[2]
		w.dial(primary).want(":0", "AT", "ALL", "DEL", "k") // it gets the permission to write
		w.down[primary].Store(true)
		w.redraw(2)
		seen := w.maps[reader].now.Load()
		w.down[primary].Store(false)
		w.redraw(2)
		w.maps[reader].now.Store(seen)
		time.Sleep(time.Second) // the trackers see the new topology
		c := w.cacher(reader)
		c.want("nil", "GET", "k")
		w.lose.Store(new(func(from, to object.NodeID, _ peerwire.Message) bool {
			return from == object.NodeID(primary+1) && to == object.NodeID(reader+1)
		}))
		w.dial(primary).want("OK", "SET", "k", "1")
		synctest.Wait()
		if got := c.invalidations("PING"); !slices.Equal(got, []string{"k"}) {
			t.Errorf("invalidated %v", got)
		}
	})
}

// These are the ways in which a copy ends at a node without a replica.
func TestCopiesWithoutAReplica(t *testing.T) {
	lose := func(w *town, match func(from, to object.NodeID) bool) {
		w.lose.Store(new(func(from, to object.NodeID, m peerwire.Message) bool { return isTracking(m) && match(from, to) }))
	}
	for name, story := range map[string]func(w *town, c, other *client, node object.NodeID) (want string){
		"the key expires": func(_ *town, c, other *client, _ object.NodeID) string {
			other.want("OK", "AT", "ALL", "SET", "k", "1", "EX", "5")
			c.want(`"1"`, "GET", "k")
			return "k"
		},
		"a field expires": func(_ *town, c, other *client, _ object.NodeID) string {
			other.invalidations("AT ALL HSET k a 1 b 2|AT ALL HEXPIRE k 5 FIELDS 1 a")
			c.want(`"1"`, "HGET", "k", "a")
			return "k"
		},
		"a flush": func(_ *town, c, other *client, _ object.NodeID) string {
			c.want("nil", "GET", "k")
			other.want("OK", "FLUSHALL")
			return allKeys
		},
		"the announcement is lost": func(w *town, c, _ *client, node object.NodeID) string {
			lose(w, func(from, _ object.NodeID) bool { return from == node })
			c.want("nil", "GET", "k")
			w.lose.Store(nil)
			return allKeys
		},
		"the reports are lost": func(w *town, c, other *client, node object.NodeID) string {
			c.want("nil", "GET", "k")
			lose(w, func(_, to object.NodeID) bool { return to == node })
			other.want("OK", "AT", "ALL", "SET", "k", "1")
			w.lose.Store(nil)
			return allKeys
		},
		"the replicas are silent": func(w *town, c, _ *client, node object.NodeID) string {
			c.want("nil", "GET", "k")
			lose(w, func(_, to object.NodeID) bool { return to == node })
			return allKeys
		},
		"a member runs an older release": func(w *town, c, _ *client, _ object.NodeID) string {
			w.unrecorded.Store(true)
			c.want("nil", "GET", "k")
			return "k"
		},
	} {
		runVirtual(t, name, func(t *testing.T) {
			var spy trackerSpy
			w := newTown(t, 5, 3, spy.install)
			_, others := w.byRole()
			c := w.cacher(others[0])
			want := story(w, c, w.dial(others[1]), object.NodeID(others[0]+1))
			time.Sleep(6 * time.Second)
			if got := c.invalidations("PING"); !slices.Equal(slices.Compact(got), []string{want}) {
				t.Errorf("invalidated %v, want %s", got, want)
			}
			c.want("OK", "CLIENT", "TRACKING", "OFF")
			time.Sleep(12 * time.Second)
			for i, tracker := range spy.trackers {
				if tracker.Watches() {
					t.Errorf("node %d still tracks keys", i+1)
				}
			}
		})
	}
}

// A load balancer may give a client's connections different nodes.
func TestClientIDsNameNoStranger(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 2)
		stranger, own := w.dial(0), w.dial(1)
		stranger.send(encode("BLPOP", "jobs", "0"))
		synctest.Wait()
		number := own.do("CLIENT", "ID").Int
		if number <= 0 || number >= 1<<53 {
			t.Errorf("the id is %d", number)
		}
		c, id := w.dial(0), strconv.FormatInt(number, 10)
		c.want("-ERR The client ID you want redirect to does not exist", strings.Fields("CLIENT TRACKING ON REDIRECT "+id)...)
		c.want(":0", "CLIENT", "UNBLOCK", id)
		c.want(":0", "CLIENT", "KILL", "ID", id)
	})
}

// The ids of the nodes are random, so two of them may want the same tag.
func TestClientIDsDifferInTheLargestCluster(t *testing.T) {
	view, seen := new(topology.Topology), map[int64]bool{}
	for i := range ring.MaxNodes {
		view.Members = append(view.Members, topology.Member{Node: object.NodeID(i*nodeTags/4 + nodeTags - 1)})
	}
	for i := range view.Members {
		view.SelfIndex = int32(i)
		id := leastClientID(time.Date(2100, 1, 1, 0, 0, 0, 0, time.UTC), view)
		if seen[id] || id <= 0 || id >= 1<<53 {
			t.Fatalf("member %d gives the id %d", i, id)
		}
		seen[id] = true
	}
}
