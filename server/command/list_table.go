package command

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

func (listType) commands(Limits) []Command {
	const list, head, tail = object.TypeList, object.Head, object.Tail
	return []Command{
		{Name: "llen", Parse: counting(list), Hits: HitSeen},
		{Name: "lrange", Parse: parseRange, Hits: HitSeen},
		{Name: "lindex", Parse: parseIndex, Hits: HitSeen},
		{Name: "lpos", Parse: parseSearch, Hits: HitSeen},

		{Name: "lpush", Parse: pushing(head, false)},
		{Name: "rpush", Parse: pushing(tail, false)},
		{Name: "lpushx", Parse: pushing(head, true), notify: notifyAs("lpush")},
		{Name: "rpushx", Parse: pushing(tail, true), notify: notifyAs("rpush")},
		{Name: "lpop", Parse: popping("lpop", head)},
		{Name: "rpop", Parse: popping("rpop", tail)},
		{Name: "lmpop", Parse: parseListMultiPop, notify: notifyPopFirst},
		{Name: "lmove", Parse: parseMoveElement, notify: notifyMovedElement},
		{Name: "rpoplpush", Parse: parseRPopLPush, notify: notifyMovedElement},
		{Name: "lset", Parse: parseListSet},
		{Name: "linsert", Parse: parseInsert},
		{Name: "lrem", Parse: parseRemove},
		{Name: "ltrim", Parse: parseTrim},

		waiting("blpop", parseBlockingPop(head), lastArgument, notifyPopFirst),
		waiting("brpop", parseBlockingPop(tail), lastArgument, notifyPopFirst),
		waiting("blmpop", parseListMultiPop, 1, notifyPopFirst),
		waiting("blmove", parseMoveElement, 5, notifyMovedElement),
		waiting("brpoplpush", parseRPopLPush, 3, notifyMovedElement),
	}
}

type listType struct{}

func (listType) encoding(*object.KeyState, []element) string             { return "quicklist" }
func (listType) arrange([]element)                                       {}
func (listType) scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (listType) payload() payloadCodec {
	export := func(_, value []byte, _ int64) rdb.Element { return rdb.Element{Value: value} }
	return elementCodec(rdb.TypeList, export, func(in *object.Input, m *object.Mutation, i int, e *rdb.Element) {
		m.SetElement(0, object.ListElement(object.Tail, in.Stamp, i), e.Value)
	})
}

func (listType) excerpt(n int) Excerpt {
	return Excerpt{Length: "LLEN", Command: "LRANGE", Args: []string{"0", strconv.Itoa(n - 1)}, Numbered: true, Columns: []string{"Element"}}
}
