package command_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/server/command"
)

// onLongList evaluates an operation on the list 0, 1, 2 ... n-1, with views that hold only what the operation asks for. It returns the reply,
// the changes, and the largest number of elements in a view.
func onLongList(t *testing.T, op command.Op, list []object.ElementState) (reply string, changes []object.Change, read int) {
	t.Helper()
	stamp := object.Stamp{HLC: 2 * list[0].Row.Stamp.HLC, Node: 1, Inc: 1}
	for range 5 {
		k := object.KeyState{Row: object.KeyRow{HasElements: true}, Elements: list, AllElements: true}
		k.Row.Summaries = []object.Summary{{Kind: object.SubListElement, Count: uint64(len(list)), Oldest: list[0].Row.Stamp, Latest: list[0].Row.Stamp}}
		if run := op.Reads().Elements[0].Run; run != nil && run.Most < len(list) {
			covered := *run
			if run.Last {
				k.Elements = list[len(list)-run.Most:]
				covered.From = k.Elements[0].Sub
			} else {
				k.Elements = list[:run.Most]
				covered.To = append(slices.Clone(list[run.Most-1].Sub), 0)
			}
			k.AllElements, k.Runs = false, []object.Run{covered}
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

// LREM, LINSERT and LPOS read a long list only about as far as their last match.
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
		read           int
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
		{"LPOS l 499 MAXLEN 500", ":499", 512, 0},
		{"LPOS l 110000 MAXLEN 110001", ":110000", n, 0},
		{"LINSERT l BEFORE 255 x", ":120001", 256, 255},
		{"LINSERT l AFTER 255 x", ":120001", 8192, 256},
		{"LINSERT l AFTER none x", ":-1", n, 0},
	} {
		reply, changes, read := onLongList(t, s.queueText(c.command)[0], list)
		if reply != c.reply || read != c.read {
			t.Errorf("%s: %s after %d elements, want %s after %d", c.command, reply, read, c.reply, c.read)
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
