package cluster

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/datatype/object"
)

// hash makes a hash of so many fields.
func (b *bench) hash(name string, fields int, ttl time.Duration) {
	b.t.Helper()
	c, o := b.call(name, true, func(m *object.Mutation, in *object.Input) {
		for i := range fields {
			m.SetElement(0, object.Field(fmt.Append(nil, i)), []byte("v"))
		}
		if ttl > 0 {
			m.Expire(0, in.Now()+ttl.Milliseconds())
		}
	})
	for i := range fields {
		o.subs = append(o.subs, object.Field(fmt.Append(nil, i)))
	}
	b.run(c)
}

// hashSizes has hashes that are removed element by element and as a range, and some that scans read through and jump over.
var hashSizes = []int{1, keyspace.SkipAfter - 1, keyspace.SkipAfter, 300, 1000}

func (b *bench) hashes(ttl time.Duration) (names []string) {
	for _, n := range hashSizes {
		names = append(names, fmt.Sprint("hash", n))
		b.hash(names[len(names)-1], n, ttl)
	}
	slices.Sort(names)
	return names
}

func TestKeysWithElementsAreOneKey(t *testing.T) { synctest.Test(t, testKeysWithElementsAreOneKey) }

func testKeysWithElementsAreOneKey(t *testing.T) {
	store := newHeldStore()
	b := start(t, store, 0)
	names := b.hashes(0)
	for i := range 100 {
		names = append(names, fmt.Sprint("key", i))
		b.set(0, names[len(names)-1], "v", 0)
	}
	slices.Sort(names)
	for _, count := range []int{1, 7, 1000} {
		if got := b.scanAll(0, count); !slices.Equal(got, names) {
			t.Errorf("a scan by %d finds %v", count, got)
		}
	}
	b.node.Close()
	b = start(t, withoutSides(t, store), b.node.Latest()) // which counts the keys anew
	defer b.node.Close()
	b.counted()
	if n, _ := b.node.Keyspace().Size(keyspace.All, 0); int(n) != len(names) {
		t.Errorf("%d keys are counted of %d", n, len(names))
	}
}

func TestElementsGoWithTheirKey(t *testing.T) {
	for name, end := range map[string]func(b *bench){
		"deleted": func(b *bench) {
			for _, n := range hashSizes {
				b.del(fmt.Sprint("hash", n))
			}
		},
		"expired": func(*bench) {},
		"flushed": func(b *bench) {
			if err := b.node.Flush(0, quorum.Choice{}); err != nil {
				b.t.Fatal(err)
			}
		},
	} {
		t.Run(name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := start(t, newHeldStore(), 0)
				defer b.node.Close()
				ttl := time.Duration(0)
				if name == "expired" {
					ttl = 5 * time.Second
				}
				b.hashes(ttl)
				b.set(1, "other", "v", 0)
				synctest.Wait()
				end(b)
				time.Sleep(5 * time.Minute) // for the sweep, or for the cleaning of all partitions
				synctest.Wait()
				rows := 0
				b.store.mu.Lock()
				for _, key := range b.store.keys {
					if k, err := object.ParseRowKey([]byte(key)); !object.IsSide([]byte(key)) && (err != nil || !k.Database) {
						rows++
					}
				}
				b.store.mu.Unlock()
				wantExactIndex(t, b.node, name)
				if size, err := b.node.Keyspace().Size(keyspace.All, 0); size != 0 || err != nil || rows != 1 {
					t.Errorf("%d keys, %d rows, %v", size, rows, err)
				}
			})
		})
	}
}

// runOp reads a run of a hash's fields.
type runOp struct {
	op
	run  object.Run
	seen []string
}

func (o *runOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{o.ref}, Elements: []object.ElementRef{{Run: &o.run}}}
}

func (*runOp) Needs() request.Needs     { return request.Needs{} }
func (*runOp) Outcome() request.Outcome { return request.Outcome{} }

func (o *runOp) Eval(_ *object.Input, v *object.View, _ *object.Mutation) {
	o.seen = nil
	for sub := range v.Keys[0].InRun(&o.run) {
		o.seen = append(o.seen, string(sub[1:]))
	}
}

func (b *bench) fields(name string) []string {
	b.t.Helper()
	c, o := b.call(name, false, nil)
	r := &runOp{op: *o, run: object.Run{From: []byte{object.SubHashField}, To: []byte{object.SubHashField + 1}}}
	c.Op = r
	b.run(c)
	return r.seen
}

// What a node keeps in memory of a collection's elements goes with them.
func TestReadElementsGoWithTheirKey(t *testing.T) {
	for _, ttl := range []time.Duration{0, time.Second} {
		t.Run(fmt.Sprint("ttl ", ttl), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				b := start(t, newHeldStore(), 0)
				defer b.node.Close()
				for _, n := range hashSizes {
					b.hash("k", n, ttl)
					if got := b.fields("k"); len(got) != n {
						t.Errorf("%d fields of %d", len(got), n)
					}
					if ttl == 0 {
						b.del("k")
					}
					time.Sleep(time.Minute) // for the sweep
					synctest.Wait()
					next := "new" + strings.Repeat("x", 2000) // too long for the key row
					c, _ := b.call("k", true, func(m *object.Mutation, _ *object.Input) { m.SetElement(0, object.Field([]byte(next)), nil) })
					b.run(c)
					if got := b.fields("k"); len(got) != 1 || got[0] != next {
						t.Errorf("after %d others have gone the key has %d fields, not one", n, len(got))
					}
					b.del("k")
				}
			})
		})
	}
}

// A collection that takes the place of another leaves nothing of it on the disk.
func TestReplacedElementsGo(t *testing.T) { synctest.Test(t, testReplacedElementsGo) }

func testReplacedElementsGo(t *testing.T) {
	b := start(t, newHeldStore(), 0)
	defer b.node.Close()
	for _, n := range hashSizes {
		b.hash("k", n, 0)
		c, o := b.call("k", true, func(m *object.Mutation, _ *object.Input) {
			m.ClearOld(0, 0)
			for i := range 3 {
				m.SetElement(0, object.Field(fmt.Append(nil, "new", i)), nil)
			}
		})
		o.subs = [][]byte{object.Field([]byte("new0"))}
		b.run(c)
		if rows := b.store.len(); rows != 1 {
			t.Errorf("%d fields, then 3, which fit into the key row: %d rows", n, rows)
		}
	}
}
