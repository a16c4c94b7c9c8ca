package cluster_test

import (
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/routing/topology"
	"github.com/rondokv/rondo/test/servertest"
)

// entryOf returns the value of a name in a map; nil: it has none.
func entryOf(v resp.Value, name string) resp.Value {
	for i := 0; i+1 < len(v.Elems); i += 2 {
		if v.Elems[i].Str == name {
			return v.Elems[i+1]
		}
	}
	return resp.Nil()
}

func TestKeyInfoOfARing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := servertest.NewCluster(t, 5, 3)
		homes, other := w.ReplicasOf("k")
		c := w.Servers[other].DialForward()
		c.Want("OK", "AT", "ALL", "SET", "k", "hello", "EX", "1000")
		info := func(addr string) resp.Value {
			t.Helper()
			v := w.Servers[0].Dial(addr).Do("KEYINFO", "k")
			list := entryOf(v, "home_replicas").Elems
			if len(list) != len(homes) {
				t.Fatalf("%d replicas in %s", len(list), servertest.Show(v))
			}
			for i, home := range homes {
				if got := entryOf(list[i], "node").Str; got != topology.ClientNodeID(object.NodeID(home+1)) {
					t.Errorf("place %d: %s", i, servertest.Show(v))
				}
			}
			return v
		}
		// Any node gives the same reply, on both ports.
		for _, addr := range []string{w.Servers[other].ClusterAddr, w.Servers[other].ForwardAddr, w.Servers[homes[1]].ClusterAddr} {
			v := info(addr)
			for _, r := range entryOf(v, "home_replicas").Elems {
				if entryOf(r, "state").Str != "alive" || servertest.Show(entryOf(r, "lag")) != "[]" || entryOf(r, "value").Str != "string of 5 bytes" ||
					entryOf(r, "type").Str != "string" || entryOf(r, "expire_at").IsNil() {
					t.Errorf("%s", servertest.Show(r))
				}
			}
			if servertest.Show(entryOf(v, "hints")) != "[]" || servertest.Show(entryOf(v, "not_answering")) != "[]" {
				t.Errorf("%s", servertest.Show(v))
			}
		}

		// One node dies. The others keep hints for it, and when it is back it is behind until it gets them.
		dead := homes[2]
		w.Kill(dead, 2)
		c.Want("OK", "SET", "k", "longer", "KEEPTTL")
		c.Want("OK", "SET", "k", "longer", "KEEPTTL")
		servertest.Eventually(t, "a hint is kept", func() bool { return len(entryOf(info(w.Servers[other].ForwardAddr), "hints").Elems) > 0 })
		v := info(w.Servers[other].ForwardAddr)
		if r := entryOf(v, "home_replicas").Elems[2]; entryOf(r, "state").Str != "dead" || !entryOf(r, "type").IsNil() {
			t.Errorf("the dead one: %s", servertest.Show(r))
		}
		id := topology.ClientNodeID(object.NodeID(dead + 1))
		if got := servertest.Show(entryOf(v, "not_answering")); got != `["`+id+`"]` {
			t.Errorf("not answering: %s", got)
		}
		hints := entryOf(v, "hints").Elems
		if h := hints[0]; len(hints) != 1 || entryOf(h, "for").Str != id || entryOf(h, "on").Str == id || entryOf(h, "on_address").Str == "" || entryOf(h, "rows").Int != 1 ||
			entryOf(h, "latest").Str != entryOf(entryOf(v, "home_replicas").Elems[0], "value_stamp").Str {
			t.Errorf("hints: %s", servertest.Show(v))
		}
	})
}

func TestKeyInfo(t *testing.T) {
	r := servertest.NewServer(t)
	c := r.DialForward()
	c.Want("OK", "SET", "k", "hello", "EX", "100")
	c.Want(":1", "INCR", "n")
	c.Want(":3", "INCRBY", "n", "2")
	got := servertest.Show(c.Do("KEYINFO", "k"))
	for _, want := range []string{`"slot" :7629`, `"state" "alive"`, `"lag" []`, `"hints" []`, `"not_answering" []`, `"type" "string"`, `"value" "string of 5 bytes"`, `"value_stamp"`, `"expire_at"`, `"expire_stamp"`} {
		if !strings.Contains(got, want) {
			t.Errorf("no %s in %s", want, got)
		}
	}
	if got := servertest.Show(c.Do("KEYINFO", "n")); !strings.Contains(got, `"increments" :2 "sum" :3`) {
		t.Errorf("a counter: %s", got)
	}
	if got := servertest.Show(c.Do("KEYINFO", "nosuch")); !strings.Contains(got, `"type" "none" "bytes" :0 `) {
		t.Errorf("a key that is not there: %s", got)
	}
}
