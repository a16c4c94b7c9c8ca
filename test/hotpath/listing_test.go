package hotpath

import (
	"bytes"
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/test/clustertest"
)

// listedNode is a standalone node that knows its keys, and counts the reads of its listings.
type listedNode struct {
	*cluster.Node
	t     *testing.T
	table command.Table
	keys  [2]map[string]bool // by database

	ranges, bytesRead int
}

const (
	listedSlots      = 64
	listedPartitions = 4
)

func newListedNode(t *testing.T, store *engine.Store) *listedNode {
	n := &listedNode{t: t, table: corecmd.NewTable(command.Limits{MaxString: 1 << 30}), keys: [2]map[string]bool{{}, {}}}
	var err error
	n.Node, err = cluster.NewNode(clustertest.Complete(cluster.Options{
		Store: store, ID: 1, Inc: 1, SlotsPerPartition: listedSlots / listedPartitions, RaiseCeiling: store.RaiseCeiling, Timeout: 5 * time.Minute,
		Engine: meteredRanges{engine.NewAdapter(store), n}, Deferrer: engine.Deferrer{Store: store},
	}))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.Close() })
	return n
}

// meteredRanges counts the ranges and the bytes that a node reads.
type meteredRanges struct {
	cluster.Engine
	node *listedNode
}

func (m meteredRanges) ReadRange(lo, hi []byte, read func(object.Scanner) error) error {
	m.node.ranges++
	return m.Engine.ReadRange(lo, hi, func(rows object.Scanner) error { return read(meteredRows{rows, &m.node.bytesRead}) })
}

type meteredRows struct {
	object.Scanner
	bytes *int
}

func (m meteredRows) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	return m.Scanner.Scan(lo, hi, func(key, row []byte) bool {
		*m.bytes += len(row)
		return fn(key, row)
	})
}

// write runs a command on the i-th key of a database, and notes whether the key exists afterwards.
func (n *listedNode) write(db uint8, i int, exists bool, format string) {
	name := fmt.Sprint("key", i)
	args, op, call := bytes.Fields(fmt.Appendf(nil, format, name)), new(textOp), new(cluster.Call)
	op.Op, _ = n.table[string(args[0])].Parse(args, db)
	call.Op, call.Write, call.Slot = op, true, object.Slot(i%listedSlots)
	n.Start(call)
	n.Finish([]*cluster.Call{call})
	if call.Err != nil {
		n.t.Fatal(call.Err)
	}
	if n.keys[db][name] = true; !exists {
		delete(n.keys[db], name)
	}
}

// wantListed scans a database with pages of some sizes, and expects each key once.
func (n *listedNode) wantListed(when string, db uint8, counts ...int) {
	n.t.Helper()
	for _, count := range counts {
		var names []string
		for cursor, first := uint64(0), true; first || cursor != 0; first = false {
			next, err := n.Keyspace().Scan(keyspace.All, db, cursor, count, func(name []byte, _ object.Type) { names = append(names, string(name)) })
			if err != nil || next != 0 && next <= cursor {
				n.t.Fatalf("%s: cursor %d after %d: %v", when, next, cursor, err)
			}
			cursor = next
		}
		slices.Sort(names)
		if want := slices.Sorted(maps.Keys(n.keys[db])); !slices.Equal(names, want) {
			n.t.Errorf("%s: pages of %d list %d keys of database %d, want %d", when, count, len(names), db, len(want))
		}
	}
}

func TestListingReadsNoLongStrings(t *testing.T) {
	const keys = 5 * listedSlots
	n, setLong := newListedNode(t, openStore(t)), "set %s "+strings.Repeat("x", 4000)
	for i := range keys {
		n.write(0, i, true, "set %s short")
		n.write(1, i, true, setLong)
	}
	for db := range uint8(2) {
		n.ranges, n.bytesRead = 0, 0
		if n.wantListed("at first", db, 1000); n.ranges != listedPartitions || n.bytesRead > 100*keys {
			t.Errorf("database %d took %d iterators and %d bytes", db, n.ranges, n.bytesRead)
		}
	}
	for step, change := range []struct {
		format string
		exists bool
	}{
		{"del %s", false},
		{"pexpireat %s 1", false},
		{setLong + " ex 100000", true},
		{"set %s short", true},
		{"set %s " + strings.Repeat("x", 20_000), true},
	} {
		for i := step; i < keys; i += 37 {
			n.write(1, i, change.exists, change.format)
		}
		n.wantListed(fmt.Sprintf("after %.14s", change.format), 1, 1, 7, 1000)
	}
	err := n.Flush(1, quorum.Choice{})
	if err != nil {
		t.Fatal(err)
	}
	clear(n.keys[1])
	for i := range listedSlots {
		n.write(1, keys+i, true, setLong)
	}
	n.wantListed("after a flush", 1, 1, 7, 1000)
	n.wantListed("after a flush", 0, 1, 7, 1000)
}

func TestListingPassesHeadsOfOtherDatabases(t *testing.T) {
	const keys = 5 * listedSlots
	n, setLong := newListedNode(t, openStore(t)), "set %s "+strings.Repeat("x", 4000)
	for i := range keys {
		for db := range 2 {
			if i%listedSlots%(3+db) != 0 { // a slot has both databases, either, or neither
				n.write(uint8(db), db*keys+i, true, setLong)
			}
		}
	}
	for db := range uint8(2) {
		n.bytesRead = 0
		if n.wantListed("in one page", db, 1000); n.bytesRead > 100*keys {
			t.Errorf("database %d took %d bytes", db, n.bytesRead)
		}
		n.wantListed("in short pages", db, 1, 7)
	}
}
