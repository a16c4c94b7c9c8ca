package envelope

import (
	"cmp"
	"slices"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

// A full envelope leaves at once, so that its receiver works while the sender fills the next envelope. It is never a long message,
// which later messages could overtake.
const (
	maxParts = 128
	maxBytes = 32 << 10
)

// Sender sends a message. A message that it refuses counts as lost.
type Sender interface {
	Send(to object.NodeID, m wire.Message) bool
}

// Packer holds messages until Flush. Each receiver gets its messages in the order of Add. The zero value is ready.
type Packer struct {
	// MaxBytes lowers the size limit of an envelope, for links on which shorter messages count as long. 0 is the default.
	MaxBytes int

	open []parcel // in the order of their first messages
}

type parcel struct {
	to    object.NodeID
	parts []wire.Message
	bytes int
}

// Add takes a message. It returns false if the message is too large for an envelope. The caller then sends it, behind the earlier messages.
func (p *Packer) Add(s Sender, to object.NodeID, m wire.Message) bool {
	next, limit := p.parcelFor(to), cmp.Or(p.MaxBytes, maxBytes)
	size, err := wire.Size(m)
	fits := err == nil && size <= min(wire.MaxPartSize, limit)
	if !fits || len(next.parts) == maxParts || next.bytes+size > limit {
		next.send(s)
	}
	if !fits {
		return false
	}
	if next.parts == nil {
		next.parts = make([]wire.Message, 0, 8)
	}
	next.parts, next.bytes = append(next.parts, m), next.bytes+size
	return true
}

// Flush sends all messages.
func (p *Packer) Flush(s Sender) {
	for i := range p.open {
		p.open[i].send(s)
	}
	p.open = p.open[:0]
}

func (p *Packer) parcelFor(to object.NodeID) *parcel {
	for i := range p.open {
		if p.open[i].to == to {
			return &p.open[i]
		}
	}
	n := len(p.open)
	p.open = slices.Grow(p.open, 1)[:n+1] // a flushed parcel is empty, and may have room for parts
	p.open[n].to = to
	return &p.open[n]
}

func (p *parcel) send(s Sender) {
	switch len(p.parts) {
	case 0:
	case 1:
		s.Send(p.to, p.parts[0])
		p.parts[0] = nil
	default:
		s.Send(p.to, wire.NewEnvelope(p.parts))
		p.parts = nil // the envelope keeps the slice
	}
	p.parts, p.bytes = p.parts[:0], 0
}
