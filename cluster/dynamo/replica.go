package dynamo

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// Receive takes a peer's message. The message is this node's for good, but may be shared: it is not changed.
//
// Messages may be lost, delayed, reordered and repeated, but a Forward must not come twice: it would run twice. Links over TCP
// that never send again see to that.
func (p *Partition) Receive(now Time, from object.NodeID, m wire.Message) {
	p.beginStep()
	h := m.Head()
	if err := p.host.Observe(h.HLC); err != nil {
		p.stats.Refused++
		p.event(Event{Kind: EventDrift, Peer: from, Err: err})
		p.reject(from, m, wire.StatusDrift)
		return
	}
	if e := ring.Epoch(h.Epoch); (e < p.since || e > p.ring.Epoch()) && wire.IsRequest(m) {
		p.stats.Fenced++
		p.reject(from, m, wire.StatusEpoch)
		return
	}
	if slot, ok := wire.SlotOf(m); ok && p.ring.PartitionOf(ring.Slot(slot)) != p.number {
		p.stats.Refused++
		p.reject(from, m, wire.StatusNotReplica)
		return
	}
	switch m := m.(type) {
	case *wire.Read:
		p.receiveRead(from, m)
	case *wire.ReadReply:
		p.receiveReadReply(now, from, m)
	case *wire.Write:
		p.receiveWrite(now, from, m)
	case *wire.WriteReply:
		p.receiveWriteReply(now, from, m)
	case *wire.Forward:
		p.receiveForward(now, from, m)
	case *wire.ForwardReply:
		p.receiveForwardReply(now, from, m)
	case *wire.Notice:
		p.receiveDelay(m)
	case *wire.Ask:
		if m.What == AskRound {
			p.receiveRound(now, from, m)
			break
		}
		p.receiveClaim(now, from, m)
	case *wire.Answer:
		if m.ID&roundIDs != 0 {
			p.receiveRoundAnswer(now, from, m)
			break
		}
		p.receiveClaimAnswer(now, from, m)
	default:
		p.receiveTransfer(now, from, m)
	}
	if p.claim.defers() || len(p.works) > 0 {
		p.doWork(now)
	}
}

// receiveTransfer takes what moving a partition takes.
func (p *Partition) receiveTransfer(now Time, from object.NodeID, m wire.Message) {
	switch m := m.(type) {
	case *wire.Compare:
		p.receiveCompare(now, from, m)
	case *wire.Compared:
		p.receiveCompared(now, from, m)
	case *wire.Fetch:
		p.receiveFetch(from, m)
	case *wire.Fetched:
		p.receiveFetched(now, from, m)
	}
}

// outdated reports whether a refusal says that this node is behind: it will be told of the newer ring, and what is under way goes
// on then.
func (p *Partition) outdated(from object.NodeID, h *wire.Header, s wire.Status) bool {
	if s != wire.StatusEpoch || ring.Epoch(h.Epoch) <= p.ring.Epoch() {
		return false
	}
	p.event(Event{Kind: EventNewer, Peer: from, Epoch: ring.Epoch(h.Epoch)})
	return true
}

// reject answers a request that is not looked at. A reply that is not looked at counts as none.
func (p *Partition) reject(from object.NodeID, m wire.Message, s wire.Status) {
	if wire.IsRequest(m) {
		p.send(from, wire.Refusal(m, p.reply(m.Head()), s))
	}
}

func (p *Partition) header(id uint64, budget uint32) wire.Header {
	return wire.Header{
		Partition: uint16(p.number), Epoch: uint64(p.ring.Epoch()), HLC: p.host.Now(), ID: id, Asker: p.opts.Inc, Budget: budget,
	}
}

// reply returns the header of the answer to a request.
func (p *Partition) reply(to *wire.Header) wire.Header {
	h := p.header(to.ID, 0)
	h.Asker = to.Asker
	return h
}

func (p *Partition) send(to object.NodeID, m wire.Message) {
	p.step.some = true
	p.ready.Messages = append(p.ready.Messages, Envelope{To: to, Message: m})
}

// sendDurable sends m once all that this node has stored is durable: what it says of rows must outlive a crash.
func (p *Partition) sendDurable(to object.NodeID, m wire.Message) {
	p.release(p.applied, held{message: Envelope{To: to, Message: m}})
}

func (p *Partition) event(e Event) {
	if e.Kind == EventCorrupt {
		p.stats.Corrupt++
	}
	p.step.some = true
	p.ready.Events = append(p.ready.Events, e)
}

func (p *Partition) conflict(lost bool, ref object.KeyRef) {
	if lost {
		p.stats.Conflicts++
		p.event(Event{Kind: EventConflict, Ref: ref})
	}
}

// receiveRead answers with what differs from the asker's.
func (p *Partition) receiveRead(from object.NodeID, m *wire.Read) {
	p.tellBypassed(from)
	src := fromData
	if m.Hints {
		src = fromHints
	}
	if src == fromData && (p.self < 0 || p.looks[p.self].Of == 0) {
		p.stats.Refused++
		p.reject(from, m, wire.StatusNotReplica)
		return
	}
	if src == fromData && p.awaitsCopy() {
		p.reject(from, m, wire.StatusNotCopied)
		return
	}
	// What it takes for the usual answer, that all is the same, comes in one piece.
	room := new(struct {
		wire.ReadReply
		same [1]byte
	})
	reply := &room.ReadReply
	reply.Header = p.reply(&m.Header)
	reads := readSetOf(m)
	refs := reads.Keys
	x := &p.local
	if err := p.loadView(x, &p.bufs, m.Slot, &reads, src); err != nil {
		p.unable(from, m, refs[0], err)
		return
	}
	keys := x.View.Keys
	for i := range keys {
		if m.Compare && p.digestsAs(&keys[i], m.Keys[i].Digest) {
			setSame(reply, room.same[:], i, len(keys))
			continue
		}
		if src == fromData {
			few, err := p.store.Key(&keys[i], m.Slot, refs[i]).LoadDifference(&p.bufs, &m.Keys[i], m.Few)
			if few {
				setFew(reply, i, len(keys))
			}
			if errors.Is(err, rows.ErrMany) {
				x.Release()
				p.reject(from, m, wire.StatusMany)
				return
			}
			if err != nil {
				p.unable(from, m, refs[i], err)
				return
			}
		}
		reply.Rows = appendKeyRows(reply.Rows, refs[i], &keys[i], nil)
		reply.Rows = appendDatabaseRow(reply.Rows, refs[i].DB, keys[i].Database)
	}
	if m.Hints && !holdsSome(&x.View) {
		reply.Status, reply.Rows, reply.Same = wire.StatusNoHint, nil, nil
	}
	x.Release()
	p.sendDurable(from, reply)
}

// digestsAs reports whether a key digests as the asker's, who may have forgotten less or more: a round reaches one replica after the other.
func (p *Partition) digestsAs(k *object.KeyState, digest uint64) bool {
	if k.Digest(p.opts.Secret) == digest {
		return true
	}
	if p.healing == nil {
		return false
	}
	used, same := k.Forgotten, false
	more, less := p.around(used)
	for _, other := range [2]object.HLC{more, less} {
		if other != used && !same && p.self >= 0 {
			k.Forgotten = other
			same = k.Digest(p.opts.Secret) == digest
		}
	}
	k.Forgotten = used
	return same
}

func (p *Partition) unable(from object.NodeID, m wire.Message, ref object.KeyRef, err error) {
	p.stats.Refused++
	if !p.misses() { // else it is known
		p.event(Event{Kind: EventCorrupt, Ref: ref, Err: err})
	}
	p.reject(from, m, wire.StatusUnable)
}

// readSetOf returns what a Read asks for.
func readSetOf(m *wire.Read) object.ReadSet {
	reads := object.ReadSet{Keys: make([]object.KeyRef, len(m.Keys))}
	for i := range m.Keys {
		k := &m.Keys[i]
		reads.Keys[i] = k.Ref
		if k.Whole {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i})
		}
		if k.Count {
			reads.Elements = append(reads.Elements, object.ElementRef{Key: i, Count: true})
		}
		for _, sub := range k.Elements {
			if k.Rest != 0 {
				break // they are of use only where the digests differ
			}
			reads.Elements = append(rows.RoomForOne(reads.Elements), object.ElementRef{Key: i, Sub: sub})
		}
		reads.Elements = append(reads.Elements, runsOf(k, i)...)
	}
	return reads
}

// scopeOf returns what the digest of a key of a Read speaks of, as loadElements sets it.
func scopeOf(k *wire.KeyRead) object.Scope {
	switch {
	case k.Count:
		return object.ScopeCount
	case k.Whole || len(k.Elements)+len(k.Runs) > 0:
		return object.ScopeElements
	}
	return object.ScopeType
}

// receiveWrite merges whole rows into this node's own, or keeps them for another.
func (p *Partition) receiveWrite(now Time, from object.NodeID, m *wire.Write) {
	reply := &wire.WriteReply{Header: p.reply(&m.Header), Attempt: m.Attempt}
	p.undo.reply, p.undo.replyTo = reply, from
	p.tellBypassed(from)
	var err error
	switch {
	case p.outdatedRows(m.HLC):
		p.stats.Outdated++
		p.reject(from, m, wire.StatusExpired)
		return
	case m.For != 0 && m.For != p.opts.ID:
		if !p.takesHints(m.For, m) {
			if m.Acks {
				p.stats.HintsRefused++
				p.reject(from, m, wire.StatusFull)
				return
			}
			p.dropHints(m.For, m)
			break
		}
		err = p.mergeHints(m.For, m)
	case p.self < 0:
		p.stats.Refused++
		p.reject(from, m, wire.StatusNotReplica)
		return
	default:
		err = p.mergeWrite(m, reply)
	}
	if err != nil {
		p.unmerge()
		p.unable(from, m, object.KeyRef{}, err)
		return
	}
	if m.Reason != wire.ReasonRepair {
		p.sendDurable(from, reply)
	}
}

// mergeWrite merges the rows of a Write, and tells what shadows them.
func (p *Partition) mergeWrite(m *wire.Write, reply *wire.WriteReply) error {
	reads := p.rowRefs(m.Rows)
	x := &p.local
	defer x.Release()
	states, err := p.mergeKeys(x, m.Slot, &reads, m)
	if err != nil {
		return err
	}
	if !m.Tell {
		return nil
	}
	for i, ref := range reads.Keys {
		k := &x.View.Keys[i]
		if !k.Shadows(&states[i].Row, states[i].Elements, m.Stamp, m.Last) {
			continue
		}
		reply.Status = wire.StatusShadowed
		reply.Rows = appendKeyRows(reply.Rows, ref, k, nil)
		reply.Rows = appendDatabaseRow(reply.Rows, ref.DB, k.Database)
	}
	return nil
}

// mergeRows merges whole rows into this node's own.
func (p *Partition) mergeRows(slot object.Slot, rows []wire.Row) error {
	if p.self < 0 {
		return nil
	}
	reads := p.rowRefs(rows)
	x := &p.local
	defer x.Release()
	_, err := p.mergeKeys(x, slot, &reads, &wire.Write{Rows: rows})
	if err != nil {
		p.unmerge()
	}
	return err
}

// mergeKeys loads the keys of rows, merges the rows into them and adds what changed to the batch. It returns the rows as
// states, in the order of the keys.
func (p *Partition) mergeKeys(x *Execution, slot object.Slot, reads *object.ReadSet, m *wire.Write) ([]object.KeyState, error) {
	states, err := keyStates(p.states[:0], reads.Keys, m.Rows)
	p.states = states
	if err != nil {
		return nil, err
	}
	for i := range m.Rows {
		if r := &m.Rows[i]; r.Database {
			var d object.DatabaseRow
			if err := d.DecodeRow(r.Bytes); err != nil {
				return nil, err
			}
			p.putDatabase(r.Ref.DB, d.Tombstone)
		}
	}
	if err := p.loadView(x, &p.bufs, slot, reads, fromData); err != nil {
		return nil, err
	}
	buf := p.bufs.Out[:0]
	for i := range x.View.Keys {
		k := &x.View.Keys[i]
		key := p.store.Key(k, slot, reads.Keys[i])
		// An element may outlive the clear of an operation that must not be shadowed.
		if c := states[i].Row.Tombstone; m.Tell && c.Before(k.Row.LatestElement()) && c.Node == m.Stamp.Node && c.HLC >= m.Stamp.HLC && c.HLC <= m.Last {
			if err := key.LoadAll(); err != nil {
				return nil, err
			}
		}
		lost, err := k.Merge(&states[i])
		if err != nil {
			return nil, fmt.Errorf("merge key: %w", err)
		}
		p.conflict(lost, reads.Keys[i])
		buf = key.Put(rows.Write{Scratch: &p.bufs, Index: i, Once: true}, buf)
	}
	p.bufs.Out = buf
	return states, nil
}

// unmerge takes the batch of this step back.
func (p *Partition) unmerge() {
	if !p.step.batch {
		return
	}
	p.step.batch = false
	p.held.dropFrom(p.applied)
	p.applied--
	r := &p.ready
	r.Writes, r.Counts, r.Clears, r.Hints, r.Batch = r.Writes[:0], r.Counts[:0], r.Clears[:0], r.Hints[:0], 0
	if err := p.load(); err != nil {
		p.event(Event{Kind: EventCorrupt, Err: err})
	}
}
