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
	"github.com/rondokv/rondo/test/testseed"
)

// program runs lines one after the other, each parsed when its turn comes.
func (s *store) program(lines [][]string) *command.Program {
	return command.NewProgram(nil, func(steps *command.Steps) resp.Value {
		replies := make([]resp.Value, len(lines))
		for i, line := range lines {
			op, reply := s.parse(byteArgs(line))
			if op != nil {
				reply = steps.Call(op)
			}
			replies[i] = reply
		}
		return resp.Array(replies...)
	})
}

// runOpen runs a program until its view has all that it touches, and returns how often it was evaluated.
func (s *store) runOpen(p command.Op) (reply resp.Value, times int) {
	for times = 1; times < 100; times++ {
		before := s.now
		if reply = s.runOnce(p); !s.last.WantsMore() {
			return reply, times
		}
		if len(s.last.Changes) > 0 {
			s.t.Fatal("an evaluation that has to see more has changed something")
		}
		if s.reuseStamps {
			s.now = before
		}
	}
	s.t.Fatal("the program never has enough")
	return reply, times
}

// A program does what its commands do one after the other, though it learns as it runs what they read.
func TestProgramIsItsCommands(t *testing.T) {
	rnd := rand.New(rand.NewPCG(testseed.First()+1, 2))
	verbs := []string{
		"SET k v", "INCR k", "APPEND k x", "GET k", "DEL k", "EXPIRE k 100", "TTL k", "TYPE k", "EXISTS k", "HSET k f v", "HSET k g v", "HGET k f", "HDEL k f", "HLEN k",
		"HGETALL k", "SADD k m", "SCARD k", "SREM k m", "SMEMBERS k", "RENAME k l", "COPY k l", "PERSIST k", "HINCRBY k n 2", "SMOVE k l m", "MGET k l",
	}
	for round := range testseed.Sample(400) {
		one, all := newStore(t), newStore(t)
		for range 3 {
			var lines [][]string
			var want []string
			for range 1 + rnd.IntN(12) {
				line := strings.NewReplacer("k", fmt.Sprint("{t}", rnd.IntN(3)), "l", fmt.Sprint("{t}", rnd.IntN(3))).Replace(verbs[rnd.IntN(len(verbs))])
				lines = append(lines, words(line))
				want = append(want, show(one.do(words(line)...)))
			}
			reply, _ := all.runOpen(all.program(lines))
			var got []string
			for _, v := range reply.Elems {
				got = append(got, show(v))
			}
			if !slices.Equal(got, want) {
				t.Fatalf("round %d: %q\ngot  %q\nwant %q", round, lines, got, want)
			}
		}
	}
}

func TestProgramReads(t *testing.T) {
	s := newStore(t)
	s.do("HSET", "h", "a", "1", "b", "2")
	p := s.program([][]string{{"HGET", "h", "a"}, {"EXISTS", "h"}, {"GET", "{h}s"}})
	if _, times := s.runOpen(p); times < 2 {
		t.Errorf("it was evaluated %d times: it cannot have known its keys", times)
	}
	reads := p.Reads()
	if len(reads.Keys) != 2 || !reads.Open || reads.Blind {
		t.Errorf("it reads %+v", reads)
	}
	// A key of which one element is named and that is looked at as a whole is counted too.
	if !slices.ContainsFunc(reads.Elements, func(e object.ElementRef) bool { return e.Key == 0 && e.Count }) {
		t.Errorf("it reads of elements %+v", reads.Elements)
	}
}

func TestProgramReach(t *testing.T) {
	s := newStore(t)
	lines := [][]string{{"SET", "a", "1"}, {"SET", "b", "1"}}
	reply, _ := s.runOpen(s.program(lines))
	if got := show(reply); got != "*2 +OK -"+string(command.ErrSlots) {
		t.Errorf("a key of another slot: %s", got)
	}
	p := s.program(lines)
	p.SetReach(command.ReachMore)
	if s.runOpen(p); !p.Elsewhere() {
		t.Error("it does not say that it needs another slot")
	}
	p.SetReach(command.ReachAny)
	if reply, _ := s.runOpen(p); p.Elsewhere() || show(reply) != "*2 +OK +OK" {
		t.Errorf("with any slot: %s, elsewhere %v", show(reply), p.Elsewhere())
	}
}

// A program may write more often than it has stamps at first.
func TestProgramTakesMoreStamps(t *testing.T) {
	s := newStore(t)
	var lines [][]string
	for i := range 200 {
		lines = append(lines, []string{"SET", "k", fmt.Sprint(i)}, []string{"DEL", "k"}, []string{"INCR", "k"})
	}
	s.runOpen(s.program(lines))
	if got := show(s.do("GET", "k")); got != "$1 1" {
		t.Errorf("after 600 writes: %s", got)
	}
}

// What ends a program by a panic changes nothing, and ends it the same way once more.
func TestProgramRefused(t *testing.T) {
	s := newStore(t)
	times := 0
	p := command.NewProgram([]object.KeyRef{ref("k")}, func(steps *command.Steps) resp.Value {
		times++
		op, _ := s.parse(byteArgs([]string{"SET", "k", "v"}))
		steps.Call(op)
		panic(resp.ErrSyntax)
	})
	for range 2 {
		if got := show(s.run(p)); got != "-"+string(resp.ErrSyntax) {
			t.Errorf("it replies %s", got)
		}
	}
	if got := show(s.do("GET", "k")); got != "$-1" || times != 1 {
		t.Errorf("k is %s after %d runs", got, times)
	}
}

func TestTransactionWithProgram(t *testing.T) {
	s := newStore(t)
	ops := s.queueText("SET k 5; GET k")
	ops = append(ops, s.program([][]string{{"INCR", "k"}, {"INCR", "k"}}))
	ops = append(ops, s.queueText("GET k")...)
	reply, _ := s.runOpen(command.NewTransaction(ops, nil))
	if got := show(reply); got != "*4 +OK $1 5 *2 :6 :7 $1 7" {
		t.Error(got)
	}
	w := command.NewWatch([]object.KeyRef{ref("k")})
	watched, _ := w.Versions(s.run(w))
	s.do("INCR", "k")
	if reply, _ := s.runOpen(command.NewTransaction(ops, watched)); !reply.IsNil() {
		t.Errorf("a watched key has changed: %s", show(reply))
	}
}

// What a program is sent to another node as makes the same program there.
func TestProgramBody(t *testing.T) {
	s := newStore(t)
	table := corecmd.NewTable(command.DefaultLimits())
	row := *table["get"]
	row.Name = "eval"
	row.Facts = resp.Lookup("eval")
	row.Parse = func(args [][]byte, db uint8) (command.Op, resp.Value) {
		return s.program([][]string{{"GET", string(args[1])}}), resp.Value{}
	}
	table["eval"] = &row
	p := command.NewProgram([]object.KeyRef{ref("k")}, nil)
	p.PassAs("eval", "k", byteArgs([]string{"0"}), 0)
	op, err := corecmd.NewDecoder(table).ParseBody(0, command.Slot([]byte("k")), p.AppendBody(nil))
	if err != nil {
		t.Fatal(err)
	}
	if keys := op.Reads().Keys; len(keys) != 1 || string(keys[0].Name) != "k" {
		t.Errorf("it is known to touch %v", keys)
	}
	s.do("SET", "k", "v")
	if reply, _ := s.runOpen(op); show(reply) != "*1 $1 v" {
		t.Error(show(reply))
	}
}

// A script that looks up many items and then writes each must not repeat its lookups for each larger supply of stamps.
func TestLongScriptIsRarelyRepeated(t *testing.T) {
	const items = 5000
	for args, want := range map[int]int{items: 1, 0: 2} {
		s := newStore(t)
		o := command.ScriptOptions{Keys: []object.KeyRef{{Name: []byte("k")}}, Args: args}
		script := command.NewScript(o, func(c *command.Caller) (reply resp.Value) {
			for _, line := range []string{"GET k", "INCR k"} {
				for range items {
					op, _ := s.parse(byteArgs(words(line)))
					reply = c.Steps.Call(op)
				}
			}
			return reply
		})
		if reply, times := s.runOpen(script); reply.Int != items || times != want {
			t.Errorf("%d arguments: %s after %d evaluations, want %d evaluations", args, show(reply), times, want)
		}
	}
}
