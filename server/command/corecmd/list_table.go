package corecmd

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

func (listType) Commands(command.Limits) []command.Command {
	const list, head, tail = object.TypeList, object.Head, object.Tail
	return []command.Command{
		{Name: "llen", Parse: counting(list), Hits: command.HitSeen},
		{Name: "lrange", Parse: parseRange, Hits: command.HitSeen},
		{Name: "lindex", Parse: parseIndex, Hits: command.HitSeen},
		{Name: "lpos", Parse: parseSearch, Hits: command.HitSeen},

		{Name: "lpush", Parse: pushing(head, false)},
		{Name: "rpush", Parse: pushing(tail, false)},
		{Name: "lpushx", Parse: pushing(head, true), Notify: command.NotifyAs("lpush")},
		{Name: "rpushx", Parse: pushing(tail, true), Notify: command.NotifyAs("rpush")},
		{Name: "lpop", Parse: popping("lpop", head), Notify: notifyRemoval("lpop")},
		{Name: "rpop", Parse: popping("rpop", tail), Notify: notifyRemoval("rpop")},
		{Name: "lmpop", Parse: parseListMultiPop, Notify: notifyPopFirst},
		{Name: "lmove", Parse: parseMoveElement, Notify: notifyMovedElement},
		{Name: "rpoplpush", Parse: parseRPopLPush, Notify: notifyMovedElement},
		{Name: "lset", Parse: parseListSet},
		{Name: "linsert", Parse: parseInsert},
		{Name: "lrem", Parse: parseRemove, Notify: notifyRemoval("lrem")},
		{Name: "ltrim", Parse: parseTrim, Notify: notifyRemoval("ltrim")},

		waiting("blpop", parseBlockingPop(head), lastArgument, notifyPopFirst),
		waiting("brpop", parseBlockingPop(tail), lastArgument, notifyPopFirst),
		waiting("blmpop", parseListMultiPop, 1, notifyPopFirst),
		waiting("blmove", parseMoveElement, 5, notifyMovedElement),
		waiting("brpoplpush", parseRPopLPush, 3, notifyMovedElement),
	}
}

type listType struct{}

func (listType) Encoding(*object.KeyState, []command.Element) string     { return "quicklist" }
func (listType) Arrange([]command.Element)                               {}
func (listType) Scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (listType) Payload() command.PayloadCodec {
	export := func(_, value []byte, _ int64) rdb.Element { return rdb.Element{Value: value} }
	return command.ElementCodec(rdb.TypeList, export, func(in *object.Input, m *object.Mutation, i int, e *rdb.Element) {
		m.SetElement(0, object.ListElement(object.Tail, in.Stamp, i), e.Value)
	})
}

func (listType) Excerpt(n int) command.Excerpt {
	return command.Excerpt{Length: "LLEN", Command: "LRANGE", Args: []string{"0", strconv.Itoa(n - 1)}, Numbered: true, Columns: []string{"Element"}}
}
