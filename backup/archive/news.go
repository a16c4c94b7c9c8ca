package archive

import (
	"encoding/binary"
	"errors"
	"slices"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// News is what the nodes of a cluster tell each other, to save requests to the repository. No restore relies on it.
//
//	news = wrote u64 | changed u64 | (node u64 | from u64 | to u64)*
type News struct {
	Wrote   object.HLC               // the latest time that a restore will probably ask for
	Changed object.HLC               // when a backup last finished, or a lost segment was reported
	Vouched map[object.NodeID]Period // the last period in each node's uploaded report
}

// Append adds the encoding, with only the periods of some members.
func (n *News) Append(dst []byte, members []object.NodeID) []byte {
	words := []object.HLC{n.Wrote, n.Changed}
	for _, id := range members {
		if p, ok := n.Vouched[id]; ok {
			words = append(words, object.HLC(id), p.From, p.To)
		}
	}
	for _, word := range words {
		dst = binary.BigEndian.AppendUint64(dst, uint64(word))
	}
	return dst
}

var errNews = errors.New("the news of the continuous backup is malformed")

// Merge adds the result of another node's Append.
func (n *News) Merge(encoded []byte) error {
	const headBytes, periodBytes = 16, 24
	if len(encoded)%periodBytes != headBytes {
		return errNews
	}
	r := codec.NewReader(encoded, errNews)
	n.Wrote, n.Changed = max(n.Wrote, object.HLC(r.Uint64())), max(n.Changed, object.HLC(r.Uint64()))
	for range len(encoded) / periodBytes {
		n.Note(object.NodeID(r.Uint64()), Period{object.HLC(r.Uint64()), object.HLC(r.Uint64())})
	}
	return nil
}

// Note adds a period that a node has uploaded.
func (n *News) Note(node object.NodeID, p Period) {
	if n.Vouched == nil {
		n.Vouched = map[object.NodeID]Period{}
	}
	if p.To > n.Vouched[node].To {
		n.Vouched[node] = p
	}
}

// Update returns reports that were read earlier, with the periods that their nodes have uploaded since. It does not change its argument.
func (n *News) Update(reports []*Report) (updated []*Report) {
	byNode := map[object.NodeID]*Report{}
	for _, r := range reports {
		byNode[r.Node] = r
	}
	for _, id := range sortedKeys(n.Vouched) {
		r := Report{Node: id, PlacedSince: 1}
		if byNode[id] != nil {
			r = *byNode[id]
		}
		r.Vouched = Join(append(slices.Clone(r.Vouched), n.Vouched[id]))
		byNode[id] = &r
	}
	for _, id := range sortedKeys(byNode) {
		updated = append(updated, byNode[id])
	}
	return updated
}
