package receipt

import (
	"encoding/binary"

	"github.com/rondokv/rondo/datatype/object"
)

// TrailReport is what a node's trail says about one forwarded write.
//
//	report = acked u8 | count u8 | unvouched node u64 ... | count u8 | returned node u64 ...
type TrailReport struct {
	// Acked says that the node has acknowledged the write.
	Acked bool
	// Unvouched are the peers from which the node may have got the write without its receipt.
	Unvouched []object.NodeID
	// Returned are the peers that have come up since the write was forwarded.
	Returned []object.NodeID
}

// Report returns the report on a write that was forwarded when its node's clock read after. last is the last stamp in the write's receipt,
// or zero. The result is nil if the trail has forgotten that time.
func (t *Trail) Report(partition uint16, after object.HLC, last object.Stamp) *TrailReport {
	s, in := t.lock(partition)
	defer s.mu.Unlock()
	t.returns.mu.Lock()
	defer t.returns.mu.Unlock()
	if max(s.forgotten, t.returns.forgotten) > after {
		return nil
	}
	r := new(TrailReport)
	for p := range in.peers() {
		r.Acked = r.Acked || p.node == last.Node && p.ackedFrom <= last.HLC && last.HLC <= p.ackedTo
		if p.unvouched > after {
			r.Unvouched = append(r.Unvouched, p.node)
		}
	}
	for p := range t.returned.peers() {
		if p.unvouched > after {
			r.Returned = append(r.Returned, p.node)
		}
	}
	return r
}

// Append appends the bytes of a report. A nil report has no bytes.
func (r *TrailReport) Append(dst []byte) []byte {
	if r == nil {
		return dst
	}
	acked := byte(0)
	if r.Acked {
		acked = 1
	}
	return appendNodes(appendNodes(append(dst, acked), r.Unvouched), r.Returned)
}

func appendNodes(dst []byte, ids []object.NodeID) []byte {
	dst = append(dst, byte(len(ids)))
	for _, id := range ids {
		dst = binary.BigEndian.AppendUint64(dst, uint64(id))
	}
	return dst
}

// ParseTrailReport reads the report at the front of b. It returns nil if b has no whole report.
func ParseTrailReport(b []byte) *TrailReport {
	if len(b) == 0 {
		return nil
	}
	r, rest := &TrailReport{Acked: b[0] == 1}, b[1:]
	for _, ids := range [...]*[]object.NodeID{&r.Unvouched, &r.Returned} {
		if len(rest) == 0 || len(rest) <= 8*int(rest[0]) {
			return nil
		}
		count := int(rest[0])
		for rest = rest[1:]; len(*ids) < count; rest = rest[8:] {
			*ids = append(*ids, object.NodeID(binary.BigEndian.Uint64(rest)))
		}
	}
	return r
}
