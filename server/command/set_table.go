package command

import (
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

func (setType) commands(l Limits) []Command {
	const set = object.TypeSet
	return []Command{
		{Name: "sismember", Parse: readingOne(set, elementExists), Hits: HitSeen},
		{Name: "smismember", Parse: readingEach(set, elementExists), Hits: HitSeen},
		{Name: "scard", Parse: counting(set), Hits: HitSeen},
		{Name: "smembers", Parse: showing(set, Show{As: resp.KindSet, Names: true}), Hits: HitSeen},
		{Name: "srandmember", Parse: parseRandomMember, Hits: HitSeen},
		{Name: "sscan", Parse: scanning(l, set), Hits: HitSeen},

		{Name: "sadd", Parse: naming(set, writeElements), notify: notifyAdded},
		{Name: "srem", Parse: naming(set, removeElements)},
		{Name: "spop", Parse: parsePop},
		{Name: "smove", Parse: parseMoveMember, notify: notifyMovedMember},

		{Name: "sinter", Parse: combiningSets(setIntersection, false), Hits: HitSeen},
		{Name: "sinterstore", Parse: combiningSets(setIntersection, true), Hits: HitSeen},
		{Name: "sintercard", Parse: parseCountCommon, Hits: HitSeen},
		{Name: "sunion", Parse: combiningSets(setUnion, false), Hits: HitSeen},
		{Name: "sunionstore", Parse: combiningSets(setUnion, true), Hits: HitSeen},
		{Name: "sdiff", Parse: combiningSets(setDifference, false), Hits: HitSeen},
		{Name: "sdiffstore", Parse: combiningSets(setDifference, true), Hits: HitSeen},
	}
}

type setType struct{}

func (setType) arrange(all []element)                                   { orderMembers(all) }
func (setType) scanned(dst []resp.Value, _ []byte, _ bool) []resp.Value { return dst }

func (setType) encoding(_ *object.KeyState, all []element) string {
	if all != nil && allIntegers(all) {
		return "intset"
	}
	return "hashtable"
}

func (setType) payload() payloadCodec {
	export := func(name, _ []byte, _ int64) rdb.Element { return rdb.Element{Name: name} }
	return elementCodec(rdb.TypeSet, export, func(_ *object.Input, m *object.Mutation, _ int, e *rdb.Element) {
		m.SetElement(0, object.Member(e.Name), nil)
	})
}

func (setType) excerpt(n int) Excerpt {
	return Excerpt{Length: "SCARD", Command: "SSCAN", Args: []string{"0", "COUNT", strconv.Itoa(n)}, Scans: true, Columns: []string{"Member"}}
}
