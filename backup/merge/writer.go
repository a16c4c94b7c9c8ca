package merge

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

const (
	// A large collection is merged in pages of this size.
	pageRows, pageBytes = 512, 256 << 10
	// packBytes is the limit of a running node. Any other value gives valid rows too.
	packBytes = 1 << 10
)

// writer merges rows into a store as a replica does, so summaries and indexes are derived again. Rows may come in any order, except
// that a string row follows its key row.
type writer struct {
	host    host
	secret  object.Secret
	options rows.Options
	store   rows.Store
	scratch rows.Scratch
	page    page
}

// page is consecutive rows of one key that are not stored yet.
type page struct {
	key   []byte // the engine key of the key row; nil: the page is empty
	state object.KeyState
	bytes int
}

func newWriter(s *engine.Store, partitionSlots int) *writer {
	_, _, secret := s.Identity()
	w := &writer{secret: secret, host: host{Store: s, partitionSlots: partitionSlots, flushes: map[database]object.Stamp{}}}
	w.options = rows.Offline(rows.Options{
		Secret: secret, PackBytes: packBytes, RankBlock: rows.DefaultRankBlock, MinGap: pageRows,
		StringBytes: rows.DefaultStringBytes,
	})
	w.store = rows.NewStore(&w.host, &w.options)
	return w
}

// add merges a stored row, with the elements that are packed into it. Call flush after the last row.
func (w *writer) add(key, row []byte) error {
	at, err := object.ParseRowKey(key)
	if err != nil || object.InIndex(key) {
		return err
	}
	if object.IsStringRow(key) {
		return w.page.addString(row)
	}
	p, owner := &w.page, key[:len(key)-len(at.Sub)]
	if len(at.Sub) == 0 || !bytes.Equal(owner, p.key) || len(p.state.Elements) >= pageRows || p.bytes >= pageBytes {
		if err := w.flush(); err != nil {
			return err
		}
	}
	w.host.slot = at.Slot
	if at.Database {
		return w.host.raiseFlush(at.Ref.DB, row)
	}
	if p.key == nil {
		p.key = bytes.Clone(owner)
	}
	p.bytes += len(key) + len(row)
	if len(at.Sub) > 0 {
		return p.addElement(at.Sub, row)
	}
	var stored object.KeyRow
	if err := stored.DecodeRow(bytes.Clone(row)); err != nil {
		return err
	}
	p.state.Row = stored.Left(w.host.Database(at.Ref.DB), 0)
	for _, e := range stored.Packed.AppendElements(nil) {
		if _, err := p.state.MergeElement(e.Sub, &e.Row); err != nil {
			return err
		}
	}
	return nil
}

// addSent merges a row as a replica gets it. Call flush after the last row of a write, and keep the rows unchanged until then.
func (w *writer) addSent(row *wire.KeyedRow) error {
	key := object.AppendRowKey(nil, w.secret, row.Slot, row.Ref, nil)
	if len(row.Sub) == 0 || !bytes.Equal(key, w.page.key) {
		if err := w.flush(); err != nil {
			return err
		}
	}
	if row.Database { // any write can pass on its partition's tombstone
		w.host.slot = row.Slot - row.Slot%object.Slot(w.host.partitionSlots)
		return w.host.raiseFlush(row.Ref.DB, row.Bytes)
	}
	w.host.slot, w.page.key = row.Slot, key
	return rows.DecodeInto(&w.page.state, &row.Row)
}

func (p *page) addString(row []byte) error {
	var stored object.KeyRow
	if err := stored.DecodeRow(bytes.Clone(row)); err != nil {
		return err
	}
	return p.state.Row.Value.Attach(&stored.Value)
}

func (p *page) addElement(sub, row []byte) error {
	var e object.ElementRow
	if err := e.DecodeRow(bytes.Clone(row)); err != nil {
		return err
	}
	_, err := p.state.MergeElement(bytes.Clone(sub), &e)
	return err
}

func (w *writer) flush() error {
	p := &w.page
	if p.key == nil {
		return nil
	}
	defer func() { *p = page{} }()
	at, err := object.ParseRowKey(p.key)
	if err != nil {
		return err
	}
	if p.state.Row.Value.Unloaded != 0 {
		return fmt.Errorf("%w: a key of slot %d lacks its string", object.ErrCorrupt, at.Slot)
	}
	reads := object.ReadSet{Keys: []object.KeyRef{at.Ref}}
	for i := range p.state.Elements {
		reads.Elements = append(reads.Elements, object.ElementRef{Sub: p.state.Elements[i].Sub})
	}
	var stored [1]object.KeyState
	err = w.store.Load(stored[:], &w.scratch, at.Slot, &reads)
	if err == nil {
		err = w.put(w.store.Key(&stored[0], at.Slot, at.Ref), &stored[0])
	}
	if err != nil {
		return fmt.Errorf("merge a key of slot %d: %w", at.Slot, err)
	}
	return w.host.apply()
}

// put merges the page into the loaded state of its key, and adds the changes to the batch.
func (w *writer) put(key rows.Key, stored *object.KeyState) error {
	filler, write := key.Filler(w.page.state.Fill), rows.Write{Scratch: &w.scratch, Once: true}
	_, err := stored.Merge(&w.page.state)
	switch {
	case err != nil:
	case filler != nil:
		w.scratch.Out, err = filler.Put(write, w.scratch.Out[:0])
	default:
		w.scratch.Out = key.Put(write, w.scratch.Out[:0])
	}
	return err
}

// database is one database in the partition that begins at a slot.
type database struct {
	first object.Slot
	db    uint8
}

// host implements rows.Host for the partition of one slot at a time. Nothing expires and nothing is purged, because a later member may
// have a PERSIST or an older value. The restored node counts the keys.
type host struct {
	*engine.Store
	partitionSlots int
	slot           object.Slot
	flushes        map[database]object.Stamp
	batch          []object.Write
	failure        error
}

func (h *host) Put(w object.Write)                 { h.batch = append(h.batch, w) }
func (h *host) Pending() bool                      { return len(h.batch) > 0 }
func (h *host) Corrupt(_ object.KeyRef, err error) { h.failure = errors.Join(h.failure, err) }
func (*host) Count(rows.Count)                     {}
func (*host) Now() object.HLC                      { return 0 }
func (*host) Purged([]byte) (object.HLC, uint8)    { return 0, 0 }
func (*host) Contended(object.KeyRef) int          { return 0 }
func (*host) Standalone() bool                     { return false }
func (*host) OnlyReplica() bool                    { return true }

func (h *host) Database(db uint8) object.Stamp {
	return h.flushes[database{h.slot - h.slot%object.Slot(h.partitionSlots), db}]
}

// raiseFlush merges the row of a database.
func (h *host) raiseFlush(db uint8, row []byte) error {
	if int(h.slot)%h.partitionSlots != 0 {
		return fmt.Errorf("setting partition.slots: the backup was made with a value below %d. Use that value", h.partitionSlots)
	}
	var d object.DatabaseRow
	if err := d.DecodeRow(row); err != nil || !h.Database(db).Before(d.Tombstone) {
		return err
	}
	h.flushes[database{h.slot, db}] = d.Tombstone
	d.Leftover = true // an earlier member may have missed the flush
	h.Put(object.Write{Key: object.AppendDatabaseKey(nil, h.slot, db), Row: d.AppendRow(nil)})
	return h.apply()
}

func (h *host) apply() error {
	if h.failure != nil || len(h.batch) == 0 {
		return h.failure
	}
	_, err := h.Apply(h.batch) // the store is synced once, at the end
	h.batch = h.batch[:0]
	return err
}

func (*host) BeginBundles(*object.Fill) (func(), bool)  { return func() {}, false }
func (*host) KeyChanged([]byte, *object.KeyState, bool) {}
func (*host) ElementChanged([]byte, *object.ElementRow) {}
