package local

import (
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Change is the result of one write in a partition: loaded keys that an evaluation has changed, or into which a peer's rows were merged.
type Change struct {
	Slot    object.Slot
	Refs    []object.KeyRef
	Keys    []object.KeyState
	Fillers []*rows.Filler // by key; nil unless a peer has sent a bulk write
	Write   rows.Write     // its Index is that of the first key

	Flush object.DBSet // these databases get Stamp as their tombstone
	Stamp object.Stamp
}

// StoreChange adds a change to the batch. Every client's write comes here, on each path and at each replica. It encodes the rows in the
// spare room of buf, which it returns. Only a Filler can fail, and the batch must be discarded then.
//
// m has the rows as peers get them, once all keys are stored. Its records are stored even if no key has changed here. It may be nil.
// stored may be nil. It is called after each key, with the encoded key row if peers can get the same bytes.
func (en *Env) StoreChange(c *Change, m *wire.Write, buf []byte, stored func(key int, row []byte)) (_ []byte, err error) {
	for i := range c.Keys {
		k, w, first := &c.Keys[i], c.Write, len(en.Out.Ready.Writes)
		w.Index += i
		if c.Fillers == nil || c.Fillers[i] == nil {
			buf = en.Store.Key(k, c.Slot, c.Refs[i]).Put(w, buf)
		} else if buf, err = c.Fillers[i].Put(w, buf); err != nil {
			return buf, err
		}
		if stored != nil {
			stored(i, sendableRow(k, en.Out.Ready.Writes[first:]))
		}
	}
	for db := range c.Flush.All() {
		en.PutDatabase(db, c.Stamp)
	}
	if m != nil {
		en.StoreRecords(m)
	}
	return buf, nil
}

// StoreRecords adds the records of a client's write to the batch. It ignores other writes.
func (en *Env) StoreRecords(m *wire.Write) {
	en.noteWrite(m)
	en.StoreEvents(m.Record)
	if m.Reason == wire.ReasonClient && en.Opts.Outbox.Archives() {
		en.Out.PutRange(outbox.RowsWrite(m))
	}
}

// StoreEvents adds a write's record for the feed to the batch. r may be nil.
func (en *Env) StoreEvents(r *wire.Record) {
	if r != nil && len(r.Events) > 0 {
		en.Out.PutRange(outbox.Write(outbox.Feed, r.Owner, outbox.IDOf(r), r.Events))
	}
}

// sendableRow returns the key row among the writes of a key; nil if the stored form is not that of messages.
func sendableRow(k *object.KeyState, writes []object.Write) []byte {
	if len(writes) == 0 || !k.Dirty() || !k.Row.LocalFree() || object.PeekDetached(writes[0].Row) != 0 {
		return nil
	}
	return writes[0].Row
}
