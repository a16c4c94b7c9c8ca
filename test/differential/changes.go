package differential

import (
	"slices"
	"strconv"
)

// NewChangesEpoch makes an epoch of the forms that Redis 7.2 and 7.4 have added or changed: short scores, the id + of XREAD, and commands
// that wait. It sends them alone, in transactions and in scripts.
func NewChangesEpoch(port Port, seed uint64, number int) Epoch {
	s := newLaterEpoch(port, seed, number)
	return s.epoch(number, []func() []string{s.scores, s.scores, s.scores, s.feed, s.lastEntries, s.waits})
}

func (s *laterEpoch) scores() []string {
	key := s.ranked()
	return pick(s.generator, [][]string{
		{"ZADD", key, s.anyDouble(), s.field()}, {"ZADD", key, "INCR", s.anyDouble(), "new"}, {"ZREM", key, "new"},
		{"ZADD", key, s.anyDouble(), "f", s.anyDouble(), "g", s.anyDouble(), "h"},
		{"ZMSCORE", key, "f", "g", "h"}, {"ZRANGE", key, "0", "-1", "WITHSCORES"}, {"ZSCAN", key, "0"}, {"ZPOPMAX", key},
		{"ZRANK", key, s.field(), "WITHSCORE"},
	})
}

func (s *laterEpoch) lastEntries() []string {
	key := s.tag + "6"
	return pick(s.generator, [][]string{
		slices.Concat([]string{"XREAD"}, s.maybe(30, "COUNT", s.of("0", "5")), s.maybe(30, "BLOCK", "1"), []string{"STREAMS", key, "+"}),
		{"XREAD", "STREAMS", s.text(), key, "+", s.of("+", "0", "$")},
		{"XREAD", "STREAMS", key, key, "+", s.entryID()},
		{"XREADGROUP", "GROUP", "g", "a", "STREAMS", key, "+"},
		{"XDEL", key, strconv.FormatUint(s.nowMs, 10)},
	})
}

func (s *laterEpoch) waits() []string {
	list, other := s.tag+"7", s.tag+"8"
	return pick(s.generator, [][]string{
		{"RPUSH", list, "a", "b"}, {s.of("BLPOP", "BRPOP"), other, list, "0.001"}, {"BRPOPLPUSH", list, other, "0.001"},
		{"BLMOVE", other, list, "LEFT", "RIGHT", "0.001"}, {s.of("BZPOPMIN", "BZPOPMAX"), s.ranked(), "0.001"},
		{"WAIT", s.of("0", "0", "x"), s.of("0", "1", "-1")},
	})
}

// anyDouble is a number of any size and length. Most lie near the limits between plain notation and an exponent.
func (s *laterEpoch) anyDouble() string {
	exponent := s.rnd.IntN(36) - 10
	if s.chance(10) {
		exponent = s.rnd.IntN(600) - 300
	}
	return s.of("", "-") + strconv.FormatFloat(1+9*s.rnd.Float64(), 'f', s.rnd.IntN(17), 64) + "e" + strconv.Itoa(exponent)
}
