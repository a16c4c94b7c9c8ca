package command_test

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// long runs commands as on collections whose elements are not in the view, however few there are.
type long struct {
	*store
	walks  int
	all    object.KeyState
	kind   byte
	memory map[uint64]command.Names
	forget bool
}

func (l *long) Each(fn func(name []byte, e *object.ElementRow) bool) error {
	l.walks++
	for i := range l.all.Elements {
		if e := &l.all.Elements[i]; e.Sub[0] == l.kind && l.all.Shows(&e.Row) && !fn(bytes.Clone(e.Sub[1:]), &e.Row) {
			return nil
		}
	}
	return nil
}

func (l *long) Get(names [][]byte, fn func(i int, e *object.ElementRow)) error {
	if !slices.IsSortedFunc(names, bytes.Compare) {
		l.t.Fatalf("the names are not sorted: %q", names)
	}
	for i, name := range names {
		if at, ok := l.all.FindElement(append([]byte{l.kind}, name...)); ok && l.all.Shows(&l.all.Elements[at].Row) {
			fn(i, &l.all.Elements[at].Row)
		}
	}
	return nil
}

func (l *long) Take(at uint64) (command.Names, bool) {
	n, ok := l.memory[at]
	delete(l.memory, at)
	return n, ok && !l.forget
}

func (l *long) Keep(at uint64, n command.Names) {
	if l.memory == nil {
		l.memory = map[uint64]command.Names{}
	}
	l.memory[at] = n
}

func (l *long) do(args ...string) resp.Value {
	l.t.Helper()
	op, _ := l.parse(byteArgs(args))
	reads := op.Reads()
	count := object.ReadSet{Keys: reads.Keys, Elements: []object.ElementRef{{Count: true}}}
	l.now++
	view := object.View{Keys: []object.KeyState{l.load(&count, 0, l.now)}}
	view.Keys[0].Long = true
	reply := op.Eval(&object.Input{Rand: rand.New(rand.NewPCG(testseed.First(), uint64(l.now))).Uint64()}, &view, new(object.Mutation))
	d := op.(command.LongReader).LongReply()
	if d == nil {
		return reply
	}
	l.all, l.kind = l.load(&object.ReadSet{Keys: reads.Keys, Elements: []object.ElementRef{{}}}, 0, l.now), d.Kind
	reply, err := d.Answer(l, l)
	if err != nil {
		l.t.Fatal(err)
	}
	return reply
}

// scanAll scans a set h or s to its end, and counts how often each element came. next picks who runs each call.
func scanAll(t *testing.T, name string, count int, next func(call int) *long, between func(call int)) (seen map[string]int, calls int) {
	key, step := "s", 1
	if name == "HSCAN" {
		key, step = "h", 2
	}
	seen = map[string]int{}
	for cursor, done := "0", false; !done; done = cursor == "0" {
		v := next(calls).do(name, key, cursor, "COUNT", fmt.Sprint(count))
		if len(v.Elems) != 2 {
			t.Fatalf("%s: %s", name, show(v))
		}
		cursor = v.Elems[0].Str
		for i := 0; i < len(v.Elems[1].Elems); i += step {
			seen[v.Elems[1].Elems[i].Str]++
		}
		calls++
		between(calls)
	}
	return seen, calls
}

// What stays is returned once, while other elements come and go, whether or not the nodes that run the calls remember anything.
func TestLongScanMeetsWhatStays(t *testing.T) {
	for _, name := range []string{"SSCAN", "HSCAN"} {
		for _, nodes := range []string{"one", "one that forgets", "two in turn"} {
			s := newStore(t)
			s.fill("stays", 200)
			s.fill("goes", 200)
			a, b := &long{store: s}, &long{store: s}
			a.forget = nodes == "one that forgets"
			seen, calls := scanAll(t, name, 6, func(call int) *long {
				if nodes == "two in turn" && call%2 == 1 {
					return b
				}
				return a
			}, func(call int) {
				if call%3 != 0 {
					return
				}
				s.do("SREM", "s", fmt.Sprint("goes", call))
				s.do("HDEL", "h", fmt.Sprint("goes", call))
				s.do("SADD", "s", fmt.Sprint("comes", call))
				s.do("HSET", "h", fmt.Sprint("comes", call), "v")
			})
			for i := range 200 {
				if n := seen[fmt.Sprint("stays", i)]; n != 1 {
					t.Fatalf("%s, %s: element %d came %d times", name, nodes, i, n)
				}
			}
			if walks := a.walks + b.walks; nodes == "one" && (walks != 1 || calls < 60) || walks > 110 {
				t.Errorf("%s, %s: %d walks in %d calls", name, nodes, walks, calls)
			}
		}
	}
}

// Scans that run at the same time do not get each other's names: an element that came before one of them began is in it.
func TestLongScansOfTwoClients(t *testing.T) {
	s := newStore(t)
	s.fill("m", 500)
	l := &long{store: s}
	for round := range 5 {
		cursor := "0"
		for range 5 { // an earlier scan, which does not know what comes next
			cursor = l.do("SSCAN", "s", cursor, "COUNT", "20").Elems[0].Str
		}
		late := fmt.Sprint("late", round)
		s.do("SADD", "s", late)
		seen, _ := scanAll(t, "SSCAN", 20, func(int) *long { return l }, func(int) {})
		if seen[late] != 1 || len(seen) != 501+round {
			t.Fatalf("round %d: %d elements, the last one %d times", round, len(seen), seen[late])
		}
	}
}

func TestLongScanOptions(t *testing.T) {
	s := newStore(t)
	s.fill("m", 1000)
	l := &long{store: s}
	for line, want := range map[string]string{
		"HSCAN h 0 COUNT 9999 MATCH m77": "*2 $1 0 *2 $3 m77 $1 v",
		"SSCAN s 0 MATCH m77 COUNT 9999": "*2 $1 0 *1 $3 m77",
		"SSCAN s 0 COUNT 0":              "-ERR syntax error",
		"SSCAN h 0":                      "-WRONGTYPE Operation against a key holding the wrong kind of value",
		"SSCAN s 274877906943":           "*2 $1 0 *0",
	} {
		if got := show(l.do(words(line)...)); got != want {
			t.Errorf("%s -> %.200s, want %s", line, got, want)
		}
	}
}
