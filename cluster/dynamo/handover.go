package dynamo

import (
	"bytes"
	"fmt"
	"slices"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// beginMove begins the exchange of a copy or a handover. It compares journals if they name all rows that matter, and otherwise all rows.
func (t *transfer) beginMove(tr *transfers, peer object.NodeID) {
	pl := &tr.place
	switch {
	case !tr.record.Audited, tr.lost.any(), pl.ring.Lossy(), slices.Contains(t.unaudited, peer):
		tr.begin(t, peer)
	case t.role == TransferClear:
		t.x = &exchange{peer: peer, finder: &handover{left: tr.journal.entries.Span(journal.Changes)}}
	case pl.leads(), tr.loaded.completeIn(pl.ring.Epoch() - 1):
		tr.beginByJournal(t, peer)
	default:
		tr.begin(t, peer)
	}
}

// handover sends an owner the rows of this node's journal entries that the owner lacks. It compares one run of entries at a time: first
// their sum, and then the single entries. The journal does not change meanwhile, since this node is no owner.
type handover struct {
	left   object.Span      // the entries that are not compared yet
	asked  journal.Question // the latest
	answer *journal.Answer  // not compared yet
	unsent [][]byte         // engine keys, ascending
}

func (h *handover) ended() bool {
	return len(h.unsent) == 0 && bytes.Compare(h.left.Lo, h.left.Hi) >= 0
}

func (h *handover) ready(x *exchange) bool {
	return !h.ended() && (len(x.asks) == 0 || len(h.unsent) > 0 && len(x.asks) < maxAsks)
}

func (h *handover) find(tr *transfers, now Time, t *transfer) error {
	switch {
	case len(h.unsent) > 0:
		return h.sendSome(tr, now, t)
	case h.answer != nil:
		return h.compare(tr, now, t)
	}
	// The peer's entries behind this node's last entry are of no interest. Even an empty journal asks, because the peer may be unaudited.
	r := tr.journal.reader()
	end, err := r.End()
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	h.left.Hi = journal.After(end)
	h.ask(tr, now, t, h.left.Hi, r.Run)
	return nil
}

// ask asks for the sums of the peer's next entries, size at a time.
func (h *handover) ask(tr *transfers, now Time, t *transfer, end []byte, size int) {
	h.asked = journal.Question{Kind: journal.Tree, Audited: true, Size: size, Keys: [][]byte{h.left.Lo, end}}
	body := h.asked.Append(nil)
	tr.askPeer(now, t.x, &ask{about: askTree, carries: CarryTime(len(body))}, func(header wire.Header) wire.Message {
		return &wire.Compare{Header: header, Body: body}
	})
}

func (h *handover) compared(tr *transfers, _ Time, _ *transfer, _ *ask, body []byte) error {
	a, err := tr.journal.entries.ParseAnswer(body)
	if err != nil || bytes.Compare(a.End, h.left.Lo) <= 0 || bytes.Compare(a.End, h.asked.Keys[1]) > 0 {
		return journal.ErrMalformed
	}
	h.answer = &a
	return nil
}

// compare compares the peer's answer with this node's answer to the same question.
func (h *handover) compare(tr *transfers, now Time, t *transfer) error {
	theirs := h.answer.Nodes
	h.asked.Keys[1], h.answer = h.answer.End, nil
	mine, err := tr.journal.reader().Tree(&h.asked)
	if err != nil {
		return fmt.Errorf("read the journal: %w", err)
	}
	for _, n := range mine.Nodes {
		at, found := slices.BinarySearchFunc(theirs, n.Last, func(n journal.Node, key []byte) int { return bytes.Compare(n.Last, key) })
		switch {
		case found && theirs[at].Sum == n.Sum:
		case h.asked.Size > 1:
			h.ask(tr, now, t, mine.End, 1)
			return nil
		default:
			h.unsent = append(h.unsent, journal.RowKey(n.Last))
		}
	}
	slices.SortFunc(h.unsent, bytes.Compare)
	h.left.Lo, h.unsent = mine.End, slices.CompactFunc(h.unsent, bytes.Equal)
	return nil
}

func (h *handover) sendSome(tr *transfers, now Time, t *transfer) error {
	var page wire.Fetched
	named, sent := namedRows{en: tr.env}, min(len(h.unsent), rowsInQuestion)
	if _, err := named.page(&page, h.unsent[:sent]); err != nil {
		return err
	}
	if page.Next != nil {
		sent, _ = slices.BinarySearchFunc(h.unsent, page.Next, bytes.Compare)
	}
	h.unsent = h.unsent[sent:]
	tr.push(now, t, page.Rows)
	return nil
}
