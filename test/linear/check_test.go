package linear

import (
	"errors"
	"strconv"
	"testing"
	"time"
)

func done(verb Verb, value, reply string) Op {
	return Op{Verb: verb, Value: value, Fate: Done, Reply: reply}
}
func unknown(verb Verb, value string) Op { return Op{Verb: verb, Value: value, Fate: Unknown} }
func refused(verb Verb, value string) Op { return Op{Verb: verb, Value: value, Fate: Refused} }
func read(reply string) Op               { return done(Read, "", reply) }

// inTurn runs each operation after the one before it, unless it has a return time already.
func inTurn(ops []Op) []Op {
	for i := range ops {
		ops[i].Call = time.Duration(10 * i)
		ops[i].Return = max(ops[i].Return, ops[i].Call+5)
	}
	return ops
}

func TestCheck(t *testing.T) {
	add := func(amount int, reply string) Op { return Op{Verb: Add, Amount: amount, Fate: Done, Reply: reply} }
	swap := func(old, reply string) Op { return Op{Verb: Swap, Old: old, Value: "new", Fate: Done, Reply: reply} }
	commit := func(old string) Op { return Op{Verb: Commit, Old: old, Value: "-7,5,2", Fate: Done, Reply: "OK"} }
	transfer := Op{Verb: Transfer, Amount: 5, To: 1, Fate: Done, Reply: "-5,5"}
	slow := Op{Verb: Write, Value: "a", Return: 100, Fate: Done, Reply: "OK"}
	a, b := done(Acquire, "a", "OK"), done(Acquire, "b", "OK")
	for _, c := range []struct {
		name         string
		history      []Op
		order, twice bool // the errors
	}{
		{name: "a read during a write", history: []Op{slow, read(""), read("a")}},
		{name: "a read goes back", history: []Op{slow, read("a"), read("")}, order: true},
		{name: "a stale read", history: []Op{done(Write, "a", "OK"), read("")}, order: true},
		{name: "an unknown write comes late", history: []Op{unknown(Write, "a"), done(Write, "b", "OK"), read("b"), read("a")}},
		{name: "an unknown write never comes", history: []Op{unknown(Write, "a"), read("")}},
		{name: "an unknown write comes twice", history: []Op{unknown(Write, "a"), read("a"), done(Write, "b", "OK"), read("a")}, order: true},
		{name: "an unknown write comes before its call", history: []Op{read("a"), unknown(Write, "a")}, order: true},
		{name: "a refused write shows", history: []Op{refused(Write, "a"), read("a")}, order: true},
		{name: "swaps", history: []Op{swap("x", "0"), swap("", "1"), read("new")}},
		{name: "two swaps of one value", history: []Op{swap("", "1"), swap("", "1")}, order: true},
		{name: "a counter", history: []Op{add(2, "2"), add(3, "5"), read("5")}},
		{name: "a lost increment", history: []Op{add(2, "2"), add(3, "3")}, order: true},
		{name: "a list", history: []Op{done(Push, "a", "1"), done(Push, "b", "2"), read("a,b"), done(Pop, "", "a"), done(Pop, "", "b"), done(Pop, "", "")}},
		{name: "popped twice", history: []Op{done(Push, "a", "1"), done(Pop, "", "a"), done(Pop, "", "a")}, order: true},
		{name: "a push lands in the middle", history: []Op{unknown(Push, "a"), done(Push, "b", "1"), read("a,b")}, order: true},
		{name: "transfers", history: []Op{transfer, commit("-5,5"), read("-7,5,2")}},
		{name: "half a transfer", history: []Op{{Verb: Transfer, Amount: 5, To: 1, Fate: Unknown}, read("-5")}, order: true},
		{name: "WATCH misses a change", history: []Op{transfer, commit("")}, order: true},
		{name: "a lock", history: []Op{a, done(Acquire, "c", ""), done(Release, "c", "0"), done(Release, "a", "1"), b}},
		{name: "unknown releases", history: []Op{a, unknown(Release, "a"), b, unknown(Release, "a"), done(Release, "a", "0")}},
		{name: "two holders", history: []Op{a, b, done(Release, "a", "0")}, order: true, twice: true},
		{name: "a refused release frees the lock", history: []Op{a, refused(Release, "a"), b}, order: true, twice: true},
	} {
		err := Check(inTurn(c.history), time.Minute)
		if errors.Is(err, ErrOrder) != c.order || errors.Is(err, ErrHeldTwice) != c.twice || errors.Is(err, ErrUndecided) {
			t.Errorf("%s: %v", c.name, err)
		}
	}
}

func TestCheckThatRunsOutOfTimeFails(t *testing.T) {
	var history []Op
	for i := range 30 {
		history = append(history, unknown(Push, strconv.Itoa(i)))
	}
	if err := Check(inTurn(append(history, read("x"))), time.Millisecond); !errors.Is(err, ErrUndecided) {
		t.Errorf("got %v", err)
	}
}

func TestFlatten(t *testing.T) {
	for reply, want := range map[string]string{
		"+OK\r\n": "OK", ":-3\r\n": "-3", "$-1\r\n": "", "*0\r\n": "", "$2\r\n-5\r\n": "-5",
		"*3\r\n$-1\r\n$1\r\n5\r\n$-1\r\n": ",5",
	} {
		if got := Flatten([]byte(reply)); got != want {
			t.Errorf("%q: got %q, want %q", reply, got, want)
		}
	}
}
