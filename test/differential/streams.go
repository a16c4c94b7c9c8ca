package differential

import (
	"slices"
	"strconv"
	"strings"
)

// futureMs is a time that no clock reaches. After an id of this time, the id * depends only on the last id of the stream.
const futureMs = 9_000_000_000_000

// streamEpoch makes an epoch of commands on a few streams.
type streamEpoch struct {
	largeRound
	baseMs uint64 // ids start here
	nowMs  uint64 // from baseMs; it grows, so that most new ids are accepted
}

// NewStreamEpoch makes the epoch of stream commands of a number: the same for the same seed. It expects a redis-server with
// stream-node-max-entries 1, which trims exactly even with ~.
func NewStreamEpoch(port Port, seed uint64, number int) Epoch {
	s := &streamEpoch{}
	s.generator = newGenerator(port, seed, number)
	s.tag = "{t}x"
	if number%2 == 1 {
		s.baseMs = futureMs
	}
	if s.chance(50) {
		s.send(Step{Args: []string{"HELLO", "3"}})
	}
	for len(s.steps) < epochSteps/4 {
		calls := s.commands(s.some(8))
		for number%5 == 1 && slices.ContainsFunc(calls, maySkipEntries) { // the reason "stream-lag" excuses nothing in this epoch
			calls = s.commands(s.some(8))
		}
		switch s.rnd.IntN(8) {
		case 0:
			s.send(plainSteps(slices.Concat([][]string{{"MULTI"}}, calls, [][]string{{"EXEC"}}))...)
		case 1:
			s.send(s.script("EVAL", withoutBlock(calls)))
		default:
			s.send(plainSteps(calls)...)
		}
	}
	for _, key := range s.keys() {
		s.send(plainSteps([][]string{{"XRANGE", key, "-", "+"}, {"XINFO", "STREAM", key, "FULL", "COUNT", "0"}})...)
	}
	return Epoch{Number: number, Conns: 1, Steps: s.steps}.forPort(port)
}

// commands makes at least n commands, of which a few are wrong.
func (s *streamEpoch) commands(n int) (calls [][]string) {
	kinds := []func() []string{s.add, s.add, s.add, s.add, s.read, s.read, s.remove, s.group, s.deliver, s.deliver, s.settle, s.settle, s.inspect, s.inspect}
	for len(calls) < n {
		args := pick(s.generator, kinds)()
		if s.chance(2) {
			args = s.generic()
		} else if spoilt := s.spoil(args); s.followable(args, spoilt) {
			args = spoilt
		}
		if slices.Contains(args, "*") {
			calls = append(calls, []string{"XADD", args[1], strconv.Itoa(futureMs) + "-*", "f", "first"})
		}
		calls = append(append(calls, s.createConsumer(args)...), args)
	}
	return calls
}

// createConsumer makes the consumer of a read or a claim exist beforehand: see the reason "stream-consumer".
func (s *streamEpoch) createConsumer(args []string) (calls [][]string) {
	if len(args) < 4 || !slices.Contains([]string{"XREADGROUP", "XCLAIM", "XAUTOCLAIM"}, strings.ToUpper(args[0])) {
		return nil
	}
	for _, key := range s.keys() {
		if slices.Contains(args, key) {
			calls = append(calls, []string{"XGROUP", "CREATECONSUMER", key, args[2], args[3]})
		}
	}
	return calls
}

// withoutBlock leaves out the commands with BLOCK: see the reason "stream-block".
func withoutBlock(calls [][]string) [][]string {
	return slices.DeleteFunc(calls, func(args []string) bool { return slices.Contains(args, "BLOCK") })
}

// followable says whether a spoilt command still has its keys, waits only for a moment, and does not depend on the clock.
func (s *streamEpoch) followable(args, spoilt []string) bool {
	for i, a := range args {
		moved := i >= len(spoilt) || spoilt[i] != a
		timed := i > 0 && slices.Contains([]string{"BLOCK", "IDLE", "TIME"}, args[i-1]) || i == 4 && strings.HasSuffix(args[0], "CLAIM")
		if moved && (timed || strings.HasPrefix(a, s.tag) || a == "STREAMS") {
			return false
		}
	}
	return slices.Index(args, "*") == slices.Index(spoilt, "*") && (len(spoilt) == len(args) || !slices.Contains(args, "STREAMS"))
}

func (s *streamEpoch) of(choices ...string) string { return pick(s.generator, choices) }

// maybe returns its arguments in so many of 100 cases.
func (s *streamEpoch) maybe(percent int, args ...string) []string {
	if s.chance(percent) {
		return args
	}
	return nil
}

func (s *streamEpoch) stream() string { return s.tag + s.of("1", "1", "1", "2") }

func (s *streamEpoch) groupName() string {
	return s.of("g", "g", "g", "g", "g", "g", "g", "g2", "g2", "")
}

func (s *streamEpoch) consumer() string {
	return s.of("ann", "ann", "ann", "bob", "bob", "an", "", "\x00\xff")
}

func (s *streamEpoch) amount() string {
	if s.chance(6) {
		return s.of("-1", "abc", "", "9223372036854775807", "9223372036854775808")
	}
	return s.of("0", "1", "1", "2", "2", "3", "5", "10", "100")
}

// id is mostly that of a recent entry.
func (s *streamEpoch) id() string {
	if s.chance(5) {
		return s.of("0", "0-0", "0-1", "-", "+", "$", ">", "abc", "", "1-", "-1", "1-2-3", "1-x", "18446744073709551616", "1-18446744073709551615")
	}
	back := s.rnd.Uint64N(pick(s.generator, []uint64{3, 6, 20}))
	return strconv.FormatUint(s.baseMs+s.nowMs+1-min(back, s.nowMs), 10) + s.of("", "-0", "-0", "-1", "-2")
}

// edge is an end of a range, often the open end.
func (s *streamEpoch) edge(open string) string {
	if s.chance(50) {
		return open
	}
	return s.of("", "", "(") + s.id()
}

func (s *streamEpoch) ids() []string { return severalOf(s.id, s.some(5)) }

func (s *streamEpoch) trimming() []string {
	how := s.of("", "", "=", "~")
	args := []string{"MAXLEN", how, s.of("0", "3", "8", "8", "15", "15", "30", s.amount())}
	if s.chance(40) {
		args = []string{"MINID", how, s.id()}
	}
	if how == "" {
		args = slices.Delete(args, 1, 2)
	}
	if how == "~" && s.chance(50) || s.chance(3) {
		args = append(args, "LIMIT", s.amount())
	}
	return args
}

func (s *streamEpoch) add() []string {
	s.nowMs += s.rnd.Uint64N(2)
	id := strconv.FormatUint(s.baseMs+s.nowMs, 10) + s.of("-*", "-*", "-*", "-*", "", "-1", "-2")
	switch {
	case s.baseMs == futureMs && s.chance(40):
		id = "*"
	case s.chance(5):
		id = s.id()
	}
	args := slices.Concat([]string{"XADD", s.stream()}, s.maybe(5, "NOMKSTREAM"), s.maybe(12, s.trimming()...), []string{id})
	for range s.some(3) {
		args = append(args, s.of("f", "f", "name", ""), s.of("v", "1", "007", "", "\x00\r\n", strings.Repeat("long", 100)))
	}
	return args
}

// streams is the end of XREAD and XREADGROUP.
func (s *streamEpoch) streams(id func() string) []string {
	keys := severalOf(s.stream, pick(s.generator, []int{1, 1, 1, 2}))
	return slices.Concat(s.maybe(60, "COUNT", s.amount()), s.maybe(6, "BLOCK", s.of("1", "1", "1", "-1", "abc")), []string{"STREAMS"}, keys, severalOf(id, len(keys)))
}

func (s *streamEpoch) read() []string {
	switch s.rnd.IntN(4) {
	case 0:
		return append([]string{"XRANGE", s.stream(), s.edge("-"), s.edge("+")}, s.maybe(50, "COUNT", s.amount())...)
	case 1:
		return append([]string{"XREVRANGE", s.stream(), s.edge("+"), s.edge("-")}, s.maybe(50, "COUNT", s.amount())...)
	case 2:
		return []string{"XLEN", s.stream()}
	}
	return append([]string{"XREAD"}, s.streams(func() string { return s.of("0", "$", s.id(), s.id(), s.id(), s.of("0", "+")) })...)
}

func (s *streamEpoch) remove() []string {
	switch s.rnd.IntN(6) {
	case 0:
		return slices.Concat([]string{"XSETID", s.stream(), s.id()}, s.maybe(30, "ENTRIESADDED", s.of("200", "0", "5", "-1")), s.maybe(30, "MAXDELETEDID", s.id()))
	case 1, 2:
		return append([]string{"XTRIM", s.stream()}, s.trimming()...)
	}
	return append([]string{"XDEL", s.stream()}, s.ids()...)
}

func (s *streamEpoch) group() []string {
	args := []string{"XGROUP", s.of("CREATE", "CREATE", "CREATE", "CREATE", "SETID", "SETID", "DESTROY", "CREATECONSUMER", "DELCONSUMER"), s.stream(), s.groupName()}
	switch args[1] {
	case "CREATE":
		return slices.Concat(args, []string{s.of("0", "$", s.id())}, s.maybe(50, "MKSTREAM"), s.maybe(15, "ENTRIESREAD", s.of("0", "1", "3", "-1", "-2")))
	case "SETID":
		return slices.Concat(args, []string{s.of("0", "$", s.id())}, s.maybe(20, "ENTRIESREAD", s.of("0", "1", "3", "-1", "-2")))
	case "DESTROY":
		return args
	}
	return append(args, s.consumer())
}

func (s *streamEpoch) deliver() []string {
	from := func() string { return s.of(">", ">", ">", ">", "0", s.id()) }
	return slices.Concat([]string{"XREADGROUP", "GROUP", s.groupName(), s.consumer()}, s.maybe(10, "NOACK"), s.streams(from))
}

// idle is a least idle time. Entries are idle for a moment or for more than an hour, so the speed of a server decides nothing.
func (s *streamEpoch) idle() string {
	return s.of("0", "0", "0", "0", "1000000", "1000000", "-1", "abc")
}

func (s *streamEpoch) settle() []string {
	key, group := s.stream(), s.groupName()
	switch s.rnd.IntN(3) {
	case 0:
		return append([]string{"XACK", key, group}, s.ids()...)
	case 1:
		return slices.Concat([]string{"XAUTOCLAIM", key, group, s.consumer(), s.idle(), s.edge("0")}, s.maybe(60, "COUNT", s.amount()), s.maybe(30, "JUSTID"))
	}
	return slices.Concat([]string{"XCLAIM", key, group, s.consumer(), s.idle()}, s.ids(),
		s.maybe(25, "IDLE", s.of("5000000", "5000000", "0", "-1", "abc")), s.maybe(10, "TIME", s.of("1000", "9000000000000", "-1")),
		s.maybe(20, "RETRYCOUNT", s.of("0", "7", "-1", "abc")), s.maybe(30, "FORCE"), s.maybe(30, "JUSTID"), s.maybe(10, "LASTID", s.id()))
}

func (s *streamEpoch) inspect() []string {
	key, group := s.stream(), s.groupName()
	switch s.rnd.IntN(7) {
	case 0:
		return []string{"XINFO", "STREAM", key}
	case 1:
		return append([]string{"XINFO", "STREAM", key, "FULL"}, s.maybe(50, "COUNT", s.amount())...)
	case 2:
		return []string{"XINFO", "GROUPS", key}
	case 3:
		return []string{"XINFO", "CONSUMERS", key, group}
	case 4:
		return []string{"XPENDING", key, group}
	}
	return slices.Concat([]string{"XPENDING", key, group}, s.maybe(25, "IDLE", s.idle()), []string{s.edge("-"), s.edge("+"), s.amount()}, s.maybe(40, s.consumer()))
}

// generic is a command for every type, or for another type.
func (s *streamEpoch) generic() []string {
	key, other := s.stream(), s.stream()
	return pick(s.generator, [][]string{
		{"DEL", key}, {"DEL", key}, {"TYPE", key}, {"EXISTS", key}, {"OBJECT", "ENCODING", key}, {"EXPIRE", key, "100000"}, {"TTL", key}, {"PERSIST", key},
		{"RENAME", key, other}, {"COPY", key, other, "REPLACE"}, {"COPY", key, other}, {"DUMP", key}, {"GET", key}, {"HLEN", key}, {"SET", s.keys()[1], "v"}, {"LPUSH", s.keys()[1], "v"},
	})
}
