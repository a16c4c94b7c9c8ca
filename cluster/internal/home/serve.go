package home

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A home declines a batch above these limits. Other transactions wait for it, and replicas keep its replies.
const maxKeys, maxBytes, maxReplyBytes = 4096, 8 << 20, 1 << 20

// service is the work on one dynamo.HomeBatch.
type service struct {
	*Coordinator
	batch  *dynamo.HomeBatch
	ops    []dynamo.Op // of the first members
	keys   []key       // that they have declared
	slotOf func(object.KeyRef) object.Slot
	limits span.Limits

	t       span.Transaction
	size    int      // how many members t.Op was made of
	replies [][]byte // that the latest Commit has carried, if they are final
	attempt int      // of that Commit
}

// Serve runs a batch, and returns the replies for dynamo.HomeBatch.End. It does not return errors: the clients' nodes run the members of
// a batch that has stored nothing, so each member gets only its own error.
func (c *Coordinator) Serve(b *dynamo.HomeBatch) [][]byte {
	s := service{Coordinator: c, batch: b, limits: span.Limits{Keys: maxKeys, Bytes: maxBytes, Time: max(b.Until-c.Host.Time(), 1)}}
	s.parse()
	if len(s.ops) == 0 {
		return [][]byte{nil}
	}
	err := s.run()
	for errors.Is(err, span.ErrDissolved) && len(s.ops) > 1 {
		s.ops = s.ops[:max(s.size/2, 1)]
		err = s.run()
	}
	if err != nil {
		return nil
	}
	if s.replies == nil || s.attempt != s.t.Attempts {
		s.replies, _ = s.encode(nil) // it fails only if no Commit has carried them, and the batch is declined then
	}
	return s.replies
}

// parse reads the members up to the first that cannot be read.
func (s *service) parse() {
	for _, body := range s.batch.Bodies {
		body, err := cutLimits(&s.limits, body)
		if err != nil {
			return
		}
		op, err := s.Parse(body)
		if err != nil {
			return
		}
		s.ops, s.keys, s.slotOf = append(s.ops, op), append(s.keys, s.declared(op, op.SlotOf)...), op.SlotOf
	}
}

// run runs as many of the first members as fit into one transaction.
func (s *service) run() error {
	b := s.batch
	s.t = span.Transaction{Op: s.ops[0], Write: !b.ReadOnly, ReadLevel: b.ReadLevel, WriteLevel: b.WriteLevel, SlotOf: s.slotOf, Limits: s.limits}
	s.t.Home = &span.Home{Slot: b.Slot, Batch: b.ID, Replies: s.forReceipts}
	s.size, s.replies = 1, nil
	if len(s.ops) > 1 && s.Options.Batch != nil {
		if all, n := s.Options.Batch(s.ops); n > 1 {
			s.t.Op, s.size = all, n
		}
	}
	err := s.Transact(&s.t)
	s.learn(s.keys, s.t.Rivals)
	return err
}

// members returns the members that the latest evaluation has run.
func (s *service) members() []dynamo.Op {
	if o := dynamo.OutcomeOf(s.t.Op); s.size > 1 && o.Batch {
		return s.ops[:o.Members]
	}
	return s.ops[:s.size]
}

// forReceipts is span.Home.Replies.
func (s *service) forReceipts(u *span.Unfinished) ([][]byte, error) {
	replies, err := s.encode(u)
	if u == nil {
		s.replies, s.attempt = replies, s.t.Attempts
	}
	return replies, err
}

// encode returns the replies of the latest evaluation.
func (s *service) encode(u *span.Unfinished) ([][]byte, error) {
	m := reply{partitions: s.partitions(s.t.Touched), unfinished: u}
	s.Directory(func(d *Directory) { m.home = d.unite(s.Host.Time(), s.keys, wire.HomeAt(s.batch.Slot)) })
	written := slices.Sorted(slices.Values(s.t.Written))
	var replies [][]byte
	size := 0
	for _, op := range s.members() {
		m.keys = m.keys[:0]
		for _, ref := range op.Reads().Keys {
			_, changed := slices.BinarySearch(written, s.slotOf(ref))
			m.keys = append(m.keys, touchedKey{ref, changed})
		}
		b := dynamo.NeedsOf(op).Forward.AppendReply(m.append(make([]byte, 0, replyRoom)))
		replies, size = append(replies, b), size+len(b)
		if size > maxReplyBytes {
			return nil, dynamo.ErrTooLarge
		}
	}
	return replies, nil
}

// replyRoom is enough for most replies.
const replyRoom = 128
