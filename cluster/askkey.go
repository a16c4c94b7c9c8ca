package cluster

import (
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/codec"
	"github.com/rondokv/rondo/engine/object"
)

// askKeyFixed is the length of a question about a key without the name.
const askKeyFixed = 1 + 2

func appendKeyAsk(dst []byte, key object.KeyRef, slot object.Slot) []byte {
	dst = binary.BigEndian.AppendUint16(append(dst, key.DB), uint16(slot))
	return append(dst, key.Name...)
}

func (ki *keyInspector) answer(_ object.NodeID, body []byte) ([]byte, error) {
	if len(body) < askKeyFixed || body[0] >= object.DBCount {
		return nil, ask.ErrMalformed
	}
	slot := object.Slot(binary.BigEndian.Uint16(body[1:]))
	if slot >= object.SlotCount {
		return nil, ask.ErrMalformed
	}
	var r KeyReport
	if err := ki.inspect(&r, object.KeyRef{DB: body[0], Name: body[askKeyFixed:]}, slot); err != nil {
		return nil, err
	}
	return r.append(nil), nil
}

// append writes a report as the answer to ask.Key, which defines the bytes.
func (r *KeyReport) append(dst []byte) []byte {
	dst = appendStamp(dst, r.Key.Database)
	dst = append(dst, byte(one(r.Found)))
	if r.Found {
		row := r.Key.Row.AppendRow(nil)
		dst = binary.AppendUvarint(dst, uint64(r.Bytes))
		dst = binary.AppendUvarint(dst, uint64(r.Text))
		dst = binary.AppendUvarint(dst, uint64(len(row)))
		dst = append(dst, row...)
	}
	dst = appendStamp(binary.AppendUvarint(dst, uint64(r.Elements)), r.Element)
	for _, h := range r.Hints {
		dst = binary.BigEndian.AppendUint64(dst, uint64(h.For))
		dst = binary.AppendUvarint(dst, uint64(h.Rows))
		dst = binary.AppendUvarint(dst, uint64(h.Bytes))
		dst = appendStamp(dst, h.Latest)
	}
	return dst
}

// parse reads an answer to ask.Key.
func (r *KeyReport) parse(body []byte) error {
	in := answerReader{codec.NewReader(body, ask.ErrMalformed)}
	r.Key.Database = in.stamp()
	if r.Found = in.Uint8() == 1; r.Found {
		r.Bytes, r.Text = in.number(), in.number()
		row := in.Take(in.number())
		if in.Err() != nil {
			return ask.ErrMalformed
		}
		if err := r.Key.Row.DecodeRow(row); err != nil {
			return ask.ErrMalformed
		}
	}
	r.Elements, r.Element = in.number(), in.stamp()
	for in.Len() > 0 {
		h := KeyHint{For: object.NodeID(in.Uint64())}
		h.Rows, h.Bytes, h.Latest = in.number(), in.number(), in.stamp()
		r.Hints = append(r.Hints, h)
	}
	return in.Err()
}

func appendStamp(dst []byte, s object.Stamp) []byte {
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.HLC))
	dst = binary.BigEndian.AppendUint64(dst, uint64(s.Node))
	return binary.BigEndian.AppendUint64(dst, uint64(s.Inc))
}

// answerReader decodes an answer.
type answerReader struct{ codec.Reader }

func (in *answerReader) stamp() object.Stamp {
	return object.Stamp{HLC: object.HLC(in.Uint64()), Node: object.NodeID(in.Uint64()), Inc: object.Incarnation(in.Uint64())}
}

func (in *answerReader) number() int { return int(in.Uvarint(1 << 40)) }
