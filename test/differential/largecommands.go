package differential

import "strconv"

// The commands of NewLargeRound. Each function returns one of each command, with fresh arguments. None leaves the data to chance.

func (g *generator) farName() string { return "e" + strconv.Itoa(g.rnd.IntN(largeNames)) }

// farScore is now and then beyond all other scores.
func (g *generator) farScore() string {
	if g.chance(3) {
		return strconv.Itoa(g.rnd.IntN(9000) - 4000)
	}
	return strconv.Itoa(g.rnd.IntN(1000))
}

// farPlace is a rank or an index: near an end, near the size of a collection, or anywhere.
func (g *generator) farPlace() int {
	place := pick(g, []int{g.rnd.IntN(6), g.rnd.IntN(3000), max(pick(g, largeSizes)+g.rnd.IntN(9)-6, 0)})
	if g.chance(40) {
		return -place - 1
	}
	return place
}

// farRange is a range of places, mostly a short one.
func (g *generator) farRange(command, key string) []string {
	from := g.farPlace()
	to := pick(g, []int{from + g.rnd.IntN(12), from + g.rnd.IntN(12), from + g.rnd.IntN(12), g.farPlace(), -1, 1_000_000})
	return []string{command, key, strconv.Itoa(from), strconv.Itoa(to)}
}

// nearScores is a range of a few scores.
func (g *generator) nearScores() (low, high string) {
	from := g.rnd.IntN(1000)
	return strconv.Itoa(from), pick(g, []string{"", "("}) + strconv.Itoa(from+g.rnd.IntN(20))
}

// farOffset is often so large that Rondo finds it by rank.
func (g *generator) farOffset() string { return strconv.Itoa(900 + g.rnd.IntN(1500)) }

func (g *generator) farCount() string { return pick(g, []string{"1", "2", "5", "5", "30", "600"}) }

func largeRankedReads(g *generator, key, other string) [][]string {
	low, high := g.nearScores()
	return [][]string{
		{"ZCARD", key}, {"ZSCORE", key, g.farName()}, {"ZRANK", key, g.farName()}, {"ZREVRANK", key, g.farName()},
		{"ZCOUNT", key, "-inf", high}, {"ZCOUNT", key, low, "+inf"}, {"ZCOUNT", key, low, high},
		g.farRange("ZRANGE", key), g.farRange("ZREVRANGE", key), append(g.farRange("ZRANGE", key), "WITHSCORES"),
		{"ZRANGEBYSCORE", key, low, high}, {"ZREVRANGEBYSCORE", key, high, "-inf", "LIMIT", g.farCount(), "5"},
		{"ZRANGEBYSCORE", key, "-inf", "+inf", "LIMIT", g.farCount(), "5"},
		{"ZRANGEBYSCORE", key, pick(g, []string{"-inf", "(100", low}), "900", "LIMIT", g.farOffset(), pick(g, []string{"5", "5", "-1"})},
		{"ZREVRANGEBYSCORE", key, pick(g, []string{"+inf", "(900", high}), "100", "WITHSCORES", "LIMIT", g.farOffset(), g.farCount()},
		pick(g, [][]string{
			{"ZRANGE", key, "0", "-1"}, {"ZRANDMEMBER", key, "3"}, {"ZSCAN", key, "0", "COUNT", "100000"}, {"ZINTERCARD", "2", key, other},
		}),
	}
}

func largeRankedWrites(g *generator, key, other string) [][]string {
	low, high := g.nearScores()
	from := g.farPlace()
	return [][]string{
		{"ZINCRBY", key, g.farScore(), g.farName()}, {"ZREM", key, g.farName(), g.farName()},
		{"ZPOPMIN", key, g.farCount()}, {"ZPOPMAX", key}, {"ZMPOP", "2", key, other, "MAX", "COUNT", g.farCount()},
		{"ZREMRANGEBYRANK", key, strconv.Itoa(from), strconv.Itoa(from + g.rnd.IntN(4))}, {"ZREMRANGEBYSCORE", key, low, high},
		pick(g, [][]string{
			g.farRange("ZREMRANGEBYRANK", key), append([]string{"ZRANGESTORE", other}, g.farRange("", key)[1:]...),
			{"ZUNIONSTORE", key, "2", key, other},
		}),
	}
}

// largeLexReads and largeLexWrites are for sorted sets whose members have one score.
func largeLexReads(g *generator, key, _ string) [][]string {
	name := g.farName()
	return [][]string{
		{"ZRANGEBYLEX", key, "[" + name, "(" + name + "9"}, {"ZRANGEBYLEX", key, "(" + name, "+", "LIMIT", g.farCount(), "5"},
		{"ZREVRANGEBYLEX", key, "+", "[" + name, "LIMIT", "0", "5"}, {"ZRANGEBYLEX", key, "-", "+", "LIMIT", "1", "5"},
		{"ZRANGEBYLEX", key, "(" + name, "+", "LIMIT", g.farOffset(), "5"}, {"ZREVRANGEBYLEX", key, "(" + name, "-", "LIMIT", g.farOffset(), "5"},
		{"ZLEXCOUNT", key, "(" + g.farName(), pick(g, []string{"+", "(" + name})},
		{"ZLEXCOUNT", key, "-", "[" + name}, {"ZRANK", key, name}, g.farRange("ZRANGE", key),
	}
}

func largeLexWrites(g *generator, key, _ string) [][]string {
	name := g.farName()
	return [][]string{{"ZREMRANGEBYLEX", key, "[" + name, "(" + name + "9"}, {"ZREM", key, name}, {"ZPOPMIN", key, g.farCount()}, {"ZPOPMAX", key}}
}

func largeListReads(g *generator, key, _ string) [][]string {
	index := strconv.Itoa(g.farPlace())
	return [][]string{
		{"LLEN", key}, {"LINDEX", key, index}, {"LINDEX", key, index}, g.farRange("LRANGE", key), g.farRange("LRANGE", key),
		{"LPOS", key, g.farName(), "RANK", pick(g, []string{"1", "-1"}), "MAXLEN", "700"},
		{"LPOS", key, g.farName(), "RANK", pick(g, []string{"1", "-1", "2", "-2"}), "COUNT", pick(g, []string{"0", "1", "2"})},
		pick(g, [][]string{{"LRANGE", key, "0", "-1"}, {"LPOS", key, g.farName(), "COUNT", "0"}, {"SORT_RO", key, "ALPHA", "LIMIT", "3", "3"}}),
	}
}

func largeListWrites(g *generator, key, other string) [][]string {
	side := func() string { return pick(g, []string{"LEFT", "RIGHT"}) }
	return [][]string{
		{"LPUSH", key, g.farName()}, {"LPOP", key}, {"RPOP", key}, {"LPOP", key, g.farCount()}, {"RPOP", key, g.farCount()},
		{"LSET", key, strconv.Itoa(g.farPlace()), g.farName()}, {"LMOVE", key, pick(g, []string{key, other}), side(), side()},
		{"LMPOP", "2", key, other, side(), "COUNT", g.farCount()}, {"LTRIM", key, strconv.Itoa(g.rnd.IntN(4)), strconv.Itoa(-g.some(4))},
		{"LREM", key, pick(g, []string{"-1", "0", "1", "2"}), g.farName()}, {"LINSERT", key, pick(g, []string{"BEFORE", "AFTER"}), g.farName(), g.farName()},
		pick(g, [][]string{g.farRange("LTRIM", key), {"RPUSH", key, g.farName()}, {"LPUSHX", key, g.farName()}}),
	}
}

func largeSetReads(g *generator, key, other string) [][]string {
	return [][]string{
		{"SCARD", key}, {"SCARD", key}, {"SISMEMBER", key, g.farName()}, {"SMISMEMBER", key, g.farName(), g.farName()},
		pick(g, [][]string{
			{"SMEMBERS", key}, {"SRANDMEMBER", key}, {"SRANDMEMBER", key, "4"}, {"SSCAN", key, "0", "COUNT", "100000"},
			{"SINTERCARD", "2", key, other}, {"SDIFF", key, other},
		}),
	}
}

func largeSetWrites(g *generator, key, other string) [][]string {
	return [][]string{
		{"SREM", key, g.farName(), g.farName()}, {"SREM", key, g.farName()}, {"SMOVE", key, other, g.farName()}, {"SPOP", key, "0"},
		pick(g, [][]string{{"SPOP", key, "3000"}, {"SUNIONSTORE", key, key, other}, {"SDIFFSTORE", other, key, other}}),
	}
}

func largeHashReads(g *generator, key, _ string) [][]string {
	return [][]string{
		{"HLEN", key}, {"HLEN", key}, {"HGET", key, g.farName()}, {"HMGET", key, g.farName(), g.farName()}, {"HEXISTS", key, g.farName()},
		pick(g, [][]string{{"HGETALL", key}, {"HKEYS", key}, {"HVALS", key}, {"HRANDFIELD", key, "4"}, {"HSCAN", key, "0", "COUNT", "100000"}}),
	}
}

func largeHashWrites(g *generator, key, _ string) [][]string {
	return [][]string{{"HDEL", key, g.farName(), g.farName()}, {"HINCRBY", key, g.farName(), "3"}, {"HSETNX", key, g.farName(), "7"}}
}
