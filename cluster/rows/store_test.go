package rows

import (
	"bytes"
	"slices"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

// testHost is a partition with one replica. Like a log-structured store it keeps a trace of each removed row, and a scan pays for it.
type testHost struct {
	t          *testing.T
	store      Store
	standalone bool
	rows       []object.Write // sorted; a nil Row is a trace
	batch      []object.Write
	clock      object.HLC
	purged     object.HLC
	cost       int  // rows and traces that scans have passed
	copies     bool // bundles have begun
}

func newTestHost(t *testing.T, standalone bool, opts Options) *testHost {
	h := &testHost{t: t, standalone: standalone, clock: object.HLCOf(1000)}
	opts.PackBytes, opts.RankBlock, opts.TellRecent = 1, DefaultRankBlock, LongElements
	h.store = NewStore(h, new(Offline(opts)))
	return h
}

func (h *testHost) find(key []byte) (int, bool) {
	return slices.BinarySearchFunc(h.rows, key, func(w object.Write, key []byte) int { return bytes.Compare(w.Key, key) })
}

func (h *testHost) between(lo, hi []byte) []object.Write {
	i, _ := h.find(lo)
	j, _ := h.find(hi)
	return h.rows[i:j]
}

func (h *testHost) Get(dst, key []byte) ([]byte, error) {
	if i, ok := h.find(key); ok && h.rows[i].Row != nil {
		return append(dst, h.rows[i].Row...), nil
	}
	return nil, nil
}

func (h *testHost) Scan(lo, hi []byte, fn func(key, row []byte) bool) error {
	for _, w := range h.between(lo, hi) {
		if h.cost++; w.Row != nil && !fn(w.Key, w.Row) {
			break
		}
	}
	return nil
}

func (h *testHost) ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error {
	for _, w := range slices.Backward(h.between(lo, hi)) {
		if h.cost++; w.Row != nil && !fn(w.Key, w.Row) {
			break
		}
	}
	return nil
}

func (h *testHost) Put(w object.Write) {
	h.store.opts.Elements.Put(w.Key, w.Row)
	if w.End != nil {
		h.store.opts.Elements.Forget([]object.Write{w})
	}
	if h.copies {
		w.Key, w.Row = bytes.Clone(w.Key), bytes.Clone(w.Row)
	}
	h.batch = append(h.batch, w)
}

func (h *testHost) Purged([]byte) (object.HLC, uint8) {
	if h.standalone {
		return 0, 17
	}
	return h.purged, 17
}

func (h *testHost) Count(Count)                        {}
func (h *testHost) Pending() bool                      { return len(h.batch) > 0 }
func (h *testHost) Now() object.HLC                    { return h.clock }
func (h *testHost) Database(uint8) object.Stamp        { return object.Stamp{} }
func (h *testHost) Contended(object.KeyRef) int        { return 0 }
func (h *testHost) Standalone() bool                   { return h.standalone }
func (h *testHost) OnlyReplica() bool                  { return true }
func (h *testHost) Corrupt(_ object.KeyRef, err error) { h.t.Fatal(err) }

var testKey = object.KeyRef{Name: []byte("key")}

func (h *testHost) load(s *Scratch, refs ...object.ElementRef) *object.KeyState {
	keys := make([]object.KeyState, 1)
	if err := h.store.Load(keys, s, 0, &object.ReadSet{Keys: []object.KeyRef{testKey}, Elements: refs}); err != nil {
		h.t.Fatal(err)
	}
	keys[0].Look(h.clock)
	return &keys[0]
}

// write sets elements to a value, or deletes them if it is nil. Without subs it deletes the key.
func (h *testHost) write(value []byte, subs ...[]byte) {
	var refs []object.ElementRef
	var m object.Mutation
	for _, sub := range subs {
		if refs = append(refs, object.ElementRef{Sub: sub}); value == nil {
			m.DropElement(0, sub)
		} else {
			m.SetElement(0, sub, value)
		}
	}
	if len(subs) == 0 {
		m.Delete(0)
	}
	h.clock++
	w := Write{Scratch: new(Scratch)}
	h.commit(w, h.load(w.Scratch, refs...), &m)
}

// commit stores the changes of a key that was loaded with w.Scratch.
func (h *testHost) commit(w Write, k *object.KeyState, m *object.Mutation) {
	for i := range m.Changes {
		k.Apply(&m.Changes[i], object.Stamp{HLC: h.clock, Node: 1, Inc: 1})
	}
	if h.standalone {
		w.Purge = h.clock
	}
	h.store.Key(k, 0, testKey).Put(w, nil)
	h.applyBatch()
}

func (h *testHost) applyBatch() {
	for _, w := range h.batch {
		switch i, ok := h.find(w.Key); {
		case w.End != nil:
			h.rows = slices.Delete(h.rows, i, i+len(h.between(w.Key, w.End)))
		case ok:
			h.rows[i] = w
		default:
			h.rows = slices.Insert(h.rows, i, w)
		}
	}
	h.batch = nil
}

func (h *testHost) BeginBundles(*object.Fill) (func(), bool) {
	h.copies = true
	return func() { h.copies = false }, true
}

func (*testHost) KeyChanged([]byte, *object.KeyState, bool) {}
func (*testHost) ElementChanged([]byte, *object.ElementRow) {}
