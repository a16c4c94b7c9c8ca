package jsonrows

import (
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/jsonvalue"
)

// list joins n texts, each with its number in the format.
func list(n int, format string) string {
	texts := make([]string, n)
	for i := range texts {
		texts[i] = fmt.Sprintf(format, i)
	}
	return strings.Join(texts, ",")
}

func packed(t testing.TB, partBytes int, text string) *replica {
	r := newReplica(t)
	r.partBytes = partBytes
	r.do("$=" + text)
	return r
}

// splice replaces n items of $.a from an index on. It selects only the item at that index.
func (r *replica) splice(index, n int, items ...jsonvalue.Value) error {
	var s Selection
	s.SelectItems([]string{"a"}, index, index)
	return r.run(&s, func(root *jsonvalue.Value) *jsonvalue.Value {
		a := root.Child(0)
		at := index - int(a.Before)
		a.Items = slices.Replace(a.Items, at, at+n, items...)
		return root
	})
}

func TestPackedFormat(t *testing.T) {
	r := newReplica(t)
	*r.clock, r.partBytes = 4, 6
	r.do(`$={"x":1,"y":2,"o":{"":1},"p":{"q":1},"a":[1,2,3,4,5,6,7]}`)
	r.do("$.x")
	r.must(r.splice(6, 1, jsonvalue.NewInt(8)))
	r.must(r.splice(7, 0, jsonvalue.NewInt(9)))
	var got []string
	for _, row := range Rows(&r.key) {
		got = append(got, strings.ReplaceAll(string(row.Sub[1:])+" "+string(row.Value), "\x00\x00\x00\x00\x00\x00\x00\x04", "<id>"))
	}
	want := []string{
		" \x00\x00\x00\x02<id>\x02\x02",
		"\x01a \x00\x04\x00\x03<id>\x03\x02\x09\x09\x0f",
		"\x01a\x12\x00\x00\x00\x00\x00 <id>[null,null,1]",
		"\x01a\x12\x00\x00\x00\x00\x01 <id>[2,3,4]",
		"\x01a\x12\x00\x00\x00\x00\x02 <id>[5,6,7]",
		"\x01a\x12\x01<id>\x00\x00\x00\x02 [5,6,8]",
		"\x01a\x12\x02<id> \x02\x0a\x0a\x11[9]",
		"\x01o \x00\x02\x00{\"\":1}",
		"\x01p \x00\x03\x00\x02<id>\x01\x00\x00\x01q\x011",
		"\x01x \x00\x00\x06\x01",
		"\x12\x00\x00\x00\x00\x00 <id>\x00\x01x\x011",
		"\x12\x00\x00\x00\x00\x01 <id>\x01\x01y\x012",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}
	if got := bucketOf([]byte("name"), 1_000_000); got != 642165 {
		t.Errorf("the bucket is %d", got)
	}
}

// Each command is the first after a save.
func TestCostIsFlat(t *testing.T) {
	save := func(n int) *replica {
		return packed(t, partBytes, `{"o":{`+list(n, `"m%d":{"x":1}`)+`},"a":[`+list(n, `"item %06d"`)+`]}`)
	}
	sizes, item := [2]int{1000, 100_000}, jsonvalue.NewString("new item")
	if testing.Short() {
		sizes[1] = 20_000
	}
	saved := [2]*replica{save(sizes[0]), save(sizes[1])}
	for name, command := range map[string]func(r *replica, n int){
		"get member":    func(r *replica, _ int) { r.get([]string{"o", "m7"}, Deep) },
		"set member":    func(r *replica, _ int) { r.do("$.o.m7.x=2") },
		"add member":    func(r *replica, _ int) { r.do(`$.o.new={"x":1}`) },
		"delete member": func(r *replica, _ int) { r.do("$.o.m7") },
		"count members": func(r *replica, _ int) { r.get([]string{"o"}, Count) },
		"list the root": func(r *replica, _ int) { r.get(nil, Names) },
		"count items":   func(r *replica, _ int) { r.get([]string{"a"}, Shallow) },
		"set item":      func(r *replica, n int) { r.must(r.splice(n/2, 1, item)) },
		"append":        func(r *replica, n int) { r.must(r.splice(n, 0, item)) },
		"pop last":      func(r *replica, n int) { r.must(r.splice(n-1, 1)) },
		"pop first":     func(r *replica, _ int) { r.must(r.splice(0, 1)) },
	} {
		small, large := saved[0].fork(), saved[1].fork()
		command(small, sizes[0])
		command(large, sizes[1])
		if large.last.read > 2*small.last.read || large.last.written > small.last.written || large.bytes > 2*small.bytes {
			t.Errorf("%s costs %+v and %d bytes, but %+v and %d bytes at %d times the size", name, small.last, small.bytes, large.last, large.bytes, sizes[1]/sizes[0])
		}
	}
}

func TestSavesLeaveNoDeadRows(t *testing.T) {
	value := `{` + list(100, `"m%d":1`) + `,"a":[` + list(100, "%d") + `]}`
	r := packed(t, 32, `{"o":`+value+`}`)
	rows := len(r.key.Elements)
	r.do(`$={"o":` + value + `}`)
	r.do("$.o=" + value)
	if len(r.key.Elements) != rows {
		t.Errorf("%d rows have become %d", rows, len(r.key.Elements))
	}
}

func TestQueueFreesItsChunks(t *testing.T) {
	r := packed(t, 16, `{"a":[`+list(40, "1%02d")+`]}`)
	rows := len(Rows(&r.key))
	for i := range 500 {
		r.must(r.splice(40, 0, jsonvalue.NewInt(int64(140+i))))
		r.must(r.splice(0, 1))
	}
	if got := len(Rows(&r.key)); got > 2*rows {
		t.Errorf("%d rows have become %d", rows, got)
	}
}

func TestDeletionBesideSave(t *testing.T) {
	a := packed(t, partBytes, `{"saved":1}`)
	a.do("$.added=1")
	b := a.fork()
	a.do(`$={"saved":2,"added":2}`)
	b.do("$.saved")
	b.do("$.added")
	a.merge(b)
	a.expect(`{}`)
}

// Members come and go, while the other side of a split adds one of them again.
func TestSpareMarkersAreSwept(t *testing.T) {
	a := packed(t, 12, `{"saved":1,"kept":1}`) // with buckets
	a.do("$.saved")
	needed := len(Rows(&a.key))
	comeAndGo := func(from, to int) {
		for i := from; i < to; i++ {
			a.do(fmt.Sprintf("$.m%d=1", i))
			a.do(fmt.Sprintf("$.m%d", i))
		}
	}
	comeAndGo(0, 100)
	a.key.Forgotten = a.clock.EndOfMilli()
	*a.clock = a.key.Forgotten
	b := a.fork()
	b.do("$.m7=2")
	comeAndGo(100, 300)
	if got, want := len(Rows(&a.key)), needed+200; got != want {
		t.Errorf("%d rows, want %d: the base, the marker of the saved member, and the markers above the watermark", got, want)
	}
	a.merge(b)
	a.expect(`{"kept":1,"m7":2}`)
}

// A replica lacks one row of a save, and takes edits meanwhile.
func TestPartlyDeliveredSave(t *testing.T) {
	members, items := list(9, `"m%d":1`), list(20, "%d")
	from := packed(t, 12, `{"gone":1,`+members+`,"a":[`+items+`]}`)
	refused := 0
	for lacking := range from.key.Elements {
		r := newReplica(t)
		r.clock, r.partBytes = from.clock, from.partBytes
		part := from.fork()
		part.key.Elements = slices.Delete(part.key.Elements, lacking, lacking+1)
		r.merge(part)
		r.do("$.gone=2")
		r.do("$.gone")
		want := items
		if a := r.get([]string{"a"}, Deep); a != nil {
			checkOutline(r, []string{"a"}, a)
			if err := r.splice(1, 1); errors.Is(err, ErrPartial) {
				refused++
			} else {
				want = strings.Replace(items, "1,", "", 1)
			}
		}
		r.merge(from)
		r.expect(`{` + members + `,"a":[` + want + `]}`)
	}
	if refused == 0 {
		t.Error("no chunk was missing")
	}
}

// checkArraySplit edits one array on two sides, and merges them. All items differ. The items that neither side has touched must remain in order.
func checkArraySplit(t *testing.T, c choices) {
	a, names := packed(t, 12, `{"a":[`+list(30, "%d")+`]}`), []string{"a"}
	for len(c) > 0 {
		sides, untouched := []*replica{a, a.fork()}, a.get(names, Deep).Items
		for range 1 + c.below(12) {
			for _, removed := range c.editArray(sides[c.below(2)]) {
				untouched = slices.DeleteFunc(untouched, func(v jsonvalue.Value) bool { return v.Equal(&removed) })
			}
		}
		a.merge(sides[1])
		merged, seen := a.get(names, Deep), map[string]bool{placeholder: true}
		checkOutline(a, names, merged)
		for _, item := range merged.Items {
			if seen[item.String()] {
				t.Fatalf("%v has a surplus %v", merged, item)
			}
			seen[item.String()] = true
			if len(untouched) > 0 && item.Equal(&untouched[0]) {
				untouched = untouched[1:]
			}
		}
		if len(untouched) > 0 {
			t.Fatalf("%v has lost %v", merged, untouched[0])
		}
	}
}

// editArray repeats one kind of edit, mostly at an end. It returns the items that it has removed or replaced.
func (c *choices) editArray(r *replica) (removed []jsonvalue.Value) {
	twin, kind := r.get([]string{"a"}, Deep), c.below(16)
	for range 1 + c.below(6) {
		at, n, items := c.below(max(twin.Len(), 1)), 1, []jsonvalue.Value{jsonvalue.NewInt(100 + int64(*r.clock%100_000))}
		switch {
		case kind < 6 || twin.Len() == 0:
			at, n = twin.Len(), 0
		case kind < 10:
			at, items = twin.Len()-1, nil
		case kind < 12:
			at, items = 0, nil
		case kind == 12:
			n = 0
		}
		r.must(r.splice(at, n, items...))
		removed = append(removed, twin.Items[at:at+n]...)
		twin.Items = slices.Replace(twin.Items, at, at+n, items...)
	}
	r.expect(`{"a":` + twin.String() + `}`)
	return removed
}
