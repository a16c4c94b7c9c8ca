package keyspace

import (
	"encoding/binary"
	"errors"
	"iter"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/codec"
)

// Package ask describes the bytes of the questions Scan and Counts.
const (
	slotCountLen = 2 + 4
	// maxRemoteCount limits how many keys one question may request.
	maxRemoteCount = 100_000
)

// answerScan answers another node's question for a page of the keys that this node stores.
func (k *Keyspace) answerScan(_ object.NodeID, body []byte) ([]byte, error) {
	r := codec.NewReader(body, ask.ErrMalformed)
	x := readExtent(&r)
	if r.End() != nil {
		return nil, ask.ErrMalformed
	}
	out := make([]byte, 8, 1024)
	s := k.newScan(x.db, x.count, func(name []byte, t object.Type) {
		out = binary.AppendUvarint(append(out, byte(t)), uint64(len(name)))
		out = append(out, name...)
	})
	next, err := s.local(x.cursor, x.end)
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint64(out, next)
	return out, nil
}

// answerCounts answers another node's question for its ownSlotSizes.
func (k *Keyspace) answerCounts(_ object.NodeID, body []byte) (out []byte, err error) {
	if len(body) != 1 || body[0] >= object.DBCount {
		return nil, ask.ErrMalformed
	}
	if !k.o.Counts.Complete() {
		return nil, ErrCounting
	}
	for slot, keys := range k.ownSlotSizes(k.view(), body[0]) {
		out = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(out, uint16(slot)), uint32(keys))
	}
	return out, nil
}

// askCounts returns the ownSlotSizes of another node.
func (k *Keyspace) askCounts(node object.NodeID, db uint8) (iter.Seq2[uint64, int64], error) {
	body, err := k.ask(node, ask.Counts, []byte{db})
	if err != nil {
		return nil, err
	}
	if len(body)%slotCountLen != 0 {
		return nil, ask.ErrMalformed
	}
	return func(yield func(uint64, int64) bool) {
		for count := range slices.Chunk(body, slotCountLen) {
			if !yield(uint64(binary.BigEndian.Uint16(count)%object.SlotCount), int64(binary.BigEndian.Uint32(count[2:]))) {
				return
			}
		}
	}, nil
}

// ask sends a question to a node. The questions of this package change nothing, so a missing answer means that the keys are unavailable.
func (k *Keyspace) ask(node object.NodeID, q ask.Question, body []byte) ([]byte, error) {
	answer, err := k.o.Asks.Ask(node, q, body, ask.Timeout)
	if errors.Is(err, ask.ErrNoAnswer) {
		return nil, &quorum.UnavailableError{Count: quorum.Count{Need: 1, Of: 1}}
	}
	return answer, err
}
