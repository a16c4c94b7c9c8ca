package paxos

import (
	"bytes"
	"fmt"

	"github.com/rondokv/rondo/internal/invariants"
)

// State is what a node has promised and accepted at one register, and the decided value if it knows it. It survives every
// restart: see the rules for the driver in the package comment.
type State struct {
	Epoch    uint64
	Parent   Hash
	Promised Ballot // lower ballots are rejected; at least as great as every ballot that this node began itself
	Accepted Ballot // the ballot under which Value was accepted; zero: none was, or the register is Decided
	Value    []byte // the accepted or, if Decided, the decided value
	Decided  bool
}

// check returns an error if no register can have stored this state.
func (s *State) check() error {
	ok := s.Epoch != 0 && s.Promised.valid() && s.Accepted.valid() && !s.Promised.Less(s.Accepted) && len(s.Value) <= MaxValue
	if s.Decided {
		ok = ok && s.Accepted.IsZero() && len(s.Value) > 0
	} else {
		ok = ok && s.Accepted.IsZero() == (len(s.Value) == 0)
	}
	if !ok {
		return fmt.Errorf("%w: state of epoch %d, promised %s, accepted %s, %d bytes, decided %v",
			ErrMalformed, s.Epoch, s.Promised, s.Accepted, len(s.Value), s.Decided)
	}
	return nil
}

// assertSince checks a state after a step, given the state before that step.
func (s *State) assertSince(was State) {
	same := bytes.Equal(s.Value, was.Value)
	invariants.Assert(s.check() == nil, "paxos: the state could not be restored")
	invariants.Assert(!s.Promised.Less(was.Promised), "paxos: a promise has fallen")
	invariants.Assert(s.Decided || !s.Accepted.Less(was.Accepted), "paxos: the accepted ballot has fallen")
	invariants.Assert(s.Decided || s.Accepted != was.Accepted || same, "paxos: a ballot has got another value")
	invariants.Assert(!was.Decided || s.Decided && same, "paxos: a decision has changed")
}
