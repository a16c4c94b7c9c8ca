package cluster

import (
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/engine/object"
)

const (
	// askCount bounds how many keys one Ask may request.
	askCount = 100_000
)

const scanAskLen = 1 + 8 + 4 + 4

func (r *scanRange) appendAsk(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, r.db), r.cursor)
	dst = binary.BigEndian.AppendUint32(dst, uint32(r.end))
	return binary.BigEndian.AppendUint32(dst, uint32(r.count))
}

func (n *Node) answerScan(body []byte) ([]byte, error) {
	if len(body) != scanAskLen || body[0] >= object.DBCount {
		return nil, ask.ErrMalformed
	}
	r := scanRange{
		db: body[0], cursor: binary.BigEndian.Uint64(body[1:]),
		end:   min(object.SlotCount, uint64(binary.BigEndian.Uint32(body[9:]))),
		count: min(askCount, int(binary.BigEndian.Uint32(body[13:]))),
	}
	out := make([]byte, 8, 1024)
	next, err := n.scan(r, nil, func(name []byte, t object.Type) {
		out = append(out, byte(t))
		out = binary.AppendUvarint(out, uint64(len(name)))
		out = append(out, name...)
	})
	if err != nil {
		return nil, err
	}
	binary.BigEndian.PutUint64(out, next)
	return out, nil
}

// askToScan scans a range at another node.
func (n *Node) askToScan(to object.NodeID, r scanRange, fn func(name []byte, t object.Type)) (next uint64, err error) {
	body, err := n.asks.Ask(to, ask.Scan, r.appendAsk(nil), ask.Timeout)
	if err != nil {
		return 0, err
	}
	if len(body) < 8 {
		return 0, ask.ErrMalformed
	}
	next = binary.BigEndian.Uint64(body)
	if next != 0 && next <= r.cursor || next>>object.HashBits > r.end {
		return 0, ask.ErrMalformed
	}
	for body = body[8:]; len(body) > 0; {
		length, w := binary.Uvarint(body[1:])
		if w <= 0 || length > uint64(len(body)-1-w) {
			return 0, ask.ErrMalformed
		}
		fn(body[1+w:1+w+int(length)], object.Type(body[0]))
		body = body[1+w+int(length):]
	}
	return next, nil
}

func (n *Node) answerCounts(body []byte) ([]byte, error) {
	if len(body) != 1 || body[0] >= object.DBCount {
		return nil, ask.ErrMalformed
	}
	if n.counts.missing.Load() > 0 {
		return nil, ErrCounting
	}
	var out []byte
	for slot := range object.SlotCount {
		if keys := n.counts.slots[body[0]][slot].keys.Load(); keys > 0 {
			out = binary.BigEndian.AppendUint16(out, uint16(slot))
			out = binary.BigEndian.AppendUint32(out, uint32(keys))
		}
	}
	return out, nil
}

// askForCounts calls fn with the number of keys that a node stores in each slot, for slots that have any.
func (n *Node) askForCounts(to object.NodeID, db uint8, fn func(slot object.Slot, keys int64)) error {
	body, err := n.asks.Ask(to, ask.Counts, []byte{db}, ask.Timeout)
	if err != nil {
		return err
	}
	for ; len(body) >= 6; body = body[6:] {
		fn(object.Slot(binary.BigEndian.Uint16(body)), int64(binary.BigEndian.Uint32(body[2:])))
	}
	if len(body) != 0 {
		return ask.ErrMalformed
	}
	return nil
}
