package corecmd

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

func (setType) Commands(l command.Limits) []command.Command {
	const set = object.TypeSet
	return []command.Command{
		{Name: "sismember", Parse: readingOne(set, elementExists), Hits: command.HitSeen},
		{Name: "smismember", Parse: readingEach(set, elementExists), Hits: command.HitSeen},
		{Name: "scard", Parse: counting(set), Hits: command.HitSeen},
		{Name: "smembers", Parse: showing(set, command.Show{As: resp.KindSet, Names: true}), Hits: command.HitSeen},
		{Name: "srandmember", Parse: parseRandomMember, Hits: command.HitSeen},
		{Name: "sscan", Parse: scanning(l, set), Hits: command.HitSeen},

		{Name: "sadd", Parse: naming(set, addMembers), Notify: notifyAdded},
		{Name: "srem", Parse: naming(set, removeElements)},
		{Name: "spop", Parse: parsePop, Notify: notifyRemoval("spop")},
		{Name: "smove", Parse: parseMoveMember, Notify: notifyMovedMember},

		{Name: "sinter", Parse: combiningSets(setIntersection, false), Hits: command.HitSeen},
		{Name: "sinterstore", Parse: combiningSets(setIntersection, true), Hits: command.HitSeen},
		{Name: "sintercard", Parse: parseCountCommon, Hits: command.HitSeen},
		{Name: "sunion", Parse: combiningSets(setUnion, false), Hits: command.HitSeen},
		{Name: "sunionstore", Parse: combiningSets(setUnion, true), Hits: command.HitSeen},
		{Name: "sdiff", Parse: combiningSets(setDifference, false), Hits: command.HitSeen},
		{Name: "sdiffstore", Parse: combiningSets(setDifference, true), Hits: command.HitSeen},
	}
}

type setType struct{}

func (setType) Arrange(all []command.Element)                           { orderMembers(all) }
func (setType) Scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (setType) Encoding(_ *object.KeyState, all []command.Element) string {
	if all != nil && allIntegers(all) {
		return "intset"
	}
	return "hashtable"
}

func (setType) Payload() command.PayloadCodec {
	export := func(name, _ []byte, _ int64) rdb.Element { return rdb.Element{Name: name} }
	return command.ElementCodec(rdb.TypeSet, export, func(_ *object.Input, m *object.Mutation, _ int, e *rdb.Element) {
		m.SetElement(0, object.Member(e.Name), nil)
	})
}

func (setType) Excerpt(n int) command.Excerpt {
	return command.Excerpt{Length: "SCARD", Command: "SSCAN", Args: []string{"0", "COUNT", strconv.Itoa(n)}, Scans: true, Columns: []string{"Member"}}
}
