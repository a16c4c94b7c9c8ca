package corecmd

import (
	"slices"
	"strconv"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/resp/rdb"
	"github.com/rondokv/rondo/server/command"
)

func (zsetType) Commands(l command.Limits) []command.Command {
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
	return []command.Command{
		{Name: "zscore", Parse: readingOne(sorted, elementScore), Hits: command.HitSeen},
		{Name: "zmscore", Parse: readingEach(sorted, elementScore), Hits: command.HitSeen},
		{Name: "zcard", Parse: counting(sorted), Hits: command.HitSeen},
		{Name: "zcount", Parse: countScores, Hits: command.HitSeen},
		{Name: "zlexcount", Parse: countNames, Hits: command.HitSeen},
		{Name: "zrank", Parse: ranking(false), Hits: command.HitSeen},
		{Name: "zrevrank", Parse: ranking(true), Hits: command.HitSeen},
		{Name: "zrange", Parse: any.showing, Hits: command.HitSeen},
		{Name: "zrevrange", Parse: lastRank.showing, Hits: command.HitSeen},
		{Name: "zrangebyscore", Parse: scores.showing, Hits: command.HitSeen},
		{Name: "zrevrangebyscore", Parse: downward.showing, Hits: command.HitSeen},
		{Name: "zrangebylex", Parse: names.showing, Hits: command.HitSeen},
		{Name: "zrevrangebylex", Parse: lastName.showing, Hits: command.HitSeen},
		{Name: "zrandmember", Parse: parseRandomZSet, Hits: command.HitSeen},
		{Name: "zscan", Parse: scanning(l, sorted), Hits: command.HitSeen},

		{Name: "zadd", Parse: parseZAdd, Notify: notifyScores},
		{Name: "zincrby", Parse: parseZIncrBy, Notify: notifyScores},
		{Name: "zrem", Parse: naming(sorted, removeElements)},
		{Name: "zremrangebyrank", Parse: ranks.removing, Notify: notifyRemoval("zremrangebyrank")},
		{Name: "zremrangebyscore", Parse: scores.removing, Notify: notifyRemoval("zremrangebyscore")},
		{Name: "zremrangebylex", Parse: names.removing, Notify: notifyRemoval("zremrangebylex")},
		{Name: "zrangestore", Parse: parseZRangeStore},
		{Name: "zpopmin", Parse: poppingZSet(false), Notify: notifyRemoval("zpopmin")},
		{Name: "zpopmax", Parse: poppingZSet(true), Notify: notifyRemoval("zpopmax")},
		{Name: "zmpop", Parse: parseZMPop, Notify: notifyPopZSet},
		waiting("bzpopmin", parseBlockingPopZSet(false), lastArgument, notifyPopZSet),
		waiting("bzpopmax", parseBlockingPopZSet(true), lastArgument, notifyPopZSet),
		waiting("bzmpop", parseZMPop, 1, notifyPopZSet),

		{Name: "zunion", Parse: union.parse, Hits: command.HitSeen},
		{Name: "zinter", Parse: inter.parse, Hits: command.HitSeen},
		{Name: "zdiff", Parse: diff.parse, Hits: command.HitSeen},
		{Name: "zintercard", Parse: interCard.parse, Hits: command.HitSeen},
		{Name: "zunionstore", Parse: union.storing("zunionstore").parse, Hits: command.HitSeen},
		{Name: "zinterstore", Parse: inter.storing("zinterstore").parse, Hits: command.HitSeen},
		{Name: "zdiffstore", Parse: diff.storing("zdiffstore").parse, Hits: command.HitSeen},
	}
}

// storing is the command that stores what f shows.
func (f combining) storing(name string) combining {
	f.name, f.store = name, true
	return f
}

type zsetType struct{}

func (zsetType) Arrange(all []command.Element) { slices.SortFunc(all, byStoredScore) }

func (zsetType) Encoding(_ *object.KeyState, all []command.Element) string {
	if all != nil {
		return "listpack"
	}
	return "skiplist"
}

func (zsetType) Scanned(dst []resp.Value, value []byte, packed bool) []resp.Value {
	return append(dst, resp.Bulk(scannedScore(object.Score(value), packed)))
}

func (zsetType) Payload() command.PayloadCodec {
	export := func(name, value []byte, _ int64) rdb.Element {
		return rdb.Element{Name: name, Score: object.Score(value)}
	}
	return command.ElementCodec(rdb.TypeSortedSet, export, func(_ *object.Input, m *object.Mutation, _ int, e *rdb.Element) {
		m.SetElement(0, object.Ranked(e.Name), object.AppendScore(nil, e.Score))
	})
}

func (zsetType) Excerpt(n int) command.Excerpt {
	return command.Excerpt{Length: "ZCARD", Command: "ZRANGE", Args: []string{"0", strconv.Itoa(n - 1), "WITHSCORES"}, Columns: []string{"Member", "Score"}}
}
