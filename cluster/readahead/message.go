package readahead

import (
	"hash/crc32"

	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// orderKey names messages that keep their order: those of a key, of a partition's register or scans, or of a slot's two-phase commits.
// Keys that share an order key by chance only wait longer.
type orderKey uint64

const (
	registerOrder orderKey = 1 << 32
	stepOrder     orderKey = 2 << 32
	scanOrder     orderKey = 3 << 32

	// MaxParsed limits the operations that are parsed only to find their rows, in bytes.
	MaxParsed = 64 << 10
)

func orderOfKey(ref object.KeyRef) orderKey { return orderKey(crc32.ChecksumIEEE(ref.Name)) }

func (r *Rows) follow(o orderKey) {
	if n := len(r.orders); n == 0 || r.orders[n-1] != o {
		r.orders = append(r.orders, o)
	}
}

// keepOrder makes a message wait for the earlier messages of a key.
func (r *Rows) keepOrder(ref object.KeyRef) {
	if r.ordered {
		r.follow(orderOfKey(ref))
	}
}

// addMessage adds the rows that the step of a message will read, and the message's order keys.
func (r *Rows) addMessage(m wire.Message, to request.Parser) {
	r.ordered = true
	register := registerOrder | orderKey(m.Head().Partition)
	switch m := m.(type) {
	case *wire.Read:
		for i := range m.Keys {
			r.AddKeyRow(m.Slot, m.Keys[i].Ref, true)
			if !m.Hints && (m.Keys[i].Whole || len(m.Keys[i].Runs) > 0) {
				r.rehearses = r.tiered && m.Slot < object.SlotCount
			}
			for _, sub := range m.Keys[i].Elements {
				r.Add(m.Slot, m.Keys[i].Ref, sub)
			}
		}
		if len(m.Keys) == 1 && !m.Keys[0].Count && !r.rehearses {
			r.SkipHead(0, object.Stamp{HLC: m.HLC})
		}
	case *wire.Write:
		r.addMerged(m.Slot, m.Rows, m.Reason)
		if m.Commit != nil {
			r.follow(register)
		}
	case *wire.ReadReply: // its rows must not overtake the earlier entries of a stream
		for i := range m.Rows {
			r.follow(orderOfKey(m.Rows[i].Ref))
		}
	case *wire.Prepare:
		r.follow(register)
	case *wire.Accept:
		r.follow(register)
		for _, e := range m.Entries {
			r.addMerged(e.Slot, e.Rows, wire.ReasonClient)
		}
	case *wire.Forward:
		r.addForward(m, to)
	}
}

// addTransfer adds the rows that an audit, a repair or a copy will read. The order key keeps the reads of a partition sequential.
func (r *Rows) addTransfer(m wire.Message) {
	r.ordered = false // the messages of clients must not wait for a whole page
	switch m := m.(type) {
	case *wire.Fetch:
		r.span = object.Span{Lo: m.From, Hi: m.To}
	case *wire.Compare:
		r.addQuestion(m.Body)
	case *wire.Fetched:
		for i := range m.Rows {
			if row := &m.Rows[i]; !row.Database {
				r.Add(row.Slot, row.Ref, row.Sub)
			}
		}
	default:
		return
	}
	if r.pending() {
		r.follow(scanOrder | orderKey(m.Head().Partition))
	}
}

// addQuestion ignores errors, which the core answers.
func (r *Rows) addQuestion(body []byte) {
	if q, err := audit.ParseQuestion(body); err == nil {
		r.span = object.Span{Lo: q.From, Hi: q.End()}
	} else if q, err := (journal.Keys{}).ParseQuestion(body); err == nil && q.Kind == journal.Rows { // that kind fits any journal
		r.AddRepaired(q.Keys, r.strings)
	}
}

// AddRepaired adds the rows whose engine keys a peer has named, with their key rows, and with their detached strings if strings is set.
func (r *Rows) AddRepaired(keys [][]byte, strings bool) {
	for _, key := range keys {
		k, err := object.ParseRowKey(key)
		if err != nil || k.Database {
			continue
		}
		r.Add(k.Slot, k.Ref, nil)
		if len(k.Sub) > 0 {
			r.Add(k.Slot, k.Ref, k.Sub)
		} else if strings {
			r.Add(k.Slot, k.Ref, object.StringOf(0).Sub)
		}
	}
}

// addMerged adds the stored rows into which some rows are merged.
func (r *Rows) addMerged(slot object.Slot, rows []wire.Row, why wire.Reason) {
	if why == wire.ReasonClient && wire.OnlyOverwrites(rows) && r.warmer.Defers(rows[0].Ref.Name) {
		for i := range rows {
			if !rows[i].Database {
				r.keepOrder(rows[i].Ref)
			}
		}
		return
	}
	first, prefix := len(r.keys), r.warmer.Prefix(!wire.HasElements(rows))
	var last []byte
	for i := range rows {
		if !rows[i].Database {
			r.add(prefix, slot, rows[i].Ref, rows[i].Sub)
			last = rows[i].Bytes
		}
	}
	if r.tiered && len(r.keys) == first+1 {
		r.SkipHead(first, tombstoneOf(last))
	}
}

// tombstoneOf returns zero for anything but a key row.
func tombstoneOf(row []byte) object.Stamp {
	var k object.KeyRow
	if err := k.DecodeRow(row); err != nil {
		return object.Stamp{}
	}
	return k.Tombstone
}

// addForward ignores errors, since the core parses the operation again and answers them.
func (r *Rows) addForward(m *wire.Forward, to request.Parser) {
	if wire.IsStep(m.Body) {
		r.follow(stepOrder | orderKey(m.Slot))
	}
	if len(m.Body) > MaxParsed {
		return
	}
	if op, err := request.ParseForwarded(to, m); err == nil {
		r.AddOp(op, func(object.KeyRef) object.Slot { return m.Slot })
		r.rehearses, r.op = r.tiered && m.Slot < object.SlotCount && NeedsRehearsal(op), op
	}
}

// WaitForMultiRead returns when the rows that a request names are in memory. It returns the ranges, which it leaves to the caller.
func (w *Warmer) WaitForMultiRead(m *wire.MultiRead) []KeyRanges {
	if !w.Cold() {
		return nil
	}
	r := w.Rows()
	for i := range m.Slots {
		s := &m.Slots[i]
		for key, ref := range s.Keys {
			r.AddKeyRow(s.Slot, ref, !s.States)
			if s.States {
				r.addShortString(s.Slot, ref)
			}
			if key < len(s.Elements) && w.Tiered() {
				r.addRefs(s.Slot, ref, s.Elements[key])
			}
		}
	}
	ranges := r.ranges
	w.Wait(r)
	return ranges
}

// WaitForMultiStep is WaitForMultiRead for the steps of a transaction. The vote for an entry brings the rows for its SlotApply.
func (w *Warmer) WaitForMultiStep(m *wire.MultiStep) []KeyRanges {
	if !w.Cold() {
		return nil
	}
	r := w.Rows()
	for i := range m.Steps {
		step := &m.Steps[i]
		if step.Entry != nil && step.Kind != wire.SlotPropose {
			r.addMerged(step.Slot, step.Entry.Rows, wire.ReasonClient)
		}
		for _, k := range step.Keys {
			if m.Unread && w.LeavesUnread(step.Slot, k.Ref.Name) {
				continue
			}
			r.AddKeyRow(step.Slot, k.Ref, step.Kind == wire.SlotOverwrite)
			if step.Kind == wire.SlotLock {
				r.addShortString(step.Slot, k.Ref)
				r.addRefs(step.Slot, k.Ref, k.Refs)
			}
		}
	}
	ranges := r.ranges
	w.Wait(r)
	return ranges
}
