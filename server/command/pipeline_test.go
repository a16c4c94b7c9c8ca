package command_test

import (
	"bytes"
	"errors"
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

func TestPipelineBody(t *testing.T) {
	s, long := newStore(t), []byte("{t}"+strings.Repeat("k", 100))
	var commands []command.Invocation
	for _, key := range [][]byte{[]byte("{t}"), long, []byte("{t}"), long, long} {
		commands = append(commands, invocation(0, [][]byte{[]byte("incr"), key}))
	}
	body := command.AppendPipelineBody(nil, commands)
	if n := bytes.Count(body, long); n != 1 {
		t.Errorf("the body has a repeated first argument %d times", n)
	}
	op, err := corecmd.NewDecoder(s.table).ParseBody(0, tagSlot, body)
	if err != nil {
		t.Fatal(err)
	}
	replies := s.run(op).Elems
	for i, want := range []int64{1, 1, 2, 2, 3} {
		if replies[i].Int != want {
			t.Errorf("reply %d is %s, want %d", i, show(replies[i]), want)
		}
	}

	selfReference := bytes.Clone(body)
	selfReference[3] = 1 // after the version, the kind and the count
	malformed := [][]byte{selfReference}
	for n := range body {
		malformed = append(malformed, body[:n])
	}
	for _, b := range malformed {
		if _, err := corecmd.NewDecoder(s.table).ParseBody(0, tagSlot, b); !errors.Is(err, command.ErrBody) {
			t.Errorf("%q: %v", b, err)
		}
	}
}
