package command_test

import (
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// What an operation says of a collection whose elements are not in its view.
func TestLongReply(t *testing.T) {
	s := newStore(t)
	for _, line := range []string{"HSET h a 1 b 2 c 3", "HDEL h c", "SADD s a b c", "SET text v"} {
		s.do(strings.Fields(line)...)
	}
	wrong := resp.ErrWrongType.Value()
	for line, want := range map[string]struct {
		long  *command.Long
		reply resp.Value
	}{
		"hgetall h":    {long: &command.Long{Kind: object.SubHashField, Count: 2, Show: command.Show{As: resp.KindMap, Names: true, Values: true}}},
		"hkeys h":      {long: &command.Long{Kind: object.SubHashField, Count: 2, Show: command.Show{As: resp.KindArray, Names: true}}},
		"hvals h":      {long: &command.Long{Kind: object.SubHashField, Count: 2, Show: command.Show{As: resp.KindArray, Values: true}}},
		"smembers s":   {long: &command.Long{Kind: object.SubSetMember, Count: 3, Show: command.Show{As: resp.KindSet, Names: true}}},
		"smembers h":   {reply: wrong},
		"hgetall s":    {reply: wrong},
		"hgetall text": {reply: wrong},
	} {
		args := strings.Fields(line)
		op, _ := s.parse(byteArgs(args))
		reads := op.Reads()
		if len(reads.Elements) != 1 || !reads.Elements[0].Long {
			t.Errorf("%s reads %+v", line, reads.Elements)
		}
		count := object.ReadSet{Keys: reads.Keys, Elements: []object.ElementRef{{Count: true}}}
		view := object.View{Keys: []object.KeyState{s.load(&count, 0, s.now)}}
		view.Keys[0].Long = true
		reply := op.Eval(&object.Input{}, &view, new(object.Mutation))
		long := op.LongReply()
		if want.long == nil {
			if long != nil || reply.Str != want.reply.Str {
				t.Errorf("%s: %+v, %+v, want %+v", line, long, reply, want.reply)
			}
			continue
		}
		want.long.Key, want.long.Clear = reads.Keys[0], view.Keys[0].Clear
		if long == nil || string(long.Key.Name) != args[1] {
			t.Errorf("%s: %+v", line, long)
			continue
		}
		long.Key = want.long.Key
		if !sameLong(long, want.long) || reply.Kind != resp.KindNone {
			t.Errorf("%s: %+v with %+v, want %+v", line, long, reply, want.long)
		}
		// The next evaluation has all of them in its view.
		view.Keys[0] = s.load(&reads, 0, s.now)
		if reply := op.Eval(&object.Input{}, &view, new(object.Mutation)); len(reply.Elems) == 0 || op.LongReply() != nil {
			t.Errorf("%s of a loaded collection: %+v", line, reply)
		}
	}
}

func sameLong(a, b *command.Long) bool {
	return a.Kind == b.Kind && a.Clear == b.Clear && a.Count == b.Count && a.Show == b.Show
}
