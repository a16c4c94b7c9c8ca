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
	"github.com/rondokv/rondo/test/testseed"
)

const listStory = `
	RPUSH l b c -> :2
	LPUSH l a z -> :4
	LRANGE l 0 -1 -> *4 $1 z $1 a $1 b $1 c
	LRANGE l -100 100 -> *4 $1 z $1 a $1 b $1 c
	LRANGE l 1 2 -> *2 $1 a $1 b
	LRANGE l -2 -1 -> *2 $1 b $1 c
	LRANGE l 2 1 -> *0
	LRANGE l 4 9 -> *0
	LRANGE l -9 -5 -> *0
	LRANGE l -9 0 -> *1 $1 z
	LRANGE l 0 9223372036854775807 -> *4 $1 z $1 a $1 b $1 c
	LRANGE l -9223372036854775808 1 -> *2 $1 z $1 a
	LRANGE no 0 -1 -> *0
	LRANGE no x -1 -> -ERR value is not an integer or out of range
	LLEN l -> :4
	LLEN no -> :0
	TYPE l -> +list
	OBJECT ENCODING l -> $9 quicklist
	LINDEX l 0 -> $1 z
	LINDEX l 3 -> $1 c
	LINDEX l 4 -> $-1
	LINDEX l -4 -> $1 z
	LINDEX l -5 -> $-1
	LINDEX l 9223372036854775807 -> $-1
	LINDEX l -9223372036854775808 -> $-1
	LINDEX l x -> -ERR value is not an integer or out of range
	LINDEX no x -> $-1
	LSET l -1 C -> +OK
	LSET l 1 A -> +OK
	LSET l 4 x -> -ERR index out of range
	LSET l x x -> -ERR value is not an integer or out of range
	LSET no x x -> -ERR no such key
	LRANGE l 0 -1 -> *4 $1 z $1 A $1 b $1 C
	LPUSHX no a -> :0
	RPUSHX l d e -> :6
	LPUSHX l y -> :7
	LPOP l -> $1 y
	RPOP l 2 -> *2 $1 e $1 d
	LPOP l 0 -> *0
	LPOP no -> $-1
	LPOP no 0 -> *-1
	LPOP no 2 -> *-1
	LPOP no -1 -> -ERR value is out of range, must be positive
	LPOP no x -> -ERR value is out of range, must be positive
	LPOP l 1 2 -> -ERR wrong number of arguments for 'lpop' command
	RPOP l 1 2 -> -ERR wrong number of arguments for 'rpop' command
	LPOP l 9223372036854775807 -> *4 $1 z $1 A $1 b $1 C
	EXISTS l -> :0
	RPUSH l a b a c a -> :5
	LPOS l a -> :0
	LPOS l a RANK 2 -> :2
	LPOS l a RANK -1 -> :4
	LPOS l a RANK -2 COUNT 0 -> *2 :2 :0
	LPOS l a RANK -1 COUNT 0 MAXLEN 3 -> *2 :4 :2
	LPOS l a RANK -9223372036854775808 -> :4
	LPOS l a COUNT 2 -> *2 :0 :2
	LPOS l a RANK 4 -> $-1
	LPOS l a RANK 4 COUNT 1 -> *0
	LPOS l c MAXLEN 3 -> $-1
	LPOS l c MAXLEN 0 -> :3
	LPOS no a -> $-1
	LPOS no a COUNT 0 -> *0
	LPOS l a RANK 1 RANK 2 -> :2
	LPOS l a RANK 0 -> -ERR RANK can't be zero: use 1 to start from the first match, 2 from the second ... or use negative to start from the end of the list
	LPOS l a RANK x -> -ERR value is not an integer or out of range
	LPOS l a COUNT -1 -> -ERR COUNT can't be negative
	LPOS l a MAXLEN x -> -ERR MAXLEN can't be negative
	LPOS l a FOO 1 -> -ERR syntax error
	LPOS l a RANK -> -ERR syntax error
	LREM l 1 a -> :1
	LREM l -1 a -> :1
	LRANGE l 0 -1 -> *3 $1 b $1 a $1 c
	LREM l -9223372036854775808 a -> :1
	LREM l 0 zz -> :0
	LREM no x a -> -ERR value is not an integer or out of range
	LINSERT l BEFORE c 1 -> :3
	LINSERT l AFTER c 2 -> :4
	LINSERT l before b 0 -> :5
	LINSERT l after b 3 -> :6
	LRANGE l 0 -1 -> *6 $1 0 $1 b $1 3 $1 1 $1 c $1 2
	LINSERT l BEFORE zz 0 -> :-1
	LINSERT no BEFORE zz 0 -> :0
	LINSERT no FOO zz 0 -> -ERR syntax error
	LTRIM l 1 -2 -> +OK
	LRANGE l 0 -1 -> *4 $1 b $1 3 $1 1 $1 c
	LTRIM l x 1 -> -ERR value is not an integer or out of range
	LTRIM no 0 1 -> +OK
	LTRIM l 3 2 -> +OK
	EXISTS l -> :0
	RPUSH l a b c -> :3
	LMOVE l m LEFT RIGHT -> $1 a
	LMOVE l m LEFT LEFT -> $1 b
	RPOPLPUSH l m -> $1 c
	EXISTS l -> :0
	LRANGE m 0 -1 -> *3 $1 c $1 b $1 a
	LMOVE m m RIGHT LEFT -> $1 a
	RPOPLPUSH m m -> $1 b
	LMOVE m m LEFT LEFT -> $1 b
	LRANGE m 0 -1 -> *3 $1 b $1 a $1 c
	RPUSH one a -> :1
	EXPIRE one 100 -> :1
	RPOPLPUSH one one -> $1 a
	TTL one -> :100
	DEL one -> :1
	LMOVE l m LEFT RIGHT -> $-1
	SET s v
	LMOVE l s LEFT RIGHT -> $-1
	LMOVE m s LEFT RIGHT -> -WRONGTYPE Operation against a key holding the wrong kind of value
	LMOVE m m LEFT FOO -> -ERR syntax error
	LMPOP 2 l m LEFT -> *2 $1 m *1 $1 b
	LMPOP 2 m m RIGHT COUNT 9 -> *2 $1 m *2 $1 c $1 a
	LMPOP 1 m LEFT -> *-1
	LMPOP 2 m s LEFT -> -WRONGTYPE Operation against a key holding the wrong kind of value
	LMPOP 0 m LEFT -> -ERR numkeys should be greater than 0
	LMPOP x m LEFT -> -ERR numkeys should be greater than 0
	LMPOP 2 m LEFT -> -ERR syntax error
	LMPOP 1 m UP -> -ERR syntax error
	LMPOP 1 m LEFT COUNT -> -ERR syntax error
	LMPOP 1 m LEFT FOO 1 -> -ERR syntax error
	LMPOP 1 m LEFT COUNT 0 -> -ERR count should be greater than 0
	LMPOP 1 m LEFT COUNT 1 COUNT 2 -> -ERR syntax error
	RPUSH l 1 -> :1
	EXPIRE l 100 -> :1
	RPUSH l 2 -> :2
	TTL l -> :100
	LPOP l 2 -> *2 $1 1 $1 2
	RPUSH l 3 -> :1
	TTL l -> :-1
`

func TestLists(t *testing.T) { compare(t, listStory, newStore(t).do) }

func TestListsInRedis(t *testing.T) { startRedis(t).compare(t, listStory) }

func listReply(all []string) string {
	elems := make([]resp.Value, len(all))
	for i := range all {
		elems[i] = resp.BulkString(all[i])
	}
	return show(resp.Array(elems...))
}

// Inserts between the latest two elements make positions longer, until the elements on one side get new ones. The list is always that of a
// slow twin.
func TestInsertsBetweenTheLatest(t *testing.T) {
	for _, end := range []string{"more at the head", "more at the tail"} {
		s := newStore(t)
		twin := []string{"left", "right"}
		if end == "more at the head" {
			twin = append([]string{"x", "y", "z"}, twin...)
		} else {
			twin = append(twin, "x", "y", "z")
		}
		s.do(append([]string{"RPUSH", "l"}, twin...)...)
		at, renewed := slices.Index(twin, "right"), 0
		for i := range 120 {
			value := fmt.Sprint(i)
			// In turn before the latest and behind it.
			if i%2 == 0 {
				s.do("LINSERT", "l", "BEFORE", twin[at], value)
			} else {
				s.do("LINSERT", "l", "AFTER", twin[at], value)
				at++
			}
			twin = slices.Insert(twin, at, value)
			if len(s.last.Changes) > 1 {
				renewed++
			}
			for _, c := range s.last.Changes {
				if len(c.Sub) > object.PositionMax {
					t.Fatalf("a position of %d bytes", len(c.Sub))
				}
			}
			if got := s.do("LRANGE", "l", "0", "-1"); show(got) != listReply(twin) {
				t.Fatalf("%s: after %d inserts %s, want %v", end, i+1, show(got), twin)
			}
		}
		if renewed == 0 || renewed > 10 {
			t.Errorf("%s: the elements got new positions %d times", end, renewed)
		}
	}
}

// Random commands on one list, against a slice.
func TestListsAgainstATwin(t *testing.T) {
	seeds := testseed.Size(50, 3)
	for seed := range testseed.Range(seeds) {
		rnd := rand.New(rand.NewPCG(seed, 5))
		s := newStore(t)
		var twin []string
		for i := range 200 {
			v := fmt.Sprint(i)
			at := rnd.IntN(len(twin) + 1)
			switch rnd.IntN(8) {
			case 0, 1:
				s.do("LPUSH", "l", v, v+"x")
				twin = append([]string{v + "x", v}, twin...)
			case 2, 3:
				s.do("RPUSH", "l", v, v+"x")
				twin = append(twin, v, v+"x")
			case 4:
				if at < len(twin) {
					s.do("LINSERT", "l", "BEFORE", twin[at], v)
					twin = slices.Insert(twin, at, v)
				}
			case 5:
				s.do("LPOP", "l", "2")
				twin = twin[min(2, len(twin)):]
			case 6:
				s.do("LMOVE", "l", "l", "RIGHT", "LEFT")
				if n := len(twin) - 1; n >= 0 {
					twin = append([]string{twin[n]}, twin[:n]...)
				}
			case 7:
				if at < len(twin) {
					s.do("LREM", "l", "1", twin[at])
					twin = slices.Delete(slices.Clone(twin), at, at+1)
				}
			}
			if got, n := show(s.do("LRANGE", "l", "0", "-1")), show(s.do("LLEN", "l")); got != listReply(twin) || n != fmt.Sprintf(":%d", len(twin)) {
				t.Fatalf("seed %d, step %d: %s, %s, want %s", seed, i, n, got, strings.Join(twin, " "))
			}
		}
	}
}

// An index is found from the nearer end, whichever end it is counted from.
func TestIndexesReadFromTheNearerEnd(t *testing.T) {
	for _, size := range []int{1000, 3000} {
		p := newPartition(t, 1000)
		p.do("rpush l" + numbers("#", 0, size+9))
		p.do("ltrim l 0 " + fmt.Sprint(size-1))
		element := func(i int) string { return show(resp.BulkString(fmt.Sprint(i))) }
		for line, want := range map[string]string{
			fmt.Sprint("lindex l ", size-1):              element(size - 1),
			fmt.Sprint("lindex l ", -size):               element(0),
			fmt.Sprint("lindex l ", size):                show(resp.Nil()),
			fmt.Sprint("lset l ", size-2, " v"):          show(resp.OK()),
			fmt.Sprint("lrange l ", size-2, " ", size+5): "*2 " + element(size-2) + " " + element(size-1),
			fmt.Sprint("lrange l ", -size, " ", 1-size):  "*2 " + element(0) + " " + element(1),
		} {
			for prefix, op := range map[string]command.Op{"": p.parser.queueText(line)[0], "*1 ": command.NewMulti(p.parser.queueText(line), nil)} {
				p.cost = 0
				if got := show(p.attempt(op, showing{}).reply); got != prefix+want || p.cost > 128 {
					t.Errorf("%s: %s after %d rows, want %s", line, got, p.cost, prefix+want)
				}
			}
		}
		for i := 0; i < size; i += 7 {
			if head, tail := show(p.do(fmt.Sprint("lindex l ", i))), show(p.do(fmt.Sprint("lindex l ", i-size))); head != element(i) || tail != head {
				t.Fatalf("index %d of %d: %s from the head, %s from the tail", i, size, head, tail)
			}
		}
	}
}

// Pops of one transaction ask for as many elements as they take together.
func TestRunsOfATransaction(t *testing.T) {
	s := newStore(t)
	s.do("RPUSH", "l", "a", "b", "c")
	all := command.NewMulti(s.queueText("LPOP l; RPOP l; LPOP l 2; RPUSH l x"), nil).Reads().Elements
	if len(all) != 3 || all[0].Run == nil || all[0].Run.Most != 3 || all[1].Run == nil || all[1].Run.Most != 1 || !all[1].Run.Last || !all[2].Count {
		t.Errorf("%+v", all)
	}
}

// When others were faster, all pops of a transaction ask for more, and not only the first that found nothing.
func TestRunsOfATransactionDouble(t *testing.T) {
	multi := command.NewMulti(newStore(t).queueText(strings.Repeat("LPOP l; ", 15)+"LPOP l"), nil)
	for range 3 {
		asked := multi.Reads().Elements[0].Run.Most
		var m object.Mutation
		multi.Eval(new(object.Input), &object.View{Keys: []object.KeyState{{Row: object.KeyRow{HasElements: true}}}}, &m)
		if now := multi.Reads().Elements[0].Run.Most; !m.WantsMore() || now < 2*asked {
			t.Fatalf("after %d elements it asks for %d", asked, now)
		}
	}
}

// onLongList evaluates an operation on the list 0, 1, 2 ... n-1, with views that hold only what the operation asks for. It returns the reply,
// the changes, and the largest number of elements in a view.
func onLongList(t *testing.T, op command.Op, list []object.ElementState, lender *object.Stamp) (reply string, changes []object.Change, read int) {
	t.Helper()
	stamp := object.Stamp{HLC: 2 * list[0].Row.Stamp.HLC, Node: 1, Inc: 1}
	for range 5 {
		k := object.KeyState{Row: object.KeyRow{HasElements: true}, Lender: lender}
		k.Row.Summaries = []object.Summary{{Kind: object.SubListElement, Count: uint64(len(list)), Oldest: list[0].Row.Stamp, Latest: list[0].Row.Stamp}}
		for _, e := range op.Reads().Elements {
			if e.Run != nil {
				loadListRun(&k, e.Run, list)
			} else if !e.Count {
				k.Elements, k.AllElements = list, true
			}
		}
		k.Look(stamp.HLC)
		read = max(read, len(k.Elements))
		var m object.Mutation
		if v := op.Eval(&object.Input{Stamp: stamp}, &object.View{Keys: []object.KeyState{k}}, &m); !m.WantsMore() {
			return show(v), m.Changes, read
		}
	}
	t.Fatal("the operation keeps asking for more")
	return "", nil, 0
}

// loadListRun adds a run or a search of a list to a view.
func loadListRun(k *object.KeyState, r *object.Run, list []object.ElementState) {
	covered, taken, more := *r, 0, true
	if r.Match != nil {
		covered = r.BeginSearch()
	}
	for i := 0; i < len(list) && more; i++ {
		e, wanted := list[i], true
		if r.Last {
			e = list[len(list)-1-i]
		}
		switch {
		case !r.Holds(e.Sub):
			continue
		case r.Match != nil:
			wanted, more = covered.Pass(e.Sub, e.Row.Value)
		case taken+1 == r.Most && r.Last:
			covered.From, more = e.Sub, false
		case taken+1 == r.Most:
			covered.To, more = append(slices.Clone(e.Sub), 0), false
		}
		taken++
		if at, known := k.FindElement(e.Sub); wanted && !known {
			k.Elements = slices.Insert(k.Elements, at, e)
		}
	}
	k.Runs = append(k.Runs, covered)
}

// LREM, LINSERT and LPOS load a prefix of a long list, and then only matches. Of a lent list, they load about as far as their last match.
func TestSearchesReadAPrefix(t *testing.T) {
	const n = 120_000
	pushed := object.Stamp{HLC: object.HLCOf(1000), Node: 1, Inc: 1}
	list := make([]object.ElementState, n)
	for i := range list {
		list[i].Sub, list[i].Row = object.ListElement(object.Tail, pushed, i), object.ElementRow{Stamp: pushed, Value: fmt.Append(nil, i)}
	}
	s := newStore(t)
	for _, c := range []struct {
		command, reply string
		read           int // of a lent list
		before         int // LINSERT: the index of the element behind the new one
	}{
		{"LREM l 1 3", ":1", 256, 0},
		{"LREM l -1 119990", ":1", 256, 0},
		{"LREM l 1 256", ":1", 8192, 0},
		{"LREM l 1 8192", ":1", n, 0},
		{"LREM l 2 3", ":1", n, 0},
		{"LREM l 0 3", ":1", n, 0},
		{"LREM l 1 none", ":0", n, 0},
		{"LPOS l 255", ":255", 256, 0},
		{"LPOS l 119999 RANK -1", ":119999", 256, 0},
		{"LPOS l 3 RANK -1", ":3", n, 0},
		{"LPOS l 499 MAXLEN 500", ":499", 500, 0},
		{"LPOS l 110000 MAXLEN 110001", ":110000", n, 0},
		{"LINSERT l BEFORE 255 x", ":120001", 256, 255},
		{"LINSERT l AFTER 255 x", ":120001", 257, 256},
		{"LINSERT l AFTER none x", ":-1", n, 0},
	} {
		if reply, _, read := onLongList(t, s.queueText(c.command)[0], list, &pushed); reply != c.reply || read != c.read {
			t.Errorf("%s, lent: %s after %d elements, want %s after %d", c.command, reply, read, c.reply, c.read)
		}
		reply, changes, read := onLongList(t, s.queueText(c.command)[0], list, nil)
		if reply != c.reply || read > 257 {
			t.Errorf("%s: %s after %d elements, want %s", c.command, reply, read, c.reply)
		}
		if strings.HasPrefix(c.command, "LREM") && fmt.Sprint(":", len(changes)) != c.reply {
			t.Errorf("%s: %d changes", c.command, len(changes))
		}
		if c.before > 0 {
			if at, _ := object.FindElement(list, changes[0].Sub); at != c.before {
				t.Errorf("%s: inserted at %d", c.command, at)
			}
		}
	}
}
