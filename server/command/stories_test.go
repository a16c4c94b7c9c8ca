package command_test

import (
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
)

// tellStories tells each story to Rondo and to a real redis-server.
func tellStories(t *testing.T, stories map[string]string) {
	t.Run("rondo", func(t *testing.T) {
		for name, story := range stories {
			t.Run(name, func(t *testing.T) { compare(t, story, newStore(t).do) })
		}
	})
	t.Run("redis", func(t *testing.T) {
		r := startRedis(t)
		for name, story := range stories {
			r.do("FLUSHALL")
			t.Run(name, func(t *testing.T) { r.compare(t, story) })
		}
	})
}

// compare is tell without time and databases, for any server. The order of elements does not count.
func compare(t *testing.T, story string, do func(args ...string) resp.Value) {
	t.Helper()
	compareBy(t, story, do, equal)
}

// compare checks a story on a real server. Its clock runs on, so a TTL may have fallen by the time since the story began.
func (r *redis) compare(t *testing.T, story string) {
	t.Helper()
	began := time.Now()
	compareBy(t, story, r.do, func(args []string, got, want resp.Value) bool {
		unit, isTTL := map[string]time.Duration{"TTL": time.Second, "PTTL": time.Millisecond}[strings.TrimPrefix(strings.ToUpper(args[0]), "H")]
		if !isTTL {
			return equal(args, want, got)
		}
		return hasFallen(want, got, int64((time.Since(began)+time.Millisecond).Round(unit)/unit)) // Redis counts whole milliseconds
	})
}

// hasFallen reports whether each positive number of want is at most so much lower in got, and everything else is equal.
func hasFallen(want, got resp.Value, most int64) bool {
	if len(want.Elems) > 0 {
		return slices.EqualFunc(want.Elems, got.Elems, func(a, b resp.Value) bool { return hasFallen(a, b, most) })
	}
	return show(want) == show(got) || got.Int > 0 && got.Int < want.Int && want.Int-got.Int <= most
}

func equal(args []string, a, b resp.Value) bool {
	return show(unordered(args, a)) == show(unordered(args, b))
}

func compareBy(t *testing.T, story string, do func(args ...string) resp.Value, same func(args []string, a, b resp.Value) bool) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(story)) {
		line, want, compare := strings.Cut(strings.TrimSpace(line), " -> ")
		args := words(line)
		got := do(args...)
		if !compare {
			if got.IsError() {
				t.Errorf("%s -> %s", line, show(got))
			}
			continue
		}
		wanted, n, err := resp.Decode([]byte(wireOf(want)))
		if err != nil || n != len(wireOf(want)) {
			t.Fatalf("%s: %q is no reply: %v", line, want, err)
		}
		if !same(args, got, wanted) {
			t.Errorf("%s -> %s, want %s", line, show(got), want)
		}
	}
}

// wireOf gives the bytes of a reply that show has written, where no string in it has a space. _ is the empty string.
func wireOf(shown string) string {
	if shown[0] == '-' || shown[0] == '+' {
		return shown + "\r\n"
	}
	return strings.NewReplacer("_", "", " ", "\r\n").Replace(shown) + "\r\n"
}

// unordered sorts what a reply lists in an order that Redis does not promise.
func unordered(args []string, v resp.Value) resp.Value {
	list, size := &v.Elems, 1
	switch strings.ToUpper(args[0]) {
	case "HKEYS", "HVALS", "SMEMBERS", "SINTER", "SUNION", "SDIFF", "SRANDMEMBER", "SPOP":
	case "HRANDFIELD":
		if len(args) == 4 {
			size = 2
		}
	case "HGETALL":
		size = 2
	case "HSCAN", "SSCAN":
		if len(v.Elems) != 2 {
			return v
		}
		if v.Elems = slices.Clone(v.Elems); strings.EqualFold(args[0], "HSCAN") {
			size = 2
		}
		list = &v.Elems[1].Elems
	default:
		return v
	}
	groups := slices.Collect(slices.Chunk(*list, size))
	slices.SortFunc(groups, func(a, b []resp.Value) int {
		return strings.Compare(show(resp.Array(a...)), show(resp.Array(b...)))
	})
	*list = slices.Concat(groups...)
	return v
}

// compareRESP3 compares the bytes that Rondo and Redis answer to the same commands.
func compareRESP3(t *testing.T, lines ...string) {
	t.Helper()
	r, s := startRedis(t), newStore(t)
	r.do("HELLO", "3")
	for _, line := range lines {
		want, got := r.do(words(line)...).AppendTo(nil, 3), s.do(words(line)...).AppendTo(nil, 3)
		if string(want) != string(got) {
			t.Errorf("%s: %q, want %q", line, got, want)
		}
	}
}
