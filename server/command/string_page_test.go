package command_test

import (
	"maps"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

func (s *store) paged(key string) bool {
	k := s.state(ref(key), s.now)
	return object.Paged(&k)
}

// written returns how many changes the latest operation made, and their bytes.
func (s *store) written() (changes, bytes int) {
	for _, c := range s.last.Changes {
		bytes += len(c.Bytes)
	}
	return len(s.last.Changes), bytes
}

func TestSmallChangeWritesOnePage(t *testing.T) {
	s := newStore(t)
	s.do("SET", "k", strings.Repeat("x", 100<<10+7), "EX", "100")
	if s.paged("k") {
		t.Error("SET has made pages")
	}
	s.do("SETBIT", "k", "0", "1")
	for _, line := range []string{"SETBIT k 400000 1", "APPEND k tail", "SETRANGE k 5000 patch", "BITFIELD k INCRBY u8 #9000 1", "SETBIT k 99999999 1"} {
		s.do(words(line)...)
		if changes, bytes := s.written(); changes == 0 || changes > 2 || bytes > object.PageSize {
			t.Errorf("%s: %d changes of %d bytes", line, changes, bytes)
		}
	}
	if got := show(s.do("TTL", "k")); got != ":100" {
		t.Errorf("TTL %s", got)
	}
}

// mergeKey gives a store the rows of a key that another store has.
func (s *store) mergeKey(from *store, name string) {
	whole := &object.ReadSet{Keys: []object.KeyRef{ref(name)}, Elements: []object.ElementRef{{}}}
	k, in := s.load(whole, 0, s.now), from.load(whole, 0, s.now)
	if _, err := k.Merge(&in); err != nil {
		s.t.Fatal(err)
	}
	s.rows[storeKey(ref(name))] = k.Row.AppendRow(nil)
	for _, e := range k.Elements {
		s.rows[elementKey(ref(name), e.Sub)] = e.Row.AppendRow(nil)
	}
}

// The rows of the table of conflicts in docs/design/rows.md.
func TestConflictsOfPagedStrings(t *testing.T) {
	const size = 20 << 10
	x, y := strings.Repeat("x", size), strings.Repeat("y", size)
	with := func(s string, at int, patch string) string { return s[:at] + patch + s[at+len(patch):] }
	zeros := func(n int) string { return string(make([]byte, n)) }
	for _, c := range []struct {
		name  string
		paged bool     // before the split
		steps []string // in the order of their time; the first letter is the side
		want  string
	}{
		{"different pages", true, []string{"a SETRANGE k 5 A", "b SETRANGE k 5000 B"}, with(with(x, 5, "A"), 5000, "B")},
		{"one page", true, []string{"a SETRANGE k 5 A", "b SETRANGE k 6 B"}, with(x, 6, "B")},
		{"both append", true, []string{"a APPEND k AA", "b APPEND k B"}, x + "B"},
		{"both grow", true, []string{"a SETRANGE k 30000 A", "b APPEND k B"}, x + "B" + zeros(30000-size-1) + "A"},
		{"both convert", false, []string{"a SETRANGE k 5 A", "b SETRANGE k 5000 B", "a SETRANGE k 9000 A", "a SETRANGE k 30000 A"}, with(x, 5000, "B")},
		{"page, then SET", true, []string{"a SETRANGE k 5 A", "b SET k new"}, "new"},
		{"SET, then page", true, []string{"b SET k new", "a SETRANGE k 5 A"}, "new"},
		{"SET, then conversion", false, []string{"b SET k new", "a SETRANGE k 5 A"}, with(x, 5, "A")},
		{"new pages, then old page", true, []string{"b SET k " + y, "b SETRANGE k 7 B", "a SETRANGE k 5 A", "a APPEND k A"}, with(y, 7, "B")},
		{"page, then DEL", true, []string{"a SETRANGE k 5 A", "b DEL k"}, ""},
		{"DEL, then page", true, []string{"b DEL k", "a SETRANGE k 2048 A"}, zeros(2048) + "A" + x[:1023]},
	} {
		t.Run(c.name, func(t *testing.T) {
			a, b := newStore(t), newStore(t)
			if a.do("SET", "k", x); c.paged {
				a.do("SETRANGE", "k", "0", "x")
			}
			b.rows = maps.Clone(a.rows)
			for _, step := range c.steps {
				side := map[byte]*store{'a': a, 'b': b}[step[0]]
				side.now = max(a.now, b.now) + 10
				side.do(words(step[2:])...)
			}
			a.now = max(a.now, b.now)
			b.now = a.now
			a.mergeKey(b, "k")
			b.mergeKey(a, "k")
			for _, s := range []*store{a, b} {
				check := func(want string, args ...string) {
					if got := s.do(args...); got.Str != want || show(s.do("STRLEN", "k")) != ":"+strconv.Itoa(len(want)) {
						t.Errorf("%s has %d bytes, and not the %d that are wanted", args[0], len(got.Str), len(want))
					}
				}
				check(c.want, "GET", "k")
				check(c.want, "GETRANGE", "k", "0", "-1")
				s.do("SETRANGE", "k", "40000", "z") // no hidden page shows when the string grows
				check(c.want+zeros(40000-len(c.want))+"z", "GET", "k")
			}
		})
	}
}
