package command_test

import (
	"bytes"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// partition keeps rows as a replica does. Unlike a store, it shows an operation no more than the runs and samples that it asks for.
type partition struct {
	t      *testing.T
	parser *store
	store  rows.Store
	rows   []*object.Write // sorted; pointers make an insertion cheap
	batch  []object.Write
	clock  object.HLC
	cost   int // scans, and rows read
}

// newPartition returns a partition whose clock begins at ms.
func newPartition(t *testing.T, ms int64) *partition {
	p := &partition{t: t, parser: newStore(t), clock: object.HLCOf(ms)}
	options := rows.Offline(rows.Options{Secret: testSecret, PackBytes: 1, RankBlock: rows.DefaultRankBlock, MinGap: rows.DefaultMinGap})
	p.store = rows.NewStore(p, &options)
	return p
}

func (p *partition) find(key []byte) (int, bool) {
	return slices.BinarySearchFunc(p.rows, key, func(w *object.Write, key []byte) int { return bytes.Compare(w.Key, key) })
}

func (p *partition) between(lo, hi []byte) []*object.Write {
	i, _ := p.find(lo)
	j, _ := p.find(hi)
	p.cost++
	return p.rows[i:max(i, j)]
}

func (p *partition) Get(dst, key []byte) ([]byte, error) {
	p.cost++
	if i, ok := p.find(key); ok && p.rows[i].Row != nil {
		return append(dst, p.rows[i].Row...), nil
	}
	return nil, nil
}

func (p *partition) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	slices.All(p.between(lo, hi))(p.visitor(fn))
	return nil
}

func (p *partition) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	slices.Backward(p.between(lo, hi))(p.visitor(fn))
	return nil
}

func (p *partition) visitor(fn func(key, row []byte) bool) func(int, *object.Write) bool {
	return func(_ int, w *object.Write) bool {
		p.cost++
		return w.Row == nil || fn(w.Key, w.Row)
	}
}

func (p *partition) Put(w object.Write)                 { p.batch = append(p.batch, w) }
func (p *partition) Count(rows.Count)                   {}
func (p *partition) Pending() bool                      { return len(p.batch) > 0 }
func (p *partition) Now() object.HLC                    { return p.clock }
func (p *partition) Database(uint8) object.Stamp        { return object.Stamp{} }
func (p *partition) Purged([]byte) (object.HLC, uint8)  { return 0, 17 }
func (p *partition) Contended(object.KeyRef) int        { return 0 }
func (p *partition) Standalone() bool                   { return false }
func (p *partition) OnlyReplica() bool                  { return true }
func (p *partition) Corrupt(_ object.KeyRef, err error) { p.t.Fatal(err) }

// attempt is the last evaluation of an operation. Nothing of it is stored.
type attempt struct {
	reply   resp.Value
	in      object.Input
	view    object.View
	m       object.Mutation
	scratch rows.Scratch
}

// showing says how a partition evaluates an operation.
type showing struct {
	whole bool // the view has all elements, as after replicas have differed
	once  bool // the attempt ends after one evaluation, even if that wants more
}

func (p *partition) attempt(op command.Op, how showing) *attempt {
	var pages []object.ElementRef
	for range 50 {
		reads := op.Reads()
		reads.Elements = slices.Concat(pages, reads.Elements)
		for key := 0; key < len(reads.Keys) && how.whole; key++ {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: key}, object.ElementRef{Key: key, Count: true})
		}
		a := &attempt{view: object.View{Keys: make([]object.KeyState, len(reads.Keys))}}
		a.in = object.Input{Stamp: object.Stamp{HLC: p.clock, Node: testNode, Inc: 1}, Rand: 1, Secret: &testSecret, First: true}
		if err := p.store.Load(a.view.Keys, &a.scratch, 0, &reads); err != nil {
			p.t.Fatal(err)
		}
		for i := range a.view.Keys {
			a.view.Keys[i].Look(p.clock)
		}
		a.reply = op.Eval(&a.in, &a.view, &a.m)
		had := len(pages)
		if pages = object.LackingPages(pages, a.view.Keys); how.once || len(pages) == had && !a.m.WantsMore() {
			return a
		}
	}
	p.t.Fatal("the operation never has enough")
	return nil
}

// do runs a command, which must not fail, and stores its changes.
func (p *partition) do(line string) resp.Value {
	op := p.parser.queue(words(line))[0]
	a := p.attempt(op, showing{})
	if a.reply.IsError() {
		p.t.Fatalf("%.80s: %s", line, a.reply.Str)
	}
	for i := range a.m.Changes {
		k := &a.view.Keys[a.m.Changes[i].Key]
		k.Look(p.clock)
		k.Apply(&a.m.Changes[i], a.in.Stamp)
	}
	for i, key := range op.Reads().Keys {
		p.store.Key(&a.view.Keys[i], 0, key).Put(rows.Write{Scratch: &a.scratch, Index: i}, nil)
	}
	for _, w := range p.batch {
		switch i, ok := p.find(w.Key); {
		case w.End != nil:
			p.rows = slices.Delete(p.rows, i, i+len(p.between(w.Key, w.End)))
		case ok:
			p.rows[i] = &w
		default:
			p.rows = slices.Insert(p.rows, i, &w)
		}
	}
	p.batch, p.clock = nil, p.clock+1
	return a.reply
}

func (*partition) BeginBundles(*object.Fill) (func(), bool)  { return func() {}, false }
func (*partition) KeyChanged([]byte, *object.KeyState, bool) {}
func (*partition) ElementChanged([]byte, *object.ElementRow) {}
