package differential

import (
	"slices"
	"strconv"
	"strings"
)

// Successor is a server that has commands which Redis 7.0 lacks. Its value is the variable that names its program.
type Successor string

// The successors.
const (
	Redis8 Successor = "REDIS_8"
	Valkey Successor = "VALKEY"
)

// laterEpoch makes an epoch of the commands and options that came after Redis 7.0, on a few keys.
type laterEpoch struct{ streamEpoch }

// NewLaterEpoch makes the epoch of a number for a successor: the same for the same seed.
func NewLaterEpoch(of Successor, port Port, seed uint64, number int) Epoch {
	s := newLaterEpoch(port, seed, number)
	kinds := []func() []string{s.prepare, s.prepare, s.show, s.show, s.compare, s.increment, s.increment, s.fields, s.fields, s.others, s.scores, s.waits}
	switch number % 3 {
	case 1:
		kinds = []func() []string{s.feed, s.feed, s.feed, s.deleteEntries, s.deleteEntries, s.trimEntries, s.showEntries, s.lastEntries}
	case 2:
		kinds = []func() []string{s.feedClaims, s.feedClaims, s.feedClaims, s.claimIdle, s.claimIdle, s.release, s.release, s.showPending}
	}
	if of == Valkey {
		kinds = []func() []string{s.prepare, s.show, s.ofValkey, s.ofValkey, s.scores}
	}
	return s.epoch(number, kinds)
}

func newLaterEpoch(port Port, seed uint64, number int) *laterEpoch {
	s := &laterEpoch{}
	s.generator = newGenerator(port, seed, number)
	s.tag = "{t}x"
	return s
}

// epoch sends commands of some kinds in pipelines, transactions and scripts.
func (s *laterEpoch) epoch(number int, kinds []func() []string) Epoch {
	if s.chance(50) {
		s.send(Step{Args: []string{"HELLO", "3"}})
	}
	for len(s.steps) < epochSteps/4 {
		calls := make([][]string, s.some(8))
		for i := range calls {
			calls[i] = pick(s.generator, kinds)()
		}
		switch s.rnd.IntN(8) {
		case 0:
			s.send(plainSteps(slices.Concat([][]string{{"MULTI"}}, calls, [][]string{{"EXEC"}}))...)
		case 1:
			s.send(s.script("EVAL", calls))
		default:
			s.send(plainSteps(calls)...)
		}
	}
	return Epoch{Number: number, Conns: 1, Steps: s.steps}.forPort(s.port)
}

// The first key mostly holds a string, the second a hash, and the third a sorted set.
func (s *laterEpoch) text() string   { return s.tag + s.of("1", "1", "1", "1", "1", "1", "1", "2") }
func (s *laterEpoch) hash() string   { return s.tag + s.of("2", "2", "2", "2", "2", "2", "2", "1") }
func (s *laterEpoch) ranked() string { return s.tag + "3" }

func (s *laterEpoch) field() string { return s.of("f", "g", "h") }

func (s *laterEpoch) number() string {
	if s.chance(20) {
		return s.of("9223372036854775807", "-9223372036854775808", "0.1", "-2.5", "inf", "-inf", "1e4932", "-1e4932", "007", "hello", "")
	}
	return s.of("0", "1", "2", "5", "-1", "-7", "10")
}

func (s *laterEpoch) prepare() []string {
	return pick(s.generator, [][]string{
		{"SET", s.text(), s.number()}, {"SET", s.tag + "1", s.number(), "KEEPTTL"}, {"SET", s.tag + "1", "hello"}, {"DEL", s.text()}, {"DEL", s.hash()},
		{"HSET", s.hash(), s.field(), "1"}, {"HSET", s.hash(), "f", "1", "g", "2"}, {"HINCRBY", s.hash(), s.field(), "1"},
		{"ZADD", s.ranked(), s.of("1", "2", "2.5"), s.field()},
	})
}

func (s *laterEpoch) show() []string {
	return pick(s.generator, [][]string{
		{"GET", s.text()}, {"GET", s.text()}, {"PEXPIRETIME", s.text()}, {"PEXPIRETIME", s.text()}, {"TYPE", s.hash()}, {"HGETALL", s.hash()},
		{"HPEXPIRETIME", s.hash(), "FIELDS", "3", "f", "g", "h"},
	})
}

// expiry is an option with a time that is past or far away, or the other word.
func (s *laterEpoch) expiry(other string) []string {
	return pick(s.generator, [][]string{{"EX", "100000"}, {"px", "200000000"}, {"EXAT", "5000000000"}, {"PXAT", "6000000000000"}, {other}})
}

func (s *laterEpoch) compare() []string {
	const ofHello = "9555e8555c62dcfd"
	digest := s.of(ofHello, strings.ToUpper(ofHello), "0000000000000000")
	condition := pick(s.generator, [][]string{{"IFEQ", s.number()}, {"ifne", s.number()}, {"IFDEQ", digest}, {"IFDNE", digest}})
	return pick(s.generator, [][]string{
		{"DIGEST", s.text()},
		{"DELEX", s.text()},
		append([]string{"DELEX", s.text()}, condition...),
		{"DELEX", s.text(), s.of("IFDEQ", "IFDNE"), "short"},
		{"SET", s.text(), "v", s.of("IFDEQ", "IFDNE"), "short"}, // with GET, Redis 8.8 sends two replies
		slices.Concat([]string{"SET", s.text(), s.number()}, condition, s.maybe(10, condition...), s.maybe(30, "GET"), s.maybe(30, s.expiry("KEEPTTL")...)),
	})
}

func (s *laterEpoch) increment() []string {
	options := [][]string{
		s.maybe(70, s.of("BYINT", "byint", "BYFLOAT"), s.number()), s.maybe(40, "SATURATE"), s.maybe(30, "LBOUND", s.number()), s.maybe(30, "UBOUND", s.number()),
		s.maybe(40, s.expiry("PERSIST")...), s.maybe(10, "ENX"), s.maybe(8, s.of("EX", "EXAT", "PXAT", "FOO", "LBOUND", "BYINT"), s.of("0", "x", "9223372036854775807")),
		s.maybe(4, "PXAT", "1"),
	}
	s.rnd.Shuffle(len(options), func(i, j int) { options[i], options[j] = options[j], options[i] })
	return append([]string{"INCREX", s.text()}, slices.Concat(options...)...)
}

// named is FIELDS, a number, and so many fields, each with the values.
func (s *laterEpoch) named(values ...string) []string {
	n := s.some(3)
	args := []string{"FIELDS", strconv.Itoa(n)}
	for range n {
		args = append(append(args, s.field()), values...)
	}
	return args
}

func (s *laterEpoch) fields() []string {
	key := s.hash()
	expire := func(name string, times ...string) []string {
		// GT and LT of two relative times would depend on the clock.
		return slices.Concat([]string{name, key, s.of(times...)}, s.maybe(40, s.of("NX", "XX")), s.named())
	}
	return pick(s.generator, [][]string{
		expire("HEXPIRE", "100000", "0", "-1"), expire("HPEXPIRE", "200000000", "0"), expire("HEXPIREAT", "5000000000", "1"), expire("HPEXPIREAT", "6000000000000", "1"),
		slices.Concat([]string{"HEXPIREAT", key, s.of("4000000000", "7000000000"), s.of("GT", "LT")}, s.named()),
		append([]string{s.of("HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME"), key}, s.named()...),
		append([]string{s.of("HPERSIST", "HGETDEL"), key}, s.named()...),
		slices.Concat([]string{"HGETEX", key}, s.maybe(70, s.expiry("PERSIST")...), s.named()),
		slices.Concat([]string{"HSETEX", key}, s.maybe(40, s.of("FNX", "FXX")), s.maybe(70, s.expiry("KEEPTTL")...), s.named("3")),
	})
}

func (s *laterEpoch) others() []string {
	return pick(s.generator, [][]string{
		slices.Concat([]string{"MSETEX", "2", s.text(), s.number(), s.tag + "4", "v"}, s.maybe(40, s.of("NX", "XX")), s.maybe(70, s.expiry("KEEPTTL")...)),
		slices.Concat([]string{"BITOP", s.of("DIFF", "diff1", "ANDOR", "ONE"), s.text(), s.text()}, s.maybe(90, s.tag+"4"), s.maybe(50, s.text())),
		{s.of("ZRANK", "ZREVRANK"), s.ranked(), s.field(), "WITHSCORE"},
		{s.of("ZUNION", "ZINTER"), "2", s.ranked(), s.of(s.ranked(), s.tag+"5"), "AGGREGATE", "COUNT", "WITHSCORES"},
	})
}

// entryID is the id of a recent or a coming entry of the stream under the sixth key.
func (s *laterEpoch) entryID() string { return strconv.Itoa(max(int(s.nowMs)+1-s.rnd.IntN(7), 0)) }

// feed changes the entries and groups that deleteEntries meets.
func (s *laterEpoch) feed() []string {
	key, group := s.tag+"6", s.of("g", "h")
	switch n := s.rnd.IntN(10); {
	case n < 4:
		s.nowMs++
		return []string{"XADD", key, strconv.FormatUint(s.nowMs, 10), "f", "v"}
	case n < 7:
		return []string{"XREADGROUP", "GROUP", group, s.of("a", "b"), "STREAMS", key, ">"}
	case n < 9:
		return pick(s.generator, [][]string{{"XGROUP", "CREATE", key, group, s.entryID(), "MKSTREAM"}, {"XACK", key, group, s.entryID()}})
	}
	return pick(s.generator, [][]string{
		{"XGROUP", "SETID", key, group, s.entryID()}, {"XGROUP", "DESTROY", key, group}, {"XGROUP", "DELCONSUMER", key, group, "a"},
		{"XTRIM", key, "MAXLEN", "2"}, {"DEL", key}, {"SET", s.tag + "1", "v"},
	})
}

func (s *laterEpoch) deleteEntries() []string {
	key, n := s.tag+"6", s.some(4)
	if s.chance(5) {
		key = s.text()
	}
	ids := []string{"IDS", strconv.Itoa(n)}
	for range n {
		ids = append(ids, s.entryID())
	}
	if s.chance(10) {
		ids[s.rnd.IntN(len(ids))] = s.of("0", "1", "9", "-1", "+", "x", "IDS", "ACKED")
	}
	policy := s.of("KEEPREF", "DELREF", "ACKED", "acked")
	command := pick(s.generator, [][]string{{"XDELEX", key}, {"XACKDEL", key, s.of("g", "h")}})
	return slices.Concat(command, s.maybe(80, policy), ids, s.maybe(5, policy))
}

func (s *laterEpoch) trimEntries() []string {
	key, policy := s.tag+"6", s.of("KEEPREF", "DELREF", "ACKED", "acked")
	trim := pick(s.generator, [][]string{{"MAXLEN", s.of("0", "1", "3")}, {"MINID", s.entryID()}})
	options := slices.Concat(s.maybe(80, policy), trim, s.maybe(15, policy))
	if s.chance(50) {
		return append([]string{"XTRIM", key}, options...)
	}
	s.nowMs++
	return slices.Concat([]string{"XADD", key}, s.maybe(10, "NOMKSTREAM"), options, []string{strconv.FormatUint(s.nowMs, 10), "f", "v"})
}

func (s *laterEpoch) showEntries() []string {
	key, group := s.tag+"6", s.of("g", "h")
	return pick(s.generator, [][]string{
		{"XRANGE", key, "-", "+"}, {"XLEN", key}, {"XPENDING", key, group}, {"XREADGROUP", "GROUP", group, "a", "STREAMS", key, "0"},
	})
}

// feedClaims changes the entries and the group that claimIdle and release meet. Only those two make entries pending, since Rondo does not
// know the order of deliveries within one millisecond before a group's first CLAIM.
func (s *laterEpoch) feedClaims() []string {
	key := s.tag + "6"
	if s.chance(40) {
		s.nowMs++
		return []string{"XADD", key, strconv.FormatUint(s.nowMs, 10), "f", "v"}
	}
	if s.chance(8) {
		return pick(s.generator, [][]string{{"XGROUP", "DESTROY", key, "g"}, {"XGROUP", "SETID", key, "g", s.entryID()}, {"XTRIM", key, "MAXLEN", "4"}})
	}
	return pick(s.generator, [][]string{
		{"XGROUP", "CREATE", key, "g", "0", "MKSTREAM"}, {"XACK", key, "g", s.entryID()}, {"XDEL", key, s.entryID()},
		{"XGROUP", "DELCONSUMER", key, "g", s.consumer()}, {"XAUTOCLAIM", key, "g", s.consumer(), "1000000", s.entryID(), "COUNT", "2"},
		{"XCLAIM", key, "g", s.consumer(), s.of("0", "1000000"), s.entryID(), s.entryID(), "TIME", s.of("0", "1000", "2000")},
		{"XCLAIM", key, "g", s.consumer(), "1000000", s.entryID(), "JUSTID"},
	})
}

func (s *laterEpoch) claimIdle() []string {
	key := s.tag + "6"
	streams := pick(s.generator, [][]string{{key, ">"}, {key, ">"}, {key, ">"}, {key, "0"}, {key, key, ">", ">"}})
	return slices.Concat([]string{"XREADGROUP", "GROUP", "g", s.consumer(), "CLAIM", s.idle()},
		s.maybe(70, "COUNT", s.of("1", "2", "5")), s.maybe(15, "NOACK"), []string{"STREAMS"}, streams)
}

func (s *laterEpoch) release() []string {
	n := s.some(3)
	args := slices.Concat([]string{"XNACK", s.tag + "6", "g", s.of("SILENT", "silent", "FAIL", "FAIL", "FATAL")}, s.maybe(10, "FORCE"),
		[]string{"IDS", strconv.Itoa(n)}, severalOf(s.entryID, n), s.maybe(20, "RETRYCOUNT", s.of("0", "7")), s.maybe(20, "FORCE"))
	if s.chance(12) {
		args[2+s.rnd.IntN(len(args)-2)] = s.of("0", "9", "-1", "+", "x", "IDS", "FORCE", "RETRYCOUNT")
	}
	return args
}

func (s *laterEpoch) showPending() []string {
	key := s.tag + "6"
	return pick(s.generator, [][]string{
		{"XPENDING", key, "g"}, {"XPENDING", key, "g", "-", "+", "100"}, {"XPENDING", key, "g", "IDLE", "1000000", "-", "+", "100"},
		{"XPENDING", key, "g", "-", "+", "100", s.consumer()}, {"XINFO", "CONSUMERS", key, "g"},
	})
}

func (s *laterEpoch) ofValkey() []string {
	return pick(s.generator, [][]string{
		{"DELIFEQ", s.text(), s.number()},
		{"ZSCAN", s.ranked(), "0", "NOSCORES"},
		slices.Concat([]string{"HSETEX", s.hash(), s.of("NX", "XX")}, s.maybe(40, s.of("FNX", "FXX")), s.maybe(70, s.expiry("KEEPTTL")...), s.named("3")),
	})
}

// laterReasons are the differences from the successors.
func laterReasons() []Reason {
	return []Reason{
		{Name: "version", Text: "HELLO of Redis 8 and Valkey describes another server", Match: func(e Exchange) bool {
			return e.is("HELLO") && e.sameKind() &&
				!slices.ContainsFunc(e.Redis.Elems, func(r Reply) bool { return strings.HasPrefix(r.Text, "7.") })
		}},
		{Name: "delex-type", Text: "DELEX with a condition returns WRONGTYPE for a key of another type, as other string commands do", Match: func(e Exchange) bool {
			return e.is("DELEX") && strings.HasPrefix(e.Redis.Text, "ERR Key should be of string type") && strings.HasPrefix(e.Rondo.Text, "WRONGTYPE ")
		}},
		{Name: "field-clock", Text: "the times of hash fields, a few seconds apart", Match: func(e Exchange) bool {
			slack := int64(clockSlackMs)
			if e.is("HTTL", "HEXPIRETIME") {
				slack /= 1000
			}
			return e.is("HTTL", "HPTTL", "HEXPIRETIME", "HPEXPIRETIME") && e.sameKind() && slices.EqualFunc(e.Redis.Elems, e.Rondo.Elems, func(a, b Reply) bool {
				return a.key() == b.key() || Exchange{Redis: a, Rondo: b}.integersWithin(slack)
			})
		}},
	}
}
