package sim

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
)

// A follower stores the rows of an entry in one batch with its decisive vote. If a crash loses that batch, the transaction may be aborted and
// run again. So the spy sees these rows, and later rows that may build on them, only when they are durable or have survived a crash.
// Rows that leave the follower earlier are seen at their receiver.

// inspect checks the rows of a new batch, or keeps them in the batch while they depend on a vote.
func (s *spy) inspect(n *node, b *batch, writes []object.Write) {
	b.vote = n.voting
	if !b.vote && !slices.ContainsFunc(n.batches, func(o batch) bool { return o.vote && o.part == b.part }) {
		s.look(n.w, n, writes)
		return
	}
	for _, wr := range writes {
		b.tentative = append(b.tentative, object.Write{Key: bytes.Clone(wr.Key), Row: bytes.Clone(wr.Row)})
	}
}

// inspectKept checks the tentative rows of batches that have reached the disk.
func (s *spy) inspectKept(n *node, batches []batch) {
	for _, b := range batches {
		s.look(n.w, n, b.tentative)
	}
}
