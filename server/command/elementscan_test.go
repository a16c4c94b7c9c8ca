package command_test

import (
	"fmt"
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/testseed"
)

// fill adds n elements with names of that prefix to a hash h and a set s.
func (s *store) fill(prefix string, n int) {
	set, hash := []string{"SADD", "s"}, []string{"HSET", "h"}
	for i := range n {
		name := fmt.Sprint(prefix, i)
		set, hash = append(set, name), append(hash, name, "v")
	}
	s.do(set...)
	s.do(hash...)
}

// scan returns the names that one call of HSCAN or SSCAN gives, and the next cursor.
func (s *store) scan(command, cursor, count string) (names []string, next string) {
	s.t.Helper()
	key, step := "s", 1
	if command == "HSCAN" {
		key, step = "h", 2
	}
	v := s.do(command, key, cursor, "COUNT", count)
	if len(v.Elems) != 2 {
		s.t.Fatalf("%s: %s", command, show(v))
	}
	for i := 0; i < len(v.Elems[1].Elems); i += step {
		names = append(names, v.Elems[1].Elems[i].Str)
	}
	return names, v.Elems[0].Str
}

func TestSmallCollectionIsScannedAtOnce(t *testing.T) {
	s := newStore(t)
	for size, want := range map[int]int{512: 512, 513: 10} {
		s.fill("m", size)
		for _, command := range []string{"SSCAN", "HSCAN"} {
			if names, next := s.scan(command, "0", "10"); len(names) != want || (next == "0") != (size == want) {
				t.Errorf("%s of %d: %d elements, cursor %s", command, size, len(names), next)
			}
		}
		s.do("DEL", "s", "h")
	}
}

// A scan takes few calls also of a large collection: each call reads all of it.
func TestScanOfLargeCollection(t *testing.T) {
	size := testseed.Size(6400, 1280)
	s := newStore(t)
	s.fill("m", size)
	seen, calls := map[string]bool{}, 0
	for cursor, done := "0", false; !done; done = cursor == "0" {
		var names []string
		names, cursor = s.scan("SSCAN", cursor, "10")
		for _, name := range names {
			seen[name] = true
		}
		calls++
	}
	if len(seen) != size || calls > 70 {
		t.Errorf("%d elements in %d calls", len(seen), calls)
	}
}

// What stays is returned, and once, while other elements come and go; and no call returns more than it should.
func TestScanMeetsWhatStays(t *testing.T) {
	for _, command := range []string{"SSCAN", "HSCAN"} {
		for _, count := range []int{10, 100, 1000} {
			s := newStore(t)
			s.fill("stays", 300)
			s.fill("goes", 300)
			seen := map[string]int{}
			calls := 0
			for cursor, done := "0", false; !done; done = cursor == "0" {
				var names []string
				names, cursor = s.scan(command, cursor, fmt.Sprint(count))
				calls++
				if len(names) > count {
					t.Fatalf("%s: %d elements in one answer, COUNT %d", command, len(names), count)
				}
				for _, name := range names {
					seen[name]++
				}
				if calls < 300 {
					gone, come := fmt.Sprint("goes", calls), fmt.Sprint("comes", calls)
					s.do("SREM", "s", gone)
					s.do("HDEL", "h", gone)
					s.do("SADD", "s", come)
					s.do("HSET", "h", come, "v")
				}
			}
			for i := range 300 {
				if n := seen[fmt.Sprint("stays", i)]; n != 1 {
					t.Errorf("%s COUNT %d: element %d came %d times", command, count, i, n)
				}
			}
			if calls < 600/count {
				t.Errorf("%s COUNT %d: %d calls", command, count, calls)
			}
		}
	}
}

// Elements of one hash come together, whatever COUNT says: a cursor cannot point between them. A cursor that one build has given out must
// go on in the next, so the hash is written here.
func TestScanOfEqualHashes(t *testing.T) {
	s := newStore(t)
	s.fill("", 600)
	s.do("SADD", "s", "104416", "171390", "32568", "359737")
	if names, _ := s.scan("SSCAN", "68019635859", "1"); !slices.Equal(names[:2], []string{"104416", "171390"}) {
		t.Errorf("of one hash: %q", names)
	}
	for _, count := range []string{"1", "2", "3", "10", "300", "603", "604", "605", "9223372036854775807"} {
		seen := map[string]int{}
		for cursor, done := "0", false; !done; done = cursor == "0" {
			var names []string
			names, cursor = s.scan("SSCAN", cursor, count)
			for _, name := range names {
				seen[name]++
			}
		}
		for name, n := range seen {
			if n != 1 {
				t.Errorf("COUNT %s: %s came %d times", count, name, n)
			}
		}
		if len(seen) != 604 {
			t.Errorf("COUNT %s: %d elements of 604", count, len(seen))
		}
	}
}
