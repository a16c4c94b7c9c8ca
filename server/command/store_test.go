package command_test

import (
	"bytes"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

const testNode = object.NodeID(7)

// store is a node of one partition without disk: encoded rows in a map, and the slow obvious way to run an operation.
type store struct {
	t     testing.TB
	rows  map[string][]byte // key rows, and by the key's name and the sub behind it those of elements
	now   object.HLC        // of the latest operation
	db    uint8
	table command.Table
	last  object.Mutation     // of the latest operation
	read  object.ReadSet      // of the latest operation
	pages []object.ElementRef // that the next evaluation reads too

	reuseStamps bool // an evaluation that has to read more does not move the clock
}

func newStore(t testing.TB) *store {
	return &store{t: t, rows: map[string][]byte{}, now: object.HLCOf(1_700_000_000_000), table: corecmd.NewTable(command.DefaultLimits())}
}

func storeKey(k object.KeyRef) string { return fmt.Sprintf("%d %s", k.DB, k.Name) }

// forwardTime moves the clock on.
func (s *store) forwardTime(ms int64) { s.now = object.HLCOf(s.now.Millis() + ms) }

var testSecret = object.Secret{K0: 1, K1: 2}

// load gives the state of key i of a read set as of now, with the elements that the set names.
func (s *store) load(reads *object.ReadSet, i int, now object.HLC) object.KeyState {
	k := reads.Keys[i]
	state := object.KeyState{Secret: &testSecret}
	s.decode(storeKey(k), &state.Row)
	for _, e := range reads.Elements {
		if e.Key == i && len(e.Sub) == 0 && !e.Count {
			state.AllElements = true
		}
		if e.Key == i && e.Sample != nil { // as for a key that is loaded in place of its sample
			state.Scope = object.ScopeCount
		}
	}
	for _, sub := range s.subs(k) {
		wanted := func(e object.ElementRef) bool { return e.Key == i && bytes.Equal(e.Sub, sub) }
		if state.AllElements || slices.ContainsFunc(reads.Elements, wanted) {
			e := object.ElementState{Sub: sub}
			s.decode(elementKey(k, sub), &e.Row)
			state.Elements = append(state.Elements, e)
		}
	}
	if state.Look(now); state.Uncounted() || state.Stale() {
		state.Recount(func(yield func([]byte, *object.ElementRow) bool) {
			for _, sub := range s.subs(k) {
				var e object.ElementRow
				if s.decode(elementKey(k, sub), &e); !yield(sub, &e) {
					return
				}
			}
		})
	}
	return state
}

func elementKey(k object.KeyRef, sub []byte) string {
	return "element " + strconv.Itoa(int(k.DB)) + " " + strconv.Quote(string(k.Name)) + " " + string(sub)
}

// state gives the state of a key as of now, without elements.
func (s *store) state(k object.KeyRef, now object.HLC) object.KeyState {
	return s.load(&object.ReadSet{Keys: []object.KeyRef{k}}, 0, now)
}

// subs returns the subs of all element rows of a key, sorted.
func (s *store) subs(k object.KeyRef) (subs [][]byte) {
	prefix := elementKey(k, nil)
	for key := range s.rows {
		if sub, ok := strings.CutPrefix(key, prefix); ok {
			subs = append(subs, []byte(sub))
		}
	}
	slices.SortFunc(subs, bytes.Compare)
	return subs
}

func (s *store) decode(key string, into interface{ DecodeRow([]byte) error }) {
	row, ok := s.rows[key]
	if !ok {
		return
	}
	if err := object.CheckRow(row); err != nil {
		s.t.Fatalf("row of %q: %v", key, err)
	}
	if err := into.DecodeRow(row); err != nil {
		s.t.Fatalf("row of %q: %v", key, err)
	}
}

// run evaluates op until its view has all that it reads.
func (s *store) run(op command.Op) resp.Value {
	reply, _ := s.runOpen(op)
	return reply
}

// runOnce evaluates op at the next stamps and stores what it changes.
func (s *store) runOnce(op command.Op) resp.Value {
	s.now++
	in := &object.Input{Stamp: object.Stamp{HLC: s.now, Node: testNode, Inc: 1}, Rand: uint64(s.now), Secret: &testSecret, First: true}
	s.read = op.Reads()
	s.read.Elements = slices.Concat(s.pages, s.read.Elements)
	s.now += object.HLC(max(s.read.Ticks, 1) - 1)
	view := new(object.View)
	seen := map[string]bool{}
	for i, k := range s.read.Keys {
		if seen[storeKey(k)] {
			s.t.Fatalf("key %q twice in the read set", k.Name)
		}
		seen[storeKey(k)] = true
		if s.read.Blind && !s.read.Local {
			view.Keys = append(view.Keys, object.KeyState{Row: poison(in.Stamp)})
			continue
		}
		view.Keys = append(view.Keys, s.load(&s.read, i, in.Stamp.HLC))
	}
	s.last = object.Mutation{}
	reply := op.Eval(in, view, &s.last)
	if lacking := object.LackingPages(nil, view.Keys); lacking != nil {
		s.pages = append(s.pages, lacking...)
		return s.runOnce(op)
	}
	s.pages = nil
	if reply.IsError() && len(s.last.Changes) > 0 {
		s.t.Fatalf("an error, %q, with changes", reply.Str)
	}
	states := make([]object.KeyState, len(s.read.Keys))
	for i := range s.read.Keys {
		states[i] = s.load(&s.read, i, in.Stamp.HLC)
	}
	cleared := make([]bool, len(states)) // what is cleared first may be filled unseen
	for i := range s.last.Changes {
		c := &s.last.Changes[i]
		stamp := in.Stamp.Tick(c.Tick)
		cleared[c.Key] = cleared[c.Key] || c.Clear != object.ClearNone
		if sub := c.Sub; len(sub) > 0 && !states[c.Key].AllElements && !cleared[c.Key] && !s.pushed(sub) &&
			!slices.ContainsFunc(s.read.Elements, func(e object.ElementRef) bool { return e.Key == c.Key && bytes.Equal(e.Sub, sub) }) {
			s.t.Fatalf("element %q was changed, and is not in the read set", sub)
		}
		states[c.Key].Look(stamp.HLC)
		states[c.Key].Apply(c, stamp)
		states[c.Key].Look(s.now)
	}
	for i, k := range s.read.Keys {
		if states[i].Dirty() {
			s.rows[storeKey(k)] = states[i].Row.AppendRow(nil)
		}
		for _, e := range states[i].Elements {
			if e.Dirty() {
				s.rows[elementKey(k, e.Sub)] = e.Row.AppendRow(nil)
			}
		}
	}
	return reply
}

// pushed reports whether no key has an element of a list of that position: a push makes new ones.
func (s *store) pushed(sub []byte) bool {
	if sub[0] != object.SubListElement {
		return false
	}
	for key := range s.rows {
		if strings.HasSuffix(key, string(sub)) {
			return false
		}
	}
	return true
}

// poison is the row that a blind operation is shown: one that looks must get it wrong.
func poison(now object.Stamp) object.KeyRow {
	return object.KeyRow{Value: object.Value{Stamp: now, Kind: object.ValueBytes, Bytes: []byte("blind operations do not look")}}
}

// factsOf are those of the command or subcommand that args ask for, nil when there is none.
func factsOf(args [][]byte) *resp.Command {
	c := resp.Lookup(strings.ToLower(string(args[0])))
	if c == nil || len(args) == 1 || resp.Lookup(c.Name+"|help") == nil {
		return c
	}
	return resp.Lookup(c.Name + "|" + strings.ToLower(string(args[1])))
}

// parse makes the operation of one command as the front door does.
func (s *store) parse(args [][]byte) (command.Op, resp.Value) {
	c := factsOf(args)
	if c == nil && len(args) > 1 && factsOf(args[:1]) != nil {
		return nil, resp.UnknownSubcommand(args[0], args[1]).Value()
	}
	if c == nil {
		return nil, resp.UnknownCommand(args).Value()
	}
	if !c.ArityOK(len(args)) {
		return nil, resp.WrongArity(c.Name).Value()
	}
	row, ok := s.table[c.Name]
	if !ok {
		s.t.Fatalf("%s is not in the table", c.Name)
	}
	op, reply := row.Parse(args, s.db)
	if (op == nil) == (reply.Kind == resp.KindUnset) {
		s.t.Fatalf("%q: parser gave op %v and reply %v", args, op, reply)
	}
	return op, reply
}

func (s *store) do(args ...string) resp.Value {
	op, reply := s.parse(byteArgs(args))
	if op == nil {
		return reply
	}
	return s.run(op)
}

func byteArgs(args []string) [][]byte {
	b := make([][]byte, len(args))
	for i, a := range args {
		b[i] = []byte(a)
	}
	return b
}

// words splits a line at spaces; _ is the empty string.
func words(line string) []string {
	args := strings.Fields(line)
	for i := range args {
		if args[i] == "_" {
			args[i] = ""
		}
	}
	return args
}

// show writes a reply the way stories do: as RESP2 on one line.
func show(v resp.Value) string {
	return strings.TrimSpace(strings.ReplaceAll(string(v.AppendTo(nil, 2)), "\r\n", " "))
}

// tell plays a story: lines of a command, " -> " and the reply; "wait 100" moves the clock on by that many ms, "db 3"
// selects, and lines without an arrow must not fail.
func tell(t *testing.T, story string) *store {
	t.Helper()
	s := newStore(t)
	for n, line := range strings.Split(strings.TrimSpace(story), "\n") {
		line, want, compare := strings.Cut(strings.TrimSpace(line), " -> ")
		args := words(line)
		if len(args) == 0 {
			continue
		}
		switch args[0] {
		case "wait":
			ms, _ := resp.ParseInt([]byte(args[1]))
			s.forwardTime(ms)
			continue
		case "db":
			db, _ := resp.ParseInt([]byte(args[1]))
			s.db = uint8(db)
			continue
		}
		got := s.do(args...)
		switch {
		case compare && show(got) != want:
			t.Errorf("line %d: %s -> %s, want %s", n+1, line, show(got), want)
		case !compare && got.IsError():
			t.Errorf("line %d: %s -> %s", n+1, line, show(got))
		}
	}
	return s
}

// unchanged fails unless the latest operation changed nothing.
func (s *store) unchanged(t *testing.T) {
	t.Helper()
	if len(s.last.Changes) != 0 {
		t.Errorf("changed %+v", s.last.Changes)
	}
}

func sameRows(a, b *store) string {
	for k, row := range a.rows {
		if !bytes.Equal(row, b.rows[k]) {
			return k
		}
	}
	for k := range b.rows {
		if _, ok := a.rows[k]; !ok {
			return k
		}
	}
	return ""
}
