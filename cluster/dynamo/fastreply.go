package dynamo

import (
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// fastReply is a replica's reply that waits until the replica's rows are durable.
type fastReply struct {
	fastEntry
	local.Envelope // with one of the messages below

	toWrite wire.WriteReply
	toRead  wire.ReadReply
	same    [1]byte
}

// send sends the reply now, or adds it to the list.
func (r *fastReply) send(f *FastPath, p *Partition, e local.Envelope) {
	r.op, r.batch, r.Envelope = r, p.en.Out.Applied, e
	p.fast.add(&r.fastEntry)
	r.advance(f, p)
}

func (r *fastReply) advance(f *FastPath, p *Partition) {
	if !r.durable(p) {
		return
	}
	p.fast.remove(&r.fastEntry)
	f.Driver.Send(r.Envelope)
	if f.copies(0) {
		*r = fastReply{}
		f.replies.keep(r)
	}
}

func (r *fastReply) promote(p *Partition) { p.en.Out.Hold(r.batch, local.Held{Message: r.Envelope}) }

// serveRead answers a Read of one key row, if this node has the same row.
func serveRead(f *FastPath, p *Partition, from object.NodeID, m *wire.Read) bool {
	if !m.Compare || m.Hints || len(m.Keys) != 1 || m.HLC <= p.fast.floor {
		return false
	}
	en, ask := &p.en, &m.Keys[0]
	if local.ScopeOf(ask) != object.ScopeType || ask.Sum != 0 {
		return false
	}
	f.step.Bufs.ReadOnly = true
	k := loadOwn(f, en, m.Slot, ask.Ref, object.Stamp{HLC: m.HLC})
	same := k != nil && k.Digest(en.Opts.Secret) == ask.Digest
	f.step.Bufs.ReadOnly = false
	f.step.Bufs.Trim(local.MaxWorkspaceScratch)
	f.step.Local.Release()
	if !same {
		return false
	}
	r := f.replies.take()
	r.toRead.Header, r.toRead.Same = en.Out.Reply(&m.Header), r.same[:]
	local.SetSame(&r.toRead, 0, 1)
	r.send(f, p, local.Envelope{To: from, Message: &r.toRead})
	return true
}

// loadOwn is loadRow for a peer's request. clears is the value for rows.Scratch.Clears.
func loadOwn(f *FastPath, en *local.Env, slot object.Slot, ref object.KeyRef, clears object.Stamp) *object.KeyState {
	f.step.Bufs.Clears, f.key[0] = clears, ref
	k := loadRow(en, &f.step.Local, &f.step.Bufs, slot, &object.ReadSet{Keys: f.key[:], Heads: true})
	f.key[0].Name = nil
	return k
}

// serveWrite stores a client's write of one key row, if the answer is a plain ack.
func serveWrite(f *FastPath, p *Partition, from object.NodeID, m *wire.Write) bool {
	en := &p.en
	if m.Reason != wire.ReasonClient || m.For != 0 || len(m.Rows) != 1 || en.OutdatedRows(m.HLC) || m.HLC <= p.fast.floor {
		return false
	}
	if p.fast.state < calm || m.Born != 0 && (from != en.Place.IDs[0] || en.Receipts.Searched(m.Born)) {
		return false
	}
	if row := &m.Rows[0]; row.Database || len(row.Sub) > 0 || len(row.Bytes) > maxFastBytes {
		return false
	}
	stored := f.storeRow(p, m, nil)
	if !stored {
		return false
	}
	if m.Born != 0 {
		en.KeepReceipt(m)
	}
	r := f.replies.take()
	r.toWrite.Header = en.Out.Reply(&m.Header)
	r.send(f, p, local.Envelope{To: from, Message: &r.toWrite})
	return true
}

// storeRow merges the only row of a write into this node's own, and stores the result. op is the write's operation, if it is this node's.
func (f *FastPath) storeRow(p *Partition, m *wire.Write, op request.Op) (stored bool) {
	former := f.lend(p)
	if mergeRow(f, &p.en, m) {
		if op != nil {
			p.en.Out.Stored(op)
		}
		stored = f.store(p) == nil
	}
	f.theirs[0].Row = object.KeyRow{}
	f.step.Local.Release()
	f.takeBack(p, former)
	return stored
}

// mergeRow puts the merged row into the batch. If it returns false, the batch is empty.
func mergeRow(f *FastPath, en *local.Env, m *wire.Write) bool {
	theirs, row, s := &f.theirs[0], &m.Rows[0], &f.step.Bufs
	if rows.DecodeInto(theirs, row) != nil {
		return false
	}
	s.Superseded = local.OverwrittenBy(m, f.theirs[:])
	k := loadOwn(f, en, m.Slot, row.Ref, theirs.Row.Tombstone)
	s.Superseded = 0
	if k == nil {
		return false
	}
	lost, err := k.Merge(theirs)
	if err != nil || lost != nil || k.Row.Value.Unloaded != 0 || k.Shadows(&theirs.Row, nil, m.Stamp, m.Last) {
		return false
	}
	f.key[0] = row.Ref
	c := local.Change{Slot: m.Slot, Refs: f.key[:], Keys: f.step.Local.View.Keys, Write: rows.Write{Scratch: s, Once: true}}
	s.Out, _ = en.StoreChange(&c, m, s.Out[:0], nil)
	f.key[0].Name = nil
	return true
}
