package command_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/test/testseed"
)

// tenOfEach is a store with a set s of 0 to 9 and a hash h of these fields, whose values are v0 to v9.
func tenOfEach(t *testing.T) *store {
	s := newStore(t)
	for i := range 10 {
		s.do("SADD", "s", fmt.Sprint(i))
		s.do("HSET", "h", fmt.Sprint(i), fmt.Sprint("v", i))
	}
	return s
}

func different(all []resp.Value) int {
	seen := map[string]bool{}
	for _, e := range all {
		seen[e.Str] = true
	}
	return len(seen)
}

func TestPopRemovesWhatItReturns(t *testing.T) {
	s := tenOfEach(t)
	for left := 10; left > 0; {
		var popped []resp.Value
		if left%2 == 0 {
			popped = []resp.Value{s.do("SPOP", "s")}
		} else {
			popped = s.do("SPOP", "s", "2").Elems
		}
		for _, p := range popped {
			if left--; s.do("SISMEMBER", "s", p.Str).Int != 0 {
				t.Errorf("%q was popped and is there", p.Str)
			}
		}
		if n := s.do("SCARD", "s").Int; n != int64(left) {
			t.Fatalf("%d left, want %d", n, left)
		}
	}
	if got := show(s.do("EXISTS", "s")); got != ":0" {
		t.Error(got)
	}
	s = tenOfEach(t)
	if v := s.do("SPOP", "s", "9223372036854775807"); different(v.Elems) != 10 || s.do("EXISTS", "s").Int != 0 {
		t.Error(v)
	}
}

func TestDrawCounts(t *testing.T) {
	s := tenOfEach(t)
	for count, want := range map[string]int{"0": 0, "1": 1, "7": 7, "10": 10, "99": 10} {
		for _, line := range [][]string{{"SRANDMEMBER", "s", count}, {"HRANDFIELD", "h", count}} {
			if v := s.do(line...); v.Kind != resp.KindArray || len(v.Elems) != want || different(v.Elems) != want {
				t.Errorf("%q -> %s", line, show(v))
			}
		}
	}
	if v := s.do("SRANDMEMBER", "s", "-1000"); len(v.Elems) != 1000 || different(v.Elems) != 10 {
		t.Errorf("%d elements, %d different", len(v.Elems), different(v.Elems))
	}
	s.unchanged(t)
}

// Each element comes as often as any other, and each field with its own value. The bounds are more than six standard deviations away.
func TestDrawIsFair(t *testing.T) {
	s := tenOfEach(t)
	for line, each := range map[string]int{
		"SRANDMEMBER s": 1, "SRANDMEMBER s 3": 3, "SRANDMEMBER s -3": 3, "HRANDFIELD h": 1, "HRANDFIELD h 3": 3, "HRANDFIELD h 4 WITHVALUES": 4,
	} {
		times := map[string]int{}
		rounds := testseed.Size(5000, 1500)
		for range rounds {
			v := s.do(words(line)...)
			switch v.Kind {
			case resp.KindBulk:
				times[v.Str]++
			case resp.KindPairs:
				for i := 0; i < len(v.Elems); i += 2 {
					if times[v.Elems[i].Str]++; v.Elems[i+1].Str != "v"+v.Elems[i].Str {
						t.Fatalf("%s -> %s", line, show(v))
					}
				}
			default:
				for _, e := range v.Elems {
					times[e.Str]++
				}
			}
		}
		for i := range 10 {
			want := rounds * each / 10
			if n := times[fmt.Sprint(i)]; n < want*7/10 || n > want*13/10 {
				t.Errorf("%s: %d came %d times of about %d", line, i, n, want)
			}
		}
	}
}

// A short request cannot ask for a reply of any size.
func TestDrawsAreBounded(t *testing.T) {
	s := newStore(t)
	s.do("SADD", "small", "a")
	s.do("SADD", "large", strings.Repeat("a", 1<<20))
	s.do("HSET", "h", "a", strings.Repeat("a", 1<<20))
	for _, line := range []string{"SRANDMEMBER small -9223372036854775807", "SRANDMEMBER large -1000", "HRANDFIELD h -1000 WITHVALUES"} {
		if got := show(s.do(words(line)...)); got != "-ERR value is out of range" {
			t.Errorf("%s -> %.100s", line, got)
		}
	}
	if v := s.do("SRANDMEMBER", "large", "-100"); len(v.Elems) != 100 {
		t.Errorf("%.100s", show(v))
	}
}

// A raffle gives the first prize to the first pick. The limits are about six standard deviations from the mean of 100.
func TestPicksComeInRandomOrder(t *testing.T) {
	for _, size := range []int{3, 10, 150} {
		s := newStore(t)
		for i := range size {
			member := fmt.Sprint(1000 + i)
			s.do("SADD", "s", member)
			s.do("HSET", "h", member, "v")
			s.do("ZADD", "z", member, member)
		}
		for _, line := range []string{"SPOP s 3", "SRANDMEMBER s 3", "HRANDFIELD h 3", "ZRANDMEMBER z 3"} {
			lowestFirst := 0
			for range 300 {
				picks := s.do(words(line)...).Elems
				if picks[0].Str < min(picks[1].Str, picks[2].Str) {
					lowestFirst++
				}
				s.do("SADD", "s", picks[0].Str, picks[1].Str, picks[2].Str)
			}
			if lowestFirst < 50 || lowestFirst > 150 {
				t.Errorf("%s of %d: the lowest pick came first in %d of 300 draws", line, size, lowestFirst)
			}
		}
	}
}
