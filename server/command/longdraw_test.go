package command_test

import (
	"fmt"
	"math"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/resp"
)

func namesOf(v resp.Value) (names []string) {
	for _, e := range v.Elems {
		names = append(names, e.Str)
	}
	return names
}

// What is drawn from a long collection lives, also where most of the names that a walk has left are dead by now.
func TestLongDraws(t *testing.T) {
	s := newStore(t)
	s.fill("m", 700)
	l := &long{store: s}
	l.do("SRANDMEMBER", "s")
	gone := []string{"SREM", "s"}
	for i := range 690 {
		gone = append(gone, fmt.Sprint("m", i))
	}
	s.do(gone...)
	left := []string{"m690", "m691", "m692", "m693", "m694", "m695", "m696", "m697", "m698", "m699"}
	for _, count := range []int{1, 3, 9, 10, 11, 1000} {
		for range 5 {
			got := namesOf(l.do("SRANDMEMBER", "s", fmt.Sprint(count)))
			slices.Sort(got)
			if len(slices.Compact(got)) != min(count, 10) {
				t.Fatalf("%d of %d: %q", len(got), count, got)
			}
			for _, name := range append(got, l.do("SRANDMEMBER", "s").Str) {
				if !slices.Contains(left, name) {
					t.Fatalf("%q is dead", name)
				}
			}
		}
	}
	if walks := l.walks; walks > 50 {
		t.Errorf("%d walks", walks)
	}
	for line, want := range map[string]string{"HRANDFIELD h 2": "", "HRANDFIELD h 2 WITHVALUES": "v", "HRANDFIELD h -2 WITHVALUES": "v"} {
		v := l.do(strings.Fields(line)...)
		if want != "" && (len(v.Elems) != 4 || v.Elems[1].Str != want || v.Kind != resp.KindPairs) || want == "" && len(v.Elems) != 2 {
			t.Errorf("%s: %s", line, show(v))
		}
	}
}

// Every element is drawn about as often as any other, and a negative count repeats as often as it should.
func TestLongDrawsAreEven(t *testing.T) {
	s := newStore(t)
	s.fill("", 600)
	l := &long{store: s}
	seen, draws, repeats := map[string]int{}, 0, 0
	for range 300 {
		l.memory = nil // so that each call draws anew
		within := map[string]bool{}
		for _, name := range namesOf(l.do("SRANDMEMBER", "s", "-40")) {
			if within[name] {
				repeats++
			}
			within[name] = true
			seen[name]++
			draws++
		}
	}
	chi := 0.0
	expected := float64(draws) / 600
	for i := range 600 {
		off := float64(seen[fmt.Sprint(i)]) - expected
		chi += off * off / expected
	}
	// Of 599 degrees of freedom: 599 on average, with a deviation of 35.
	if draws != 12_000 || chi > 599+6*35 || chi < 599-6*35 {
		t.Errorf("%d draws, chi squared %.0f", draws, chi)
	}
	// 300 times the expected 40 - 600(1 - (1-1/600)^40) = 1.27.
	if want := 300 * (40 - 600*(1-math.Pow(1-1.0/600, 40))); math.Abs(float64(repeats)-want) > 6*math.Sqrt(want) {
		t.Errorf("%d repeats, want about %.0f", repeats, want)
	}
}

func TestLongInspection(t *testing.T) {
	s := newStore(t)
	s.fill("m", 600)
	for i := range 600 {
		s.do("RPUSH", "l", fmt.Sprint(i))
		s.do("ZADD", "z", fmt.Sprint(i), fmt.Sprint("m", i))
	}
	l := &long{store: s}
	for key, encoding := range map[string]string{"h": "hashtable", "s": "hashtable", "l": "quicklist", "z": "skiplist"} {
		if v := l.do("OBJECT", "ENCODING", key); v.Str != encoding || show(v) != show(s.do("OBJECT", "ENCODING", key)) {
			t.Errorf("OBJECT ENCODING %s: %s", key, show(v))
		}
	}
}

// MEMORY USAGE is exact without a look at the elements, whichever of them are large.
func TestLongMemoryUsage(t *testing.T) {
	s := newStore(t)
	s.do("RPUSH", "l", strings.Repeat("x", 100_000))
	for i := range 50 {
		s.do("RPUSH", "l", fmt.Sprint(i))
	}
	keyLen := len(object.AppendRowKey(nil, testSecret, 0, ref("l"), nil))
	want := keyLen + len(s.rows[storeKey(ref("l"))])
	for _, sub := range s.subs(ref("l")) {
		want += keyLen + len(sub) + len(s.rows[elementKey(ref("l"), sub)])
	}
	for _, samples := range []string{"0", "5"} {
		if got := s.do("MEMORY", "USAGE", "l", "SAMPLES", samples).Int; got != int64(want) {
			t.Errorf("MEMORY USAGE with %s samples is %d, want %d", samples, got, want)
		}
	}
}
