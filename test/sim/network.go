package sim

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/rollback"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// link is one direction between two nodes.
type link struct {
	cuts   int     // that stop it, at present
	deaf   int     // that stop what is about the ring
	flying int     // messages under way
	late   Time    // by how much more messages are late
	loss   float64 // a share that is lost, beside that of all links
	sheds  float64 // a share of what carries rows that is lost
	holds  bool    // what carries rows waits until it is released
	held   []parcel

	lastShort, lastLong Time // in an ordered run: when the latest message of each length arrives
}

// arrival returns when a message arrives in an ordered run. Short messages keep their order, and so do long messages. A long message
// takes much longer, and short messages overtake it.
func (l *link) arrival(m wire.Message, now, delay Time) Time {
	size, err := wire.Size(m)
	if err == nil && size <= mixedLongBytes {
		l.lastShort = max(l.lastShort, now+delay)
		return l.lastShort
	}
	l.lastLong = max(l.lastLong, l.lastShort, now+10*delay)
	return l.lastLong
}

func (w *world) link(from, to *node) *link { return &w.links[from.index*len(w.nodes)+to.index] }

// parcel is a message under way: as a value, or as its frame.
type parcel struct {
	from, to *node
	message  wire.Message
	frame    []byte // in runs over bytes, and to see whether a value changes

	life  uint32          // of the sender
	hello rollback.Status // of the sender, when it sent the message
}

func (n *node) send(to object.NodeID, m wire.Message) {
	n.w.send(n, local.Envelope{To: to, Message: m})
}

func (w *world) send(from *node, e local.Envelope) {
	to := w.nodeOf(e.To)
	kind := e.Message.Kind()
	w.totals.Messages[kind]++
	parties{w: w}.checkPurge(e.Message)
	lost := w.burial.watch(w, from, e.Message) || w.vote.intercepts(from, to, e.Message)
	if to == nil || to == from {
		w.fail("I12 answers", -1, "node %d sends a %v to %016x", from.index, kind, uint64(e.To))
		return
	}
	id := e.Message.Head().ID
	w.trace.line(w.now, from.index, onSend, [3]uint64{uint64(kind), id, uint64(to.index)}, func() string { return describe(e.Message, to) })
	p := parcel{from: from, to: to, message: e.Message, life: from.life, hello: from.guard.statusFor(to)}
	if w.plan.codec || w.plan.frozen {
		frame, err := w.encoder.AppendFrame(w.frame[:0], e.Message)
		if err != nil {
			w.fail("I12 answers", -1, "node %d sends a %v that has no bytes: %v", from.index, kind, err)
			return
		}
		p.frame, w.frame = bytes.Clone(frame), frame
	}
	loss := w.loss()
	if w.bursts > 0 {
		loss = 0.3
	}
	loss = max(loss, w.link(from, to).loss)
	if kind == wire.KindWrite {
		loss = max(loss, w.link(from, to).sheds)
	}
	draw, again := w.network.Float64(), w.network.Float64()
	deaf := kind == wire.KindRing && w.link(from, to).deaf > 0
	if w.phase == chaos && (w.link(from, to).cuts > 0 || draw < loss || deaf || lost) || to.gone {
		w.totals.Lost++
		w.trace.line(w.now, to.index, onLost, [3]uint64{uint64(kind), id, uint64(from.index)}, nil)
		if w.plan.profile == ProfileChaos && from.refused(to) {
			w.after(w.plan.netMean, from, func() { from.unreachable(to) })
		}
		return
	}
	if l := w.link(from, to); l.holds && kind == wire.KindWrite && w.phase == chaos {
		l.held = append(l.held, p)
		l.flying++
		return
	}
	w.fly(p)
	if w.phase == chaos && w.storm && again < w.plan.repeat && kind != wire.KindForward {
		w.totals.Faults[faultRepeat]++
		w.fly(p)
	}
}

// loss returns the share of messages that every link loses at present.
func (w *world) loss() float64 { return w.plan.loss * float64(b2u(w.storm)) }

// release lets what a link holds go on its way.
func (w *world) release(l *link) {
	held := l.held
	l.holds, l.held = false, nil
	for _, p := range held {
		l.flying--
		w.fly(p)
	}
}

// fly lets a message arrive after a while.
func (w *world) fly(p parcel) {
	in := w.plan.netMin + w.network.around(w.plan.netMean)
	if draw := w.network.Float64(); w.phase == chaos && w.storm && draw < w.plan.tail {
		w.totals.Faults[faultTail]++
		in += w.network.around(w.plan.tailMean)
	}
	l := w.link(p.from, p.to)
	if l.late > 0 && w.phase == chaos {
		in += w.network.around(l.late)
	}
	if w.plan.ordered() {
		in = l.arrival(p.message, w.now, in) - w.now
	}
	counts := p.message.Kind() != wire.KindRing // nodes never stop telling each other of the ring
	if counts {
		l.flying++
	}
	w.push(event{at: w.now + in, do: func() {
		if counts {
			l.flying--
		}
		// The receiver may have started anew since: it must see that replies are not meant for it.
		if p.to.up && p.to.pausedUntil <= w.now {
			w.deliver(p)
			return
		}
		w.push(event{at: w.now, node: p.to, do: func() { w.deliver(p) }})
	}})
}

func (w *world) deliver(p parcel) {
	m := p.message
	head := m.Head()
	w.trace.line(w.now, p.to.index, onDeliver, [3]uint64{uint64(m.Kind()), head.ID, uint64(p.from.index)}, nil)
	if !p.to.guard.admits(&p) {
		return
	}
	if w.plan.frozen {
		w.totals.Checks[checkFrozen]++
		if frame, err := w.encoder.AppendFrame(w.frame[:0], m); err != nil || !bytes.Equal(frame, p.frame) {
			w.fail("I13 frozen", -1, "a %v from node %d to node %d changed after it was sent", m.Kind(), p.from.index, p.to.index)
			return
		}
	}
	if w.plan.codec {
		var err error
		if m, err = wire.Decode(bytes.Clone(p.frame)); err != nil {
			w.fail("I12 answers", -1, "a %v from node %d cannot be read: %v", p.message.Kind(), p.from.index, err)
			return
		}
	}
	p.hand(m)
}

// hand gives the parcel's message to the receiver.
func (p *parcel) hand(m wire.Message) {
	w, head := p.to.w, m.Head()
	if handled := p.to.multiReads.receive(p.from, m) || p.to.receiveSteps(p.from, m); handled {
		return
	}
	if rows, ok := m.(*wire.Write); ok && rows.ProvesReceipts() {
		p.to.receipts.Keep(rows)
	}
	number := int(head.Partition)
	if p.to.receiveRing(p.from, m) {
		return
	}
	if number >= len(p.to.parts) {
		w.fail("I12 answers", -1, "a %v from node %d for partition %d", m.Kind(), p.from.index, number)
		return
	}
	p.to.receive(p.from, number, m)
}

// receive hands a message to the core.
func (n *node) receive(from *node, p int, m wire.Message) {
	if kindNeedsRoom(m) {
		n.makeRoom()
	}
	arrival{from, n, p}.note(m)
	accept, ok := m.(*wire.Accept)
	n.voting = ok && accept.Decisive
	taken := n.offer(p, func(f *dynamo.FastPath, part *dynamo.Partition) bool { return f.Receive(part, n.time(), from.id, m) })
	if !taken {
		n.step(p, func(part *dynamo.Partition) { part.Receive(n.time(), from.id, m) })
	}
	n.voting = false
}

// kindNeedsRoom reports whether a driver makes sure that the clock has room before it hands m to the core: only an operation
// that is to run here takes a stamp at once.
func kindNeedsRoom(m wire.Message) bool {
	pass, ok := m.(*wire.Forward)
	return ok && pass.Write
}

// flying counts messages under way.
func (w *world) flying() (n int) {
	for i := range w.links {
		n += w.links[i].flying
	}
	return n
}

// describe tells people what a message says.
func describe(m wire.Message, to *node) string {
	h := m.Head()
	text := fmt.Sprintf("%v %x -> n%d epoch %d", m.Kind(), h.ID, to.index, h.Epoch)
	switch m := m.(type) {
	case *wire.Read:
		text += fmt.Sprintf(" %d keys", len(m.Keys))
	case *wire.ReadReply:
		text += fmt.Sprintf(" %v same %x", m.Status, m.Same) + describeRows(m.Rows)
	case *wire.Write:
		text += fmt.Sprintf(" %v tentative %t stamp %v for %x", m.Reason, m.Born != 0, m.Stamp, uint64(m.For)) + describeRows(m.Rows)
	case *wire.WriteReply:
		text += fmt.Sprintf(" %v", m.Status) + describeRows(m.Rows)
	case *wire.Forward:
		text += fmt.Sprintf(" op %x", m.Body)
	case *wire.ForwardReply:
		text += fmt.Sprintf(" %v", m.Status)
	case *wire.Prepare:
		text += fmt.Sprintf(" %x", m.Ballot)
	case *wire.Promise:
		text += fmt.Sprintf(" %v promised %x version %x", m.Status, m.Promised, m.Version) + describeEntries(m.Entries)
	case *wire.Accept:
		text += fmt.Sprintf(" %x sync %t decisive %t kept %v", m.Version, m.Sync, m.Decisive, m.Kept) + describeEntries(m.Entries)
	case *wire.Accepted:
		text += fmt.Sprintf(" %v promised %x number %x stored %t", m.Status, m.Promised, m.Number, m.Stored)
	case *wire.Ring:
		text += describeRing(m.Body)
	case *wire.Compared:
		text += fmt.Sprintf(" %v", m.Status)
	case *wire.Fetched:
		text += fmt.Sprintf(" %v %d rows", m.Status, len(m.Rows))
	}
	return text
}

func describeEntries(entries []*wire.Entry) (text string) {
	for _, e := range entries {
		text += fmt.Sprintf(" entry %v", e.Stamp) + describeRows(e.Rows)
	}
	return text
}

func describeRows(rows []wire.Row) (text string) {
	for i := range rows {
		r := &rows[i]
		text += fmt.Sprintf(" [%s%s %s]", r.Ref.Name, subName(r.Sub), describeRow(len(r.Sub) > 0, r.Bytes))
	}
	return text
}

func subName(sub []byte) string {
	if len(sub) == 0 {
		return ""
	}
	return "." + string(sub[1:])
}

// describeRow tells people what a row holds.
func describeRow(element bool, row []byte) string {
	if len(row) == 0 {
		return "none"
	}
	if element {
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil {
			return err.Error()
		}
		if e.Key != nil {
			return describeRow(false, row)
		}
		return fmt.Sprintf("%s tombstone %t @%v", e.Value, e.Tombstone, e.Stamp)
	}
	var k object.KeyRow
	if err := k.DecodeRow(row); err != nil {
		return err.Error()
	}
	text := fmt.Sprintf("%s%d @%v cleared %v", clip(k.Value.Bytes), k.Value.Int, k.Value.Stamp, k.Tombstone)
	if !k.Expiry.Stamp.IsZero() {
		text += fmt.Sprintf(" expiry %d @%v", k.Expiry.At, k.Expiry.Stamp)
	}
	for _, t := range k.Totals {
		text += fmt.Sprintf(" total %v n %d sum %d @%v", t.Name, t.N, t.Sum, t.Stamp)
	}
	for _, s := range k.Seen {
		text += fmt.Sprintf(" seen %v n %d sum %d", s.Name, s.N, s.Sum)
	}
	if k.Siblings != nil {
		text += fmt.Sprintf(" siblings %v", k.Siblings.Context)
		for _, v := range k.Siblings.Values {
			text += fmt.Sprintf(" %s %d of %v", v.Bytes, v.Dot.Seq, v.Dot.Actor)
		}
	}
	return text
}

func clip(b []byte) []byte { return b[max(0, len(b)-60):] }

// arrival tells the checks of a message that a node is about to get.
type arrival struct {
	from, to *node
	part     int
}

func (a arrival) note(m wire.Message) {
	switch m := m.(type) {
	case *wire.Compare, *wire.Fetch:
		a.noteLeftOut()
	case *wire.ForwardReply:
		if m.Status == wire.StatusUnable || m.Status == wire.StatusUnreachable {
			a.to.standsIn = a.to.w.now
		}
	}
}

// noteLeftOut notes the dead rows that the source of a move leaves out. A round has let them go, but no purge has removed them yet.
func (a arrival) noteLeftOut() {
	n, w, p := a.to, a.to.w, a.part
	if len(w.ring.Moving(ring.Partition(p))) == 0 {
		return
	}
	for key := range w.plan.keys {
		if w.partitionOf(w.plan.keys[key].slot) != p {
			continue
		}
		was := n.keyState(key)
		is := was
		if left := was.Row.Left(was.Database, was.Forgotten); left.IsZero() && was.Database.Before(was.Row.Tombstone) {
			is.Row = left
		}
		is.Elements = slices.DeleteFunc(slices.Clone(was.Elements), func(e object.ElementState) bool {
			return e.Row.Tombstone && e.Row.Stamp.HLC <= was.Forgotten
		})
		if why := w.keys[key].forget(&was, &is); why != "" {
			w.fail("I29 forgets", key, "node %d leaves %s out of a move, which is alive", n.index, why)
		}
	}
}
