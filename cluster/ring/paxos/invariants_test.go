package paxos

import (
	"testing"

	"github.com/rondokv/rondo/test/invariantstest"
)

func TestWrongStatesBreakInvariants(t *testing.T) {
	low, high := Ballot{1, 1}, Ballot{2, 1}
	for text, c := range map[string]struct{ before, after State }{
		"promise has fallen":   {State{Promised: high}, State{Promised: low}},
		"accepted ballot":      {State{Promised: high, Accepted: high}, State{Promised: high, Accepted: low, Value: []byte("v")}},
		"another value":        {State{Promised: low, Accepted: low, Value: []byte("v")}, State{Promised: low, Accepted: low, Value: []byte("w")}},
		"decision has changed": {State{Decided: true, Value: []byte("v")}, State{Decided: true, Value: []byte("w")}},
	} {
		invariantstest.Breaks(t, text, func(*testing.T) {
			c.after.Epoch = 1
			c.after.assertSince(c.before)
		})
	}
	invariantstest.Breaks(t, "could not be restored", func(t *testing.T) {
		r := newGroup(t, 3, 0).registers[1]
		r.state.Accepted, r.state.Value = high, []byte("v") // above the promise
		_ = r.Receive(0, asked(Prepare, 2, 1, Ballot{1, 2}, ""))
	})
}
