package maintain

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

const (
	// witnessBytes is how many bytes of rows a node reads for one answer.
	witnessBytes = 4 << 20
	// witnessRest is how many times as long as a failed try the next try waits, since each try may download the span on all owners.
	witnessRest = 20
)

var errDamagedToo = errors.New("its copy is damaged too")

// witness asks the other owners whether they can read a span, and answers that question. Owners that share a storage tier can lose the same
// rows at once. To cut these out would also drop the newer local rows of the span, and the objects might still be restored.
//
// Invariant: two owners never cut out the same rows. A node lists its damage before it asks, and keeps it listed until the rows are unreadable.
// An answer looks at that list before it reads, so it does not matter whether a cache or a restored object hides the damage.
type witness struct {
	o       *ScrubOptions
	damaged func(object.Span) bool
}

// confirm returns nil if all other owners have read the data rows of a span.
func (w witness) confirm(span object.Span) error {
	r := w.o.Node.Ring()
	for p := range r.Partitions() {
		first := p * r.SlotsPerPartition()
		part, some := span.Clip(slotSpan(first, first+r.SlotsPerPartition()))
		if !some {
			continue
		}
		for _, id := range r.Owners(ring.Partition(p)) {
			if err := w.ask(object.NodeID(id), part); err != nil {
				return fmt.Errorf("node %016x cannot send them: %w. If objects of the storage tier are missing, restore them and run rondo admin scrub. "+
					"If that is impossible, restart the damaged nodes once with --accept-data-loss", uint64(id), err)
			}
		}
	}
	return nil
}

func slotSpan(first, end int) object.Span {
	return object.Span{Lo: object.AppendSlotKey(nil, uint16(first)), Hi: object.AppendSlotKey(nil, uint16(end))}
}

func (w witness) ask(id object.NodeID, span object.Span) error {
	for id != w.o.Self && bytes.Compare(span.Lo, span.Hi) < 0 {
		question := slices.Concat(binary.AppendUvarint(nil, uint64(len(span.Lo))), span.Lo, span.Hi)
		next, err := w.o.Asks.Ask(id, ask.Readable, question, ask.Timeout)
		switch {
		case err != nil:
			return err
		case bytes.Compare(next, span.Lo) <= 0:
			return ask.ErrMalformed
		}
		span.Lo = next
	}
	return nil
}

// answer is the handler of ask.Readable.
func (w witness) answer(_ object.NodeID, body []byte) (next []byte, err error) {
	r := codec.NewReader(body, ask.ErrMalformed)
	span, some := object.Span{Lo: r.Bytes(), Hi: r.Rest()}.Clip(slotSpan(0, object.SlotCount))
	switch {
	case r.End() != nil || !some:
		return nil, ask.ErrMalformed
	case w.damaged(span):
		return nil, errDamagedToo
	}
	next, read := span.Hi, 0
	err = w.o.Rows.Scan(span.Lo, span.Hi, func(key, row []byte) bool {
		if read >= witnessBytes {
			next = bytes.Clone(key)
			return false
		}
		read += len(key) + len(row)
		return true
	})
	return next, err
}
