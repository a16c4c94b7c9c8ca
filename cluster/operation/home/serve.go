package home

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/operation/span"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// A home splits a batch above these limits, and declines a single transaction. Other transactions wait for it, and replicas keep its replies.
const maxKeys, maxBytes, maxReplyBytes = 4096, 8 << 20, 1 << 20

// service is the work on one dynamo.HomeBatch.
type service struct {
	*Coordinator
	batch  *dynamo.HomeBatch
	ops    []request.Op // of the first members
	keys   []key        // that they have declared or found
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
	s := service{Coordinator: c, batch: b, limits: span.Limits{Keys: maxKeys, Bytes: maxBytes, Time: timing.MaxBusyWait}}
	s.parse()
	if len(s.ops) == 0 {
		return [][]byte{nil}
	}
	err := s.run()
	for (errors.Is(err, span.ErrDissolved) || tooLarge(err)) && len(s.ops) > 1 {
		s.ops = s.ops[:max(s.size/2, 1)]
		err = s.run()
	}
	if tooLarge(err) {
		return [][]byte{nil}
	}
	if err != nil {
		return nil
	}
	if s.replies == nil || s.attempt != s.t.Attempts {
		s.replies, _ = s.encode(nil) // it fails only if no Commit has carried them, and the batch is declined then
	}
	return s.replies
}

// tooLarge reports whether a transaction has ended before its Commit because of its size.
func tooLarge(err error) bool {
	if limit, ok := errors.AsType[*span.LimitError](err); ok {
		return limit.Limit != span.LimitTime
	}
	return errors.Is(err, request.ErrTooLarge)
}

// parse reads the members up to the first that cannot be read. It leaves half of maxKeys for the keys that they find.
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
		keys, _ := s.declared(op, op.SlotOf)
		if len(s.keys)+len(keys) > maxKeys/2 {
			return
		}
		s.ops, s.keys, s.slotOf = append(s.ops, op), append(s.keys, keys...), op.SlotOf
	}
}

// run runs as many of the first members as fit into one transaction.
func (s *service) run() error {
	b := s.batch
	s.t = span.Transaction{Op: s.ops[0], Write: !b.ReadOnly, ReadLevel: b.ReadLevel, WriteLevel: b.WriteLevel, SlotOf: s.slotOf, Limits: s.limits}
	s.t.Home = &span.Home{Slot: b.Slot, Batch: b.ID, Until: b.Until, Replies: s.forReceipts}
	s.t.Finds = s.finds
	s.size, s.replies = 1, nil
	if len(s.ops) > 1 {
		if all, n := s.Options.Batch(s.ops); n > 1 {
			s.t.Op, s.size = all, n
		}
	}
	err := s.Transact(&s.t)
	s.learn(s.keys, s.t.Rivals)
	return err
}

// finds is span.Transaction.Finds. If another home wants a found key too, the members' nodes learn of that home from their replies.
func (s *service) finds(refs []object.KeyRef) error {
	if len(refs) <= maxKeys {
		s.keys = distinct(s.appendKeys(s.keys, refs, s.slotOf))
	}
	return nil
}

// members returns the members that the latest evaluation has run.
func (s *service) members() []request.Op {
	if o := s.t.Op.Outcome(); s.size > 1 && o.Batch {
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
		b := op.Needs().Forward.AppendReply(m.append(make([]byte, 0, replyRoom)))
		replies, size = append(replies, b), size+len(b)
		if size > maxReplyBytes {
			return nil, request.ErrTooLarge
		}
	}
	return replies, nil
}

// replyRoom is enough for most replies.
const replyRoom = 128
