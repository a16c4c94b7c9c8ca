package sim

import (
	"fmt"
	"reflect"
	"slices"
	"strings"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
)

// evaluation is one run of an action.
//
// I65: the real command has the reply and the changes that the model expects for the same rows. The model calls nothing in server/command.
// The other checks decide whether the command may have seen these rows, and whether its changes last.
type evaluation struct {
	*action
	in   *object.Input
	view *object.View     // as the real command has got it
	key  *object.KeyState // see action.modelKey
	m    *object.Mutation
	from int // the command's first change in m
	res  *result
}

func (e *evaluation) changes() []object.Change { return e.m.Changes[e.from:] }

// judge fills in the result, and checks the real command. Without a real command, it makes the changes.
func (e *evaluation) judge() {
	o, c := e.op, &e.cmd
	switch e.speller.key.class {
	case classQueue:
		e.compare(e.expectQueue)
	case classBoard:
		e.judgeBoard()
	case classStream:
		o.stream.judge(e)
	case classFilter:
		e.judgeFilter()
	case classDocument:
		o.json.judge(e)
	case classFeed: // only the finale reads it, and repeats a read that fails
		o.w.feed.streams[c.key-o.w.plan.feed.first] = e.reply.Elems
	case classStrict: // I10 judges the reply that reaches the client
		e.res.looked = false
	case classRoster:
		runRoster(c, e.res, e.key, e.m)
	default:
		if e.res.looked {
			e.res.saw = o.w.lookAtString(e.key, c)
		}
		e.compare(e.expect)
	}
}

// compare checks the real command against a model. Without a real command, the model's changes take effect.
func (e *evaluation) compare(expect func(want *object.Mutation) resp.Value) {
	if e.real == nil {
		expect(e.m)
		return
	}
	var want object.Mutation
	e.mustReply(expect(&want))
	if !slices.EqualFunc(e.changes(), want.Changes, sameChange) {
		e.fail("makes the changes %+v, not %+v", e.changes(), want.Changes)
	}
}

func (e *evaluation) mustReply(want resp.Value) {
	*e.op.w.totals.ofCheck(checkCommand)++
	if !sameReply(e.reply, want) {
		e.fail("replies %.200q, not %.200q", e.reply.AppendTo(nil, 3), want.AppendTo(nil, 3))
	}
}

// fail reports a violation of I65. A guessed key lacks even its rules, and the coordinator discards that evaluation.
func (e *evaluation) fail(format string, args ...any) {
	if e.op.pass.guessed {
		return
	}
	e.op.w.fail("I65 command", e.cmd.key, "%.40q %s: %v", e.calls[0].Args, fmt.Sprintf(format, args...), e.op.rec)
}

// sameReply compares two replies. The model knows only the first word of an error.
func sameReply(got, want resp.Value) bool {
	if want.IsError() {
		return got.IsError() && strings.HasPrefix(got.Str, want.Str)
	}
	return got.Kind == want.Kind && got.Int == want.Int && got.Str == want.Str && slices.EqualFunc(got.Elems, want.Elems, sameReply)
}

func sameChange(got, want object.Change) bool {
	if len(got.Context)+len(want.Context) == 0 {
		got.Context, want.Context = nil, nil
	}
	return reflect.DeepEqual(&got, &want)
}
