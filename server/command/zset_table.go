package command

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
)

func (zsetType) commands(l Limits) []Command {
	const sorted = object.TypeSortedSet
	var (
		any      = selecting{}
		ranks    = selecting{by: byIndex, forward: true}
		scores   = selecting{by: byScore, forward: true}
		names    = selecting{by: byLex, forward: true}
		lastRank = selecting{by: byIndex, reverse: true}
		downward = selecting{by: byScore, reverse: true}
		lastName = selecting{by: byLex, reverse: true}

		union     = combining{name: "zunion", combine: setUnion}
		inter     = combining{name: "zinter", combine: setIntersection}
		diff      = combining{name: "zdiff", combine: setDifference, plain: true}
		interCard = combining{name: "zintercard", combine: setIntersection, plain: true, count: true}
	)
	return []Command{
		{Name: "zscore", Parse: readingOne(sorted, elementScore), Hits: HitSeen},
		{Name: "zmscore", Parse: readingEach(sorted, elementScore), Hits: HitSeen},
		{Name: "zcard", Parse: counting(sorted), Hits: HitSeen},
		{Name: "zcount", Parse: countScores, Hits: HitSeen},
		{Name: "zlexcount", Parse: countNames, Hits: HitSeen},
		{Name: "zrank", Parse: ranking(false), Hits: HitSeen},
		{Name: "zrevrank", Parse: ranking(true), Hits: HitSeen},
		{Name: "zrange", Parse: any.showing, Hits: HitSeen},
		{Name: "zrevrange", Parse: lastRank.showing, Hits: HitSeen},
		{Name: "zrangebyscore", Parse: scores.showing, Hits: HitSeen},
		{Name: "zrevrangebyscore", Parse: downward.showing, Hits: HitSeen},
		{Name: "zrangebylex", Parse: names.showing, Hits: HitSeen},
		{Name: "zrevrangebylex", Parse: lastName.showing, Hits: HitSeen},
		{Name: "zrandmember", Parse: parseRandomZSet, Hits: HitSeen},
		{Name: "zscan", Parse: scanning(l, sorted), Hits: HitSeen},

		{Name: "zadd", Parse: parseZAdd, notify: notifyScores},
		{Name: "zincrby", Parse: parseZIncrBy, notify: notifyScores},
		{Name: "zrem", Parse: naming(sorted, removeElements)},
		{Name: "zremrangebyrank", Parse: ranks.removing},
		{Name: "zremrangebyscore", Parse: scores.removing},
		{Name: "zremrangebylex", Parse: names.removing},
		{Name: "zrangestore", Parse: parseZRangeStore},
		{Name: "zpopmin", Parse: poppingZSet(false)},
		{Name: "zpopmax", Parse: poppingZSet(true)},
		{Name: "zmpop", Parse: parseZMPop, notify: notifyPopZSet},
		waiting("bzpopmin", parseBlockingPopZSet(false), lastArgument, notifyPopZSet),
		waiting("bzpopmax", parseBlockingPopZSet(true), lastArgument, notifyPopZSet),
		waiting("bzmpop", parseZMPop, 1, notifyPopZSet),

		{Name: "zunion", Parse: union.parse, Hits: HitSeen},
		{Name: "zinter", Parse: inter.parse, Hits: HitSeen},
		{Name: "zdiff", Parse: diff.parse, Hits: HitSeen},
		{Name: "zintercard", Parse: interCard.parse, Hits: HitSeen},
		{Name: "zunionstore", Parse: union.storing("zunionstore").parse, Hits: HitSeen},
		{Name: "zinterstore", Parse: inter.storing("zinterstore").parse, Hits: HitSeen},
		{Name: "zdiffstore", Parse: diff.storing("zdiffstore").parse, Hits: HitSeen},
	}
}

// storing is the command that stores what f shows.
func (f combining) storing(name string) combining {
	f.name, f.store = name, true
	return f
}

type zsetType struct{}

func (zsetType) arrange(all []element) { slices.SortFunc(all, byStoredScore) }

func (zsetType) encoding(_ *object.KeyState, all []element) string {
	if all != nil {
		return "listpack"
	}
	return "skiplist"
}

func (zsetType) scanned(dst []resp.Value, value []byte, packed bool) []resp.Value {
	return append(dst, resp.Bulk(scannedScore(object.Score(value), packed)))
}

func (zsetType) payload() payloadCodec {
	export := func(name, value []byte, _ int64) rdb.Element {
		return rdb.Element{Name: name, Score: object.Score(value)}
	}
	return elementCodec(rdb.TypeSortedSet, export, func(_ *object.Input, m *object.Mutation, _ int, e *rdb.Element) {
		m.SetElement(0, object.Ranked(e.Name), object.AppendScore(nil, e.Score))
	})
}

func (zsetType) excerpt(n int) Excerpt {
	return Excerpt{Length: "ZCARD", Command: "ZRANGE", Args: []string{"0", strconv.Itoa(n - 1), "WITHSCORES"}, Columns: []string{"Member", "Score"}}
}
