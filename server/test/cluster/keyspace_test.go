package cluster_test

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
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/test/servertest"
)

// replicasOfTag returns the slot of the hash tag {t}, and the indexes of its replicas.
func replicasOfTag(w *servertest.Cluster) (slot string, replicas []int) {
	s := command.Layout(0).Slot(object.KeyRef{Name: []byte("{t}")})
	for _, id := range w.Ring.Lookup(ring.Slot(s)) {
		replicas = append(replicas, int(id)-1)
	}
	return strconv.Itoa(int(s)), replicas
}

// In a MULTI, the keys of a slot are those at the command's place in the queue.
func TestKeysOfASlotInMulti(t *testing.T) {
	servertest.RunVirtual(t, "three replicas of four nodes", func(t *testing.T) {
		w := servertest.NewSettledCluster(t, 4, 3)
		slot, at := replicasOfTag(w)
		c := w.Servers[at[0]].DialCluster()
		c.Want("OK", "SET", "{t}old", "1")
		w.Servers[0].DialForward().Want("OK", "MSET", "a", "1", "b", "1")
		count, names := []string{"CLUSTER", "COUNTKEYSINSLOT", slot}, []string{"CLUSTER", "GETKEYSINSLOT", slot, "5"}
		got := servertest.InMulti(c, count, names, []string{"SET", "{t}new", "1"}, count, []string{"DEL", "{t}old"}, names)
		for i, want := range []string{":1", `["{t}old"]`, "OK", ":2", ":1", `["{t}new"]`} {
			if shown := servertest.Show(got[i]); shown != want {
				t.Errorf("reply %d is %s, want %s", i, shown, want)
			}
		}
		one := []string{"CLUSTER", "GETKEYSINSLOT", slot, "1"}
		got = servertest.InMulti(c, []string{"MSET", "{t}a", "1", "{t}b", "1"}, one, count)
		if len(got[1].Elems) != 1 || got[2].Int != 3 {
			t.Errorf("one name of three keys: %s of %s", servertest.Show(got[1]), servertest.Show(got[2]))
		}
		outside := w.Servers[6-at[0]-at[1]-at[2]].DialCluster()
		if shown := servertest.Show(servertest.InMulti(outside, count, count)[0]); shown != ":3" {
			t.Errorf("a node that is no replica counts %s", shown)
		}
	})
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
		servertest.RunVirtual(t, c.command, func(t *testing.T) {
			w := servertest.NewCluster(t, 4, 3)
			slot, at := replicasOfTag(w)
			primary, outside := w.Servers[at[0]], w.Servers[6-at[0]-at[1]-at[2]]
			noHints := func(_, _ object.NodeID, m peerwire.Message) bool {
				write, ok := m.(*peerwire.Write)
				return ok && write.Reason == peerwire.ReasonHint
			}
			w.Lose.Store(&noHints)
			conn := outside.DialForward()
			conn.Want("OK", "AT", "ALL", "MSET", "{t}a", "1", "{t}b", "1")
			w.Kill(at[0], 2)
			conn.Want(":2", "DEL", "{t}a", "{t}b")
			conn.Want(":1", "HSET", "{t}new", "f", "v")
			w.Down[at[0]].Store(false)
			w.UpdateTopology(3)
			conn.Want(":2", "AT", "ONE", "DBSIZE")

			words := strings.Fields(strings.Replace(c.command, "slot", slot, 1))
			clients := []*servertest.Client{conn, primary.DialCluster()}
			if words[0] == "CLUSTER" {
				clients = clients[1:]
			}
			for i, down := range slices.Backward(at[1:]) {
				for _, each := range clients {
					each.Want(c.reply, words...)
				}
				w.Kill(down, uint64(5-i))
			}
			if reply := clients[0].Do(words...); !strings.Contains(reply.Str, "need 2 of 3") {
				t.Errorf("with one replica: %v", reply)
			}
		})
	}
}

// A transaction is acknowledged when a majority has its entry, and only the primary has its rows.
func TestListingsAwaitCommittedTransactions(t *testing.T) {
	for _, c := range []struct{ command, reply string }{{"KEYS *", `["{t}a"]`}, {"DBSIZE", ":1"}} {
		servertest.RunVirtual(t, c.command, func(t *testing.T) {
			w := servertest.NewCluster(t, 3, 3)
			_, at := replicasOfTag(w)
			var answered atomic.Bool
			noRows := func(from, _ object.NodeID, m peerwire.Message) bool {
				_, rows := m.(*peerwire.Write)
				return rows && (!answered.Load() || int(from)-1 == at[0])
			}
			w.Lose.Store(&noRows)
			r := w.Servers[at[1]]
			conn := r.DialForward()
			conn.Want("OK", "AT", "LINEAR", "SET", "{t}a", "1")
			w.Kill(at[0], 2)
			answered.Store(true)
			conn.Want(c.reply, strings.Fields(c.command)...)
		})
	}
}

// A cluster client whose map lacks a node finds that node's keys, although the node returns after the first page.
func TestScanWhileANodeReturns(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const keys = 90
		w := servertest.NewCluster(t, 3, 3)
		writer := w.Servers[0].DialForward()
		for i := range keys {
			writer.Want("OK", "AT", "ALL", "SET", strconv.Itoa(i), "v")
		}
		scan := func(nodes int, afterPage func()) (names []string) {
			for _, r := range w.Servers[:nodes] {
				c := r.DialCluster()
				for cursor, first := "0", true; first || cursor != "0"; first = false {
					page := c.Do("SCAN", cursor, "COUNT", "5")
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
		w.Kill(2, 2)
		found := slices.Compact(scan(2, sync.OnceFunc(func() {
			w.Down[2].Store(false)
			w.UpdateTopology(3)
		})))
		if again := scan(3, func() {}); len(found) != keys || !slices.Equal(found, again) {
			t.Errorf("found %d keys of %d, and %d in the healthy cluster", len(found), keys, len(again))
		}
	})
}

// A database of one slot is a Redis of its own on a ring: whatever keys a command, a transaction or a script uses, it runs as one.
func TestDatabaseOfOneSlot(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewClusterWithLayout(t, server.LayoutOf([]uint8{1, 12}), 5, 3)
		for i, r := range w.Servers {
			c, other := r.DialForward(), w.Servers[(i+1)%5].Dial(w.Servers[(i+1)%5].ForwardAddr)
			other.Want("OK", "SELECT", "1")
			for _, s := range []struct{ reply, words string }{
				{"OK", "SELECT 1"},
				{":1", "MSETNX x 1 y 2 z 3"},
				{":0", "MSETNX w 1 y 2"},
				{"OK", "RENAME z w"},
				{":1", "COPY x z"},
				{`["1" "2" "1" "3"]`, "MGET x y z w"},
				{":2", "SADD s1 a b"},
				{":1", "SADD s2 c"},
				{":3", "SUNIONSTORE s3 s1 s2"},
				{"OK", "WATCH x y"},
				{"OK", "MULTI"},
				{"QUEUED", "INCR x"},
				{"QUEUED", "RENAMENX x v"},
				{"QUEUED", "MSETNX x 7 y 8"},
				{`[:2 :1 :0]`, "EXEC"},
				{"[nil :3 :4]", "EVAL return{redis.call('get','x'),redis.call('incr',KEYS[1]),redis.call('incr','w')} 2 y x"},
				{":2", "LPUSH l2 a b"},
				{`["l2" "b"]`, "BLPOP l1 l2 1"},
				{":8", "DBSIZE"}, // y z w v s1 s2 s3 l2
				{":1", "COPY y y DB 0 REPLACE"},
				{"OK", "SELECT 0"},
				{"OK", "MULTI"},
				{"QUEUED", "SELECT 12"},
				{"QUEUED", "MSETNX a 1 b 2"},
				{"QUEUED", "SELECT 0"},
				{"QUEUED", "SET y 5"},
				{"[OK :1 OK OK]", "EXEC"},
				{":1", "MSETNX a 1 b 2"},
				{":2", "DEL a b"},
				{":0", "MOVE y 1"},
				{":1", "MOVE y 12"},
				{"OK", "SELECT 12"},
				{`"1"`, "GET a"},
				{"OK", "FLUSHDB"},
				{":0", "DBSIZE"},
				{"OK", "SELECT 1"},
			} {
				if strings.HasPrefix(s.words, "EVAL") { // its source is one word
					source, rest, _ := strings.Cut(strings.TrimPrefix(s.words, "EVAL "), " 2 ")
					c.Want(s.reply, append([]string{"EVAL", source, "2"}, strings.Fields(rest)...)...)
					continue
				}
				c.Want(s.reply, strings.Fields(s.words)...)
			}
			var names []string
			for cursor := "0"; ; {
				page := other.Do("SCAN", cursor, "COUNT", "3")
				for _, name := range page.Elems[1].Elems {
					names = append(names, name.Str)
				}
				if cursor = page.Elems[0].Str; cursor == "0" {
					break
				}
			}
			slices.Sort(names)
			if got := strings.Join(names, " "); got != "l2 s1 s2 s3 v w y z" {
				t.Errorf("node %d: SCAN gives %s", i+1, got)
			}
			if name := other.Do("RANDOMKEY").Str; !slices.Contains(names, name) {
				t.Errorf("RANDOMKEY gives %q", name)
			}
			other.Want("OK", "FLUSHDB")
			c.Want(":0", "DBSIZE")
		}
	})
}

// A node that would look for keys elsewhere than others refuses to.
func TestDisputedDatabase(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewClusterWithLayout(t, server.LayoutOf([]uint8{1}), 3, 3)
		r := w.Servers[0]
		c := r.DialForward()
		c.Want("OK", "SELECT", "1")
		c.Want("OK", "SET", "k", "1")
		disputed := *w.Topologies[0].Current.Load()
		disputed.Version, disputed.Disputed = 2, object.OneSlotDBsOf(1)
		w.Topologies[0].Current.Store(&disputed)
		refused := "-" + string(resp.Disputed(1))
		for _, words := range []string{"GET k", "SET k 2", "DEL k j", "BLPOP k 0", "WATCH k", "EVAL_RO return(redis.call('get','k')) 0"} {
			c.Want(refused, strings.Fields(words)...)
		}
		c.Want("OK", "MULTI")
		c.Want("QUEUED", "GET", "k")
		c.Want(refused, "EXEC")
		c.Want("OK", "SELECT", "0")
		c.Want("OK", "SET", "k", "1")
		c.Want(refused, "EVAL", "redis.call('incr', 'k') redis.call('select', 1) return redis.call('get', 'k')", "0")
		c.Want(`"1"`, "GET", "k")
		c.Want("OK", "SELECT", "1")
		c.Want("OK", "FLUSHDB") // which is what ends some disputes
		c.Want(":0", "DBSIZE")
	})
}
