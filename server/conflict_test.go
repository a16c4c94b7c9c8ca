package server

import (
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/conflict"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/topology"
)

// Two nodes write the same keys, each while the other is down. The counts and KEYINFO then show what became of the writes.
func TestConflictsAreVisible(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTown(t, 2, 2)
		values := []string{"first", "the second"}
		for i, value := range values {
			w.down[i].Store(false)
			w.kill(1-i, uint64(2+i))
			c := w.servers[i].dialForward()
			c.want("OK", "AT", "ONE", "SET", "plain", value)
			c.want("OK", "AT", "ONE", "SET", "cart:k", value)
			c.want("OK", "AT", "ONE", "HMSET", "cart:hash", "a", value, "b", value)
		}
		w.down[0].Store(false)
		w.nodes[0].PeerUp(2)
		w.nodes[1].PeerUp(1)
		w.redraw(4)

		c := w.servers[0].dialForward()
		eventually(t, "the replicas are in sync", func() bool {
			return !slices.ContainsFunc([][]string{{"GET", "plain"}, {"GET", "cart:k"}, {"HGETALL", "cart:hash"}}, func(read []string) bool {
				return c.do(append([]string{"AT", "ALL"}, read...)...).IsError()
			})
		})
		var fields, plain uint64
		for i, monitor := range w.conflicts {
			got := monitor.Counts()
			if got[0].Keyspace != "cart:" || got[0].Siblings == 0 || got[1].Keyspace != conflict.NoKeyspace || got[1].Siblings != 0 {
				t.Errorf("node %d counts %v", i, got)
			}
			fields, plain = fields+got[0].Discarded, plain+got[1].Discarded
		}
		if fields < 2 || plain < 1 {
			t.Errorf("%d fields and %d strings were discarded, want at least 2 and 1", fields, plain)
		}

		id := func(i int) string { return topology.ClientNodeID(object.NodeID(i + 1)) }
		for _, r := range entryOf(c.do("KEYINFO", "plain"), "home_replicas").Elems {
			winner := slices.Index(values, c.do("GET", "plain").Str)
			if entryOf(r, "value_writer").Str != id(winner) || entryOf(r, "value_writer_address").Str != w.servers[winner].cluster || !entryOf(r, "vector_clock").IsNil() {
				t.Errorf("a plain value: %s", show(r))
			}
		}
		for _, r := range entryOf(c.do("KEYINFO", "cart:k"), "home_replicas").Elems {
			siblings, clock := entryOf(r, "sibling_values").Elems, entryOf(r, "vector_clock").Elems
			if entryOf(r, "siblings").Int != 2 || len(siblings) != 2 || len(clock) != 2 || strings.Contains(show(r), values[0]) {
				t.Fatalf("siblings: %s", show(r))
			}
			for place, s := range siblings {
				i, entry := slices.Index([]string{id(0), id(1)}, entryOf(s, "writer").Str), clock[1-place] // the clock has the oldest actor first
				if i < 0 || entryOf(s, "writer_address").Str != w.servers[i].cluster || entryOf(s, "bytes").Int != int64(len(values[i])) ||
					entryOf(s, "dot").Str != entryOf(s, "stamp").Str+":1" || entryOf(entry, "writer").Str != id(i) ||
					entryOf(entry, "actor").Str != entryOf(s, "stamp").Str || entryOf(entry, "writes").Int != 1 {
					t.Errorf("sibling %d of %s", place, show(r))
				}
			}
		}
	})
}
