package server

import (
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/ring"
	peerwire "github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
)

// replicasOfTag returns the slot of the hash tag {t}, and the indexes of its replicas.
func replicasOfTag(w *town) (slot string, replicas []int) {
	s := command.Layout(0).Slot(object.KeyRef{Name: []byte("{t}")})
	for _, id := range w.ring.Lookup(ring.Slot(s)) {
		replicas = append(replicas, int(id)-1)
	}
	return strconv.Itoa(int(s)), replicas
}

// The primary returns without its hints. Each command gets a cluster of its own, since a listing may repair the replicas.
func TestListingsAfterAnOutage(t *testing.T) {
	for _, c := range []struct{ command, reply string }{
		{"KEYS *", `["{t}new"]`},
		{"SCAN 0 TYPE hash", `["0" ["{t}new"]]`},
		{"DBSIZE", ":1"},
		{"RANDOMKEY", `"{t}new"`},
		{"CLUSTER COUNTKEYSINSLOT slot", ":1"},
		{"CLUSTER GETKEYSINSLOT slot 9", `["{t}new"]`},
	} {
		runVirtual(t, c.command, func(t *testing.T) {
			w := newTown(t, 4, 3)
			slot, at := replicasOfTag(w)
			primary, outside := w.servers[at[0]], w.servers[6-at[0]-at[1]-at[2]]
			noHints := func(_, _ object.NodeID, m peerwire.Message) bool {
				write, ok := m.(*peerwire.Write)
				return ok && write.Reason == peerwire.ReasonHint
			}
			w.lose.Store(&noHints)
			conn := outside.dialForward()
			conn.want("OK", "AT", "ALL", "MSET", "{t}a", "1", "{t}b", "1")
			w.kill(at[0], 2)
			conn.want(":2", "DEL", "{t}a", "{t}b")
			conn.want(":1", "HSET", "{t}new", "f", "v")
			w.down[at[0]].Store(false)
			w.redraw(3)
			conn.want(":2", "AT", "ONE", "DBSIZE")

			words := strings.Fields(strings.Replace(c.command, "slot", slot, 1))
			clients := []*client{conn, primary.dialCluster()}
			if words[0] == "CLUSTER" {
				clients = clients[1:]
			}
			for i, down := range slices.Backward(at[1:]) {
				for _, each := range clients {
					each.want(c.reply, words...)
				}
				w.kill(down, uint64(5-i))
			}
			if reply := clients[0].do(words...); !strings.Contains(reply.Str, "need 2 of 3") {
				t.Errorf("with one replica: %v", reply)
			}
		})
	}
}

// A transaction is acknowledged when a majority has its entry, and only the primary has its rows.
func TestListingsAwaitCommittedTransactions(t *testing.T) {
	for _, c := range []struct{ command, reply string }{{"KEYS *", `["{t}a"]`}, {"DBSIZE", ":1"}} {
		runVirtual(t, c.command, func(t *testing.T) {
			w := newTown(t, 3, 3)
			_, at := replicasOfTag(w)
			var answered atomic.Bool
			noRows := func(from, _ object.NodeID, m peerwire.Message) bool {
				_, rows := m.(*peerwire.Write)
				return rows && (!answered.Load() || int(from)-1 == at[0])
			}
			w.lose.Store(&noRows)
			r := w.servers[at[1]]
			conn := r.dialForward()
			conn.want("OK", "AT", "LINEAR", "SET", "{t}a", "1")
			w.kill(at[0], 2)
			answered.Store(true)
			conn.want(c.reply, strings.Fields(c.command)...)
		})
	}
}

// A cluster client whose map lacks a node finds that node's keys, although the node returns after the first page.
func TestScanWhileANodeReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys = 90
		w := newTown(t, 3, 3)
		writer := w.servers[0].dialForward()
		for i := range keys {
			writer.want("OK", "AT", "ALL", "SET", strconv.Itoa(i), "v")
		}
		scan := func(nodes int, afterPage func()) (names []string) {
			for _, r := range w.servers[:nodes] {
				c := r.dialCluster()
				for cursor, first := "0", true; first || cursor != "0"; first = false {
					page := c.do("SCAN", cursor, "COUNT", "5")
					if page.IsError() {
						t.Fatal(page.Str)
					}
					cursor = page.Elems[0].Str
					for _, name := range page.Elems[1].Elems {
						names = append(names, name.Str)
					}
					afterPage()
				}
			}
			slices.Sort(names)
			return names
		}
		w.kill(2, 2)
		found := slices.Compact(scan(2, sync.OnceFunc(func() {
			w.down[2].Store(false)
			w.redraw(3)
		})))
		if again := scan(3, func() {}); len(found) != keys || !slices.Equal(found, again) {
			t.Errorf("found %d keys of %d, and %d in the healthy cluster", len(found), keys, len(again))
		}
	})
}
