package selection

import "testing"

func TestSelection(t *testing.T) {
	s := Selection{Prefixes: []string{"b", "a\xff", "b"}, Excluded: []string{"bad"}}
	for _, c := range []struct {
		text  string
		valid bool
	}{{"20:0", true}, {"0:3", true}, {"1", true}, {"3", false}, {"1:7", false}, {"", false}, {"-1", false}, {"5:", false}, {"5:6:7", false}} {
		if err := s.AddDatabase(c.text); (err == nil) != c.valid {
			t.Errorf("AddDatabase(%q): %v", c.text, err)
		}
	}
	const none = -1
	for _, c := range []struct {
		db   int
		key  string
		want int
	}{{0, "b", 3}, {20, "ba", 0}, {1, "a\xffx", 1}, {0, "badge", none}, {0, "", none}, {3, "b", none}} {
		got, ok := s.Place(c.db, c.key)
		back, _ := s.Source(got)
		if ok != (c.want != none) || ok && (got != c.want || back != c.db) {
			t.Errorf("%+v: database %d, %t, and back %d", c, got, ok, back)
		}
	}
	const want = `--db 0:3 --db 1:1 --db 20:0 --prefix "a\xff" --prefix "b" --exclude-prefix "bad"`
	if s.String() != want {
		t.Errorf("got %s, want %s", s, want)
	}
}
