// Package hotpath measures what one operation costs inside a node, without sockets: evaluation, merge, row cache, Pebble and
// its log.
package hotpath

import (
	"bytes"
	"encoding/binary"
	"math/rand/v2"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/test/clustertest"
)

type op struct {
	command.Op
}

func (o op) Eval(in *object.Input, v *object.View, m *object.Mutation) { o.Op.Eval(in, v, m) }

// op is a request.Op, like the operations of the server.
func (op) Needs() request.Needs     { return request.Needs{} }
func (op) Outcome() request.Outcome { return request.Outcome{} }

func openStore(b testing.TB) *engine.Store {
	b.Helper()
	store, err := engine.Open(b.TempDir(), engine.Options{RowCacheBytes: 512 << 20})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() {
		if err := store.Close(); err != nil {
			b.Error(err)
		}
	})
	return store
}

func open(b *testing.B) *cluster.Node {
	b.Helper()
	n := start(b, openStore(b))
	b.Cleanup(n.Close)
	return n
}

func start(b *testing.B, store *engine.Store) *cluster.Node {
	b.Helper()
	id, inc, secret := store.Identity()
	n, err := cluster.NewNode(clustertest.Complete(cluster.Options{
		Store: store, Engine: engine.NewAdapter(store), Deferrer: engine.Deferrer{Store: store},
		ID: id, Inc: inc, Secret: secret, Ceiling: store.Ceiling(), RaiseCeiling: store.RaiseCeiling,
		SlotsPerPartition: 16,
	}))
	if err != nil {
		b.Fatal(err)
	}
	return n
}

func benchmark(b *testing.B, keys uint32, depth int, name string) {
	n := open(b)
	parse := corecmd.NewTable(command.DefaultLimits())[name].Parse
	value := bytes.Repeat([]byte("v"), 100)
	run := func(ops int) {
		drive(n, parse, name == "set", ops, depth, func(int) [][]byte {
			args := [][]byte{[]byte(name), binary.LittleEndian.AppendUint32([]byte("key:"), rand.Uint32N(keys)), value}
			if name == "get" {
				args = args[:2]
			}
			return args
		})
	}
	if name == "set" {
		run(2 * int(keys)) // most keys exist
	}
	b.ReportAllocs()
	b.ResetTimer()
	before := cpu(b)
	run(b.N)
	b.ReportMetric(float64((cpu(b)-before).Nanoseconds())/float64(b.N)/1000, "cpu-us/op")
}

// cpu returns the processor time that this process has used.
func cpu(b *testing.B) time.Duration {
	var u syscall.Rusage
	if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
		b.Fatal(err)
	}
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// drive runs commands on one key each, depth of them at once. args returns the words of the i-th.
func drive(n *cluster.Node, parse command.Parser, writes bool, ops, depth int, args func(i int) [][]byte) {
	calls := make([]*cluster.Call, depth)
	for i := range calls {
		calls[i] = new(cluster.Call)
	}
	for i := 0; i < ops; i += depth {
		for j, c := range calls {
			words := args(i + j)
			o, _ := parse(words, 0)
			c.Reset()
			c.Op, c.Slot, c.Write = op{o}, command.Slot(words[1]), writes
			n.Start(c)
		}
		n.Finish(calls)
	}
}

func BenchmarkSet1(b *testing.B)  { benchmark(b, 1e6, 1, "set") }
func BenchmarkSet16(b *testing.B) { benchmark(b, 1e6, 16, "set") }
func BenchmarkGet1(b *testing.B)  { benchmark(b, 1e6, 1, "get") }

// BenchmarkStart is what the partitions of a node cost at its start, over a store that is open.
func BenchmarkStart(b *testing.B) {
	store := openStore(b)
	b.ReportAllocs()
	for b.Loop() {
		start(b, store).Close()
	}
}
