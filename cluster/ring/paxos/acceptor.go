package paxos

import "bytes"

// prepare handles phase 1a. It promises to accept no ballot below this one, and returns the value that was accepted before.
func (r *Register) prepare(m *Message) error {
	if r.me < 0 {
		return ErrNotVoter
	}
	switch {
	case r.outbid(m):
		return nil
	case m.Ballot == r.state.Accepted:
		return nil // late: the proposer has reached phase 2 already
	case r.state.Promised.Less(m.Ballot):
		r.state.Promised, r.changed = m.Ballot, true
	}
	r.send(Message{Kind: Promise, To: m.From, Ballot: m.Ballot, AcceptedBallot: r.state.Accepted, Value: r.state.Value})
	return nil
}

// accept handles phase 2a. It accepts the value unless a later ballot was promised.
func (r *Register) accept(m *Message) error {
	if r.me < 0 {
		return ErrNotVoter
	}
	switch {
	case r.outbid(m):
		return nil
	case m.Ballot == r.state.Accepted:
		if !bytes.Equal(m.Value, r.state.Value) {
			return ErrConflict
		}
	default:
		r.state.Promised, r.state.Accepted, r.state.Value, r.changed = m.Ballot, m.Ballot, m.Value, true
	}
	r.send(Message{Kind: Accepted, To: m.From, Ballot: m.Ballot})
	return nil
}

// outbid rejects a message whose ballot is below the promised one.
func (r *Register) outbid(m *Message) bool {
	if !m.Ballot.Less(r.state.Promised) {
		return false
	}
	r.send(Message{Kind: Reject, To: m.From, Ballot: m.Ballot, Promised: r.state.Promised})
	return true
}
