package maintain

import (
	"encoding/binary"

	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
)

// Scrub is what a node says of its scrubs.
type Scrub struct {
	Node object.NodeID `json:"-"`

	Running bool   `json:"running"`
	Done    uint64 `json:"bytes_done"`
	All     uint64 `json:"bytes_all"`
	// Damaged spans of rows were found and cannot be fetched now: there is no other owner, or not all others can be reached.
	Damaged uint64 `json:"damaged"`
	// Lost partitions have rows that are being fetched from the other owners.
	Lost uint64 `json:"being_fetched"`
	// Found and Healed count spans since the start.
	Found  uint64 `json:"found_total"`
	Healed uint64 `json:"healed_total"`
	Passes uint64 `json:"passes_total"`
	// Failures is how many scrubs in a row could not read all files.
	Failures uint64 `json:"failures,omitempty"`
}

// Request asks for a scrub of this node's store.
func (s *Scrubber) Request() {
	s.mu.Lock()
	s.asked = true
	s.mu.Unlock()
	s.wake.send()
}

// Status returns how far this node's scrub is, and what it has found.
func (s *Scrubber) Status() Scrub {
	s.mu.Lock()
	defer s.mu.Unlock()
	now := s.now
	now.Node = s.o.Self
	now.Running, now.Damaged = now.Running || s.asked, uint64(len(s.damaged))
	now.Lost = s.o.Lost()
	return now
}

// fields are the figures in the order of their bytes. The order is permanent: append only.
func (s *Scrub) fields() []*uint64 {
	return []*uint64{&s.Done, &s.All, &s.Damaged, &s.Lost, &s.Found, &s.Healed, &s.Passes, &s.Failures}
}

// answer does what another node asks for with ask.Scrub.
func (s *Scrubber) answer(_ object.NodeID, body []byte) ([]byte, error) {
	if len(body) != 1 {
		return nil, ask.ErrMalformed
	}
	if body[0] == 1 {
		s.Request()
	}
	status := s.Status()
	out := make([]byte, 16)
	binary.BigEndian.PutUint64(out, uint64(status.Node))
	if status.Running {
		out[15] = 1
	}
	for _, f := range status.fields() {
		out = binary.BigEndian.AppendUint64(out, *f)
	}
	return out, nil
}

// parse reads the answer to ask.Scrub. It skips the figures that a later release appends.
func (s *Scrub) parse(body []byte) error {
	if len(body)%8 != 0 || len(body) < 16+8*len(s.fields()) {
		return ask.ErrMalformed
	}
	s.Node, s.Running, body = object.NodeID(binary.BigEndian.Uint64(body)), binary.BigEndian.Uint64(body[8:]) != 0, body[16:]
	for _, f := range s.fields() {
		*f, body = binary.BigEndian.Uint64(body), body[8:]
	}
	return nil
}

// StatusOfAll asks all nodes that can be reached how far their scrubs are, and with begin for a scrub now. silent is how many did not answer.
func (s *Scrubber) StatusOfAll(begin bool) (all []Scrub, silent int) {
	body := []byte{0}
	if begin {
		body[0] = 1
		s.Request()
	}
	all = append(all, s.Status())
	silent = otherMembers(s.o.Node, s.o.Self)
	s.o.Asks.AskAll(ask.Scrub, body, statusTimeout, func(answer []byte, err error) {
		var status Scrub
		if err == nil && status.parse(answer) == nil {
			all = append(all, status)
			silent--
		}
	})
	return all, silent
}
