package command_test

import (
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// askingOp asks for other rows in each try, and replies in the last try. It also reads its whole key, so no try needs a new view.
type askingOp struct {
	command.Defaults
	rows      func(try int) []object.ElementRef
	try, last int
}

func (o *askingOp) Reads() object.ReadSet {
	return object.ReadSet{Keys: []object.KeyRef{ref("h")}, Elements: append(o.rows(o.try), object.ElementRef{})}
}

func (o *askingOp) Eval(_ *object.Input, _ *object.View, m *object.Mutation) resp.Value {
	if o.try == o.last {
		return resp.Int(int64(o.try))
	}
	o.try++
	m.ReadMore()
	return resp.Value{}
}

func TestCommandThatGoesInACircleIsEnded(t *testing.T) {
	field := func(n int) []object.ElementRef {
		return []object.ElementRef{{Sub: strconv.AppendInt([]byte{object.SubHashField}, int64(n), 10)}}
	}
	first := func(n int) []object.ElementRef {
		return []object.ElementRef{{Run: &object.Run{From: []byte{object.SubHashField}, To: []byte{object.SubHashField + 1}, Most: n + 1}}}
	}
	const tries = 1000
	for _, c := range []struct {
		name  string
		rows  func(try int) []object.ElementRef
		ended bool
	}{
		{"the same row", func(int) []object.ElementRef { return field(0) }, true},
		{"two rows in turn", func(try int) []object.ElementRef { return field(try % 2) }, true},
		{"100 runs in turn", func(try int) []object.ElementRef { return first(try % 100) }, true},
		{"a new row in each try", field, false},
		{"a longer run in each try", first, false},
	} {
		s := newStore(t)
		s.do("HSET", "h", "0", "v")
		ops := append([]command.Op{&askingOp{rows: c.rows, last: tries}}, s.queueText("HGET h 0")...)
		replies := s.run(command.NewMulti(ops, nil)).Elems
		if ended := strings.Contains(replies[0].Str, "keeps asking"); ended != c.ended || !ended && replies[0].Int != tries {
			t.Errorf("%s: got %s", c.name, show(replies[0]))
		}
		if replies[1].Str != "v" {
			t.Errorf("%s: the next command got %s", c.name, show(replies[1]))
		}
	}
}
