package command_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
	"github.com/rondokv/rondo/server/rights"
	"github.com/rondokv/rondo/test/testseed"
)

// batchOp lets a store run a batch.
type batchOp struct {
	command.Defaults
	*command.Batch
}

func (b batchOp) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	if b.Batch.Eval(in, v, m); b.Len() == 0 {
		m.Reset() // the store does not run it again
	}
	return resp.OK()
}

func membersOf(ops ...command.Op) (members []command.Member) {
	for _, op := range ops {
		members = append(members, command.Member{Op: op, Reply: new(resp.Value), State: new(command.MemberState)})
	}
	return members
}

// runQueue runs members as a primary does, and returns the size of each batch that was committed. A member that runs alone counts as 1.
func (s *store) runQueue(members []command.Member, nanos func() int64) (sizes []int) {
	for len(members) > 0 {
		n := 1
		if b := command.NewBatch(members, nil, nanos); b != nil {
			s.run(batchOp{Batch: b})
			n = b.Len()
		} else {
			m := members[0]
			*m.Reply = s.run(m.Op)
			m.State.Unchanged = len(s.last.Changes) == 0
		}
		if members = members[n:]; n > 0 {
			sizes = append(sizes, n)
		}
	}
	return sizes
}

func stoppedClock() int64 { return 0 }

// smallLimit lets a script hold 1,000 bytes.
type smallLimit struct{}

func (smallLimit) MaxMemory() int       { return 1000 }
func (smallLimit) TooLarge() resp.Error { return "ERR too large" }
func (smallLimit) Wait(wait func())     { wait() }
func (smallLimit) Stopped() resp.Error  { return "" }

// script returns a script that calls lines.
func (s *store) script(lines []string, o command.Options) command.Op {
	services := &command.Services{
		Subscribers: func(bool, []byte) int { return 0 },
	}
	opt := command.ScriptOptions{Keys: []object.KeyRef{ref("{t}0")}, Table: s.table, Services: services}
	p := command.NewScript(opt, func(c *command.Caller) resp.Value {
		c.Limit(smallLimit{})
		var replies []resp.Value
		for _, line := range lines {
			replies = append(replies, c.Call(byteArgs(words(line))))
		}
		return resp.Array(replies...)
	})
	o.Apply(p)
	return p
}

func batchLine(rnd *rand.Rand) string {
	lines := []string{
		"SET K v NX PX 900000", "SET K 5", "INCR K", "APPEND K 1", "GET K", "DEL K", "DELEX K IFEQ v", "PERSIST K", "TYPE K", "EXISTS K", "MSET K 1 L 2", "RENAME K L",
		"HSET K f v", "HINCRBY K n 2", "HDEL K f", "HGETALL K", "HLEN K", "SADD K m n", "SREM K m", "SMOVE K L m", "SUNIONSTORE K K L", "SCARD K",
		"RPUSH K a b", "LPOP K", "RPOPLPUSH K L", "LRANGE K 0 -1", "ZADD K 1 a 2 b", "ZINCRBY K 3 a", "ZPOPMIN K", "ZRANGE K 0 -1",
		"XADD K 1-* f v", "XLEN K", "XTRIM K MAXLEN 1", "SETBIT K 9 1", "SORT K ALPHA BY nosort STORE L", "DEL K L",
	}
	line := words(lines[rnd.IntN(len(lines))])
	for i, word := range line {
		if word == "K" || word == "L" {
			line[i] = fmt.Sprint("{t}", rnd.IntN(3))
		}
	}
	return strings.Join(line, " ")
}

// randomMember returns a command, a transaction or a script.
func (s *store) randomMember(rnd *rand.Rand, full *bool) command.Op {
	*full = rnd.IntN(10) == 0
	var watched []command.Watched
	if rnd.IntN(2) == 0 {
		w := command.NewWatch([]object.KeyRef{ref(fmt.Sprint("{t}", rnd.IntN(3)))})
		watched, _ = w.Versions(s.run(w))
	}
	script := func() command.Op {
		lines := []string{batchLine(rnd), fmt.Sprint("PUBLISH c ", rnd.Int()), batchLine(rnd), batchLine(rnd)}
		if rnd.IntN(8) == 0 {
			lines = append(lines, "SET {t}1 "+strings.Repeat("x", 1000))
		}
		var o command.Options
		if rnd.IntN(3) == 0 {
			o.Rights = new(rights.AllButChannels())
		}
		return s.script(lines, o)
	}
	ops := s.queue(words(batchLine(rnd)), words(batchLine(rnd)))
	switch rnd.IntN(7) {
	case 0, 1:
		return ops[0]
	case 2, 3:
		return script()
	case 4:
		ops = append(ops, script())
	}
	ops = slices.Insert(ops, 1, command.NewPublication(command.Invocation{Name: "publish", Args: byteArgs(words("PUBLISH c m"))}))
	op := command.NewTransaction(ops, watched)
	command.Options{Admission: command.Admission(rnd.IntN(3))}.Apply(op)
	return op
}

// outcome shows all that a finished member has left.
func outcome(m command.Member) string {
	text := show(*m.Reply)
	if !m.State.Unchanged {
		text += fmt.Sprint(" events ", m.Op.Events())
	}
	if r := command.ReportOf(m.Op); r != nil {
		text += fmt.Sprintf(" report %+v", *r)
	}
	return text + fmt.Sprint(" messages ", command.MessagesOf(m.Op))
}

// The dumb twin runs the same operations one by one.
func TestBatchIsItsMembers(t *testing.T) {
	full, batched, seeds := false, 0, 0
	limits := command.DefaultLimits()
	// A blind write that runs alone cannot know that its key is new.
	limits.Events, limits.Full = func() command.EventClass { return ^command.EventNew }, func() bool { return full }
	table := corecmd.NewTable(limits)
	for seed := range testseed.Sample(100) {
		seeds++
		play := func(together bool) (log []string) {
			s, rnd := newStore(t), rand.New(rand.NewPCG(seed, 3))
			s.table = table
			for range 3 {
				var ops []command.Op
				for range 12 {
					ops = append(ops, s.randomMember(rnd, &full))
				}
				members := membersOf(ops...)
				for i := range members {
					members[i].State.Alone = !together
				}
				batched += len(members) - len(s.runQueue(members, stoppedClock))
				for _, m := range members {
					text := outcome(m)
					log = append(log, text)
				}
				for i := range 3 {
					for _, read := range []string{"GET K", "HGETALL K", "SMEMBERS K", "LRANGE K 0 -1", "ZRANGE K 0 -1 WITHSCORES", "XRANGE K - +"} {
						log = append(log, show(s.do(words(strings.Replace(read, " K", fmt.Sprint(" {t}", i), 1))...)))
					}
				}
			}
			return log
		}
		got, want := play(true), play(false)
		for i := range want {
			if got[i] != want[i] {
				t.Fatalf("seed %d, line %d:\ngot  %s\nwant %s", seed, i, got[i], want[i])
			}
		}
	}
	if batched < 12*seeds {
		t.Errorf("only %d operations have joined another", batched)
	}
}

// panicsOnce stands for a bug in a command.
type panicsOnce struct {
	command.Op
	done bool
}

func (p *panicsOnce) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	reply := p.Op.Eval(in, v, m)
	if !p.done {
		p.done = true
		panic("a bug")
	}
	return reply
}

func TestBatchLeavesOut(t *testing.T) {
	many := func(s *store, n int) command.Op {
		return s.program(slices.Repeat([][]string{words("INCR {t}1")}, n))
	}
	for _, c := range []struct {
		name  string
		third func(s *store) command.Op
		step  int64 // of the clock, at each reading
		sizes []int
	}{
		{"nothing", func(s *store) command.Op { return many(s, 200) }, 0, []int{5}},
		{"a panic", func(s *store) command.Op {
			return command.NewMulti([]command.Op{s.queueText("INCR {t}1")[0], &panicsOnce{Op: s.queueText("INCR {t}1")[0]}}, nil)
		}, 0, []int{2, 1, 2}},
		{"the members after much was written", func(s *store) command.Op { return many(s, 2000) }, 0, []int{3, 2}},
		{"many writes", func(s *store) command.Op { return many(s, 5000) }, 0, []int{2, 1, 2}},
		{"a large value", func(s *store) command.Op { return s.queueText("SET {t}1 " + strings.Repeat("x", 600<<10))[0] }, 0, []int{2, 1, 2}},
		{"what there is no time for", func(s *store) command.Op { return s.queueText("INCR {t}1")[0] }, 10e6, []int{3, 2}},
	} {
		s, now := newStore(t), int64(0)
		incr := func() command.Op { return s.queueText("INCR {t}0")[0] }
		members := membersOf(incr(), incr(), c.third(s), incr(), incr())
		sizes := s.runQueue(members, func() int64 { now += c.step; return now })
		if !slices.Equal(sizes, c.sizes) {
			t.Errorf("%s: batches of %v, want %v", c.name, sizes, c.sizes)
		}
		for i, m := range slices.Delete(members, 2, 3) {
			if m.Reply.Int != int64(i+1) {
				t.Errorf("%s: INCR %d returns %s", c.name, i+1, show(*m.Reply))
			}
		}
	}
}

// cacheBatch runs a batch on a node where the keys that end in c live for 5 seconds.
type cacheBatch struct{ batchOp }

func (b cacheBatch) Eval(in *object.Input, v *object.View, m *object.Mutation) resp.Value {
	in.Lifetime = func(name []byte) int64 { return map[byte]int64{'c': 5000}[name[len(name)-1]] }
	return b.batchOp.Eval(in, v, m)
}

func TestBatchGivesCacheKeysTheirExpiry(t *testing.T) {
	s := newStore(t)
	var ops []command.Op
	steps := [][2]string{
		{"MSET {t}c 1 {t}p 1", "OK"}, {"PTTL {t}c", ":5000"}, {"PTTL {t}p", ":-1"},
		{"PEXPIRE {t}c 70 NX", ":0"}, {"PEXPIRE {t}c 70", ":1"}, {"INCR {t}c", ":2"}, {"PTTL {t}c", ":70"},
		{"PERSIST {t}c", ":1"}, {"PTTL {t}c", ":5000"}, {"DEL {t}c", ":1"}, {"PTTL {t}c", ":-2"},
		{"RPUSH {t}c x y", ":2"}, {"PTTL {t}c", ":5000"}, {"LLEN {t}c", ":2"},
	}
	for _, step := range steps {
		ops = append(ops, s.queueText(step[0])[0])
	}
	members := membersOf(ops...)
	s.run(cacheBatch{batchOp{Batch: command.NewBatch(members, nil, stoppedClock)}})
	for i, step := range steps {
		if got := show(*members[i].Reply); strings.TrimLeft(got, ":+") != strings.TrimLeft(step[1], ":") {
			t.Errorf("member %d, %s: got %s, want %s", i, step[0], got, step[1])
		}
	}
}

// Together the members read so many fields that a script would load the whole hash. That would dissolve the batch.
func TestBatchReadsOnlyPartsOfALargeKey(t *testing.T) {
	if testing.Short() {
		t.Skip("the store of these tests is slow on a large key")
	}
	s := newStore(t)
	fill := []string{"HSET", "h"}
	for i := range 4500 {
		fill = append(fill, fmt.Sprint(i), "v")
	}
	s.do(fill...)
	ops := make([]command.Op, 80)
	for i := range ops {
		ops[i] = command.NewScript(command.ScriptOptions{Keys: []object.KeyRef{ref("h")}, Table: s.table}, func(c *command.Caller) resp.Value {
			return c.Call(byteArgs(words(fmt.Sprint("HMGET h ", 4*i, 4*i+1, 4*i+2, 4*i+3))))
		})
	}
	if sizes := s.runQueue(membersOf(ops...), stoppedClock); len(sizes) != 1 {
		t.Errorf("the batches have %v members", sizes)
	}
}
