package pattern

import (
	"errors"
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// The replies of redis-server to every kind of item are checked in package
// stringlib. These tests check the search order and the cost.

var errStopped = errors.New("stopped by the meter")

// counter is a Meter that panics with errStopped above its limit, if it has one.
type counter struct{ work, largest, bytes, limit int }

func (c *counter) Grow(n int) { c.bytes += n }

func (c *counter) Work(n int) {
	c.work += n
	c.largest = max(c.largest, n)
	if c.limit > 0 && c.work > c.limit {
		panic(errStopped)
	}
}

func randomText(r *rand.Rand, alphabet string, size int) string {
	b := make([]byte, size)
	for i := range b {
		b[i] = alphabet[r.IntN(len(alphabet))]
	}
	return string(b)
}

// Go's regexp prefers the same match as a backtracking search does.
func TestAgreesWithRegexp(t *testing.T) {
	sets := [][2]string{{"a", "a"}, {"b", "b"}, {".", "."}, {"%d", `\d`}, {"%D", `\D`}, {"[^a]", "[^a]"}, {"[0-9b]", "[0-9b]"}}
	quantifiers := [][2]string{{"", ""}, {"*", "*"}, {"+", "+"}, {"-", "*?"}, {"?", "?"}}
	r := rand.New(rand.NewPCG(1, 2))
	m := NewMatcher(new(counter))
	for range 3000 {
		var lua, re string
		if r.IntN(4) == 0 {
			lua, re = "^", "^"
		}
		for range r.IntN(6) {
			s, q := sets[r.IntN(len(sets))], quantifiers[r.IntN(len(quantifiers))]
			lua, re = lua+"("+s[0]+q[0]+")", re+"("+s[1]+q[1]+")"
		}
		if r.IntN(4) == 0 {
			lua, re = lua+"$", re+"$"
		}
		m.Compile(lua)
		twin := regexp.MustCompile(re)
		for range 5 {
			subject := randomText(r, "aab1", r.IntN(10))
			var got []int
			match, found, err := m.Find(subject, 0)
			if found {
				got = append(got, match.Start, match.End)
				for i := range m.Captures() {
					c, _ := m.Capture(i)
					got = append(got, c.Start, c.End)
				}
			}
			if want := twin.FindStringSubmatchIndex(subject); err != nil || !slices.Equal(got, want) {
				t.Fatalf("%q in %q: %v, %v; want %v", lua, subject, got, err, want)
			}
		}
	}
}

func TestAddRange(t *testing.T) {
	for lo := range 256 {
		for hi := range 256 {
			var s byteSet
			s.addRange(byte(lo), byte(hi))
			for c := range 256 {
				if s.has(byte(c)) != (lo <= c && c <= hi) {
					t.Fatalf("range %d-%d is wrong about %d", lo, hi, c)
				}
			}
		}
	}
}

func TestWindowEdges(t *testing.T) {
	meter := new(counter)
	m := NewMatcher(meter)
	for _, needle := range []string{"b", "ab", strings.Repeat("b", 40), strings.Repeat("a", 300) + "b"} {
		for at := batch - 45; at < batch+5; at++ {
			for _, tail := range []string{"", "aa"} {
				s := strings.Repeat("a", at) + needle + tail
				if got := Index(s, needle, meter); got != at {
					t.Fatalf("Index of %q = %d, want %d", needle, got, at)
				}
				if got := Index(s[:at+len(needle)-1], needle, meter); got != -1 {
					t.Fatalf("Index of %q, cut off at the end = %d", needle, got)
				}
				m.Compile("^a*")
				if got, _, _ := m.Find(s, 0); got.End != strings.IndexByte(s, 'b') {
					t.Fatalf("the run of %d ends at %d", strings.IndexByte(s, 'b'), got.End)
				}
			}
		}
	}
}

func TestMeterStopsLongWork(t *testing.T) {
	long := strings.Repeat("a", 1<<20)
	find := func(subject, text string) func(Meter) {
		return func(meter Meter) {
			m := NewMatcher(meter)
			m.Compile(text)
			_, _, _ = m.Find(subject, 0)
		}
	}
	for name, run := range map[string]func(Meter){
		"exponential":    find(long[:40], strings.Repeat("a?", 40)+long[:40]+"b"),
		"skip to start":  find(long, "b"),
		"longest":        find(long, "^a*"),
		"shortest":       find(long, "^a-b"),
		"balance":        find(long, "^%bab"),
		"frontier":       find(long, "%f[b]"),
		"back reference": find(long[:20000], "^(a*)%1b"),
		"long pattern":   find("", long),
		"long set":       find("", "["+long+"]"),
		"plain miss":     func(m Meter) { Index(long, "b", m) },
		"plain needle":   func(m Meter) { Index(long[:20000], long[:10000]+"b", m) },
		"plain check":    func(m Meter) { IsPlain(long, m) },
	} {
		t.Run(name, func(t *testing.T) {
			meter := &counter{limit: 200_000}
			defer func() {
				if err, _ := recover().(error); !errors.Is(err, errStopped) || meter.largest > 2*batch {
					t.Errorf("ended with %v after %+v", err, *meter)
				}
			}()
			run(meter)
		})
	}
}

func TestMemoryDependsOnPatternAlone(t *testing.T) {
	const n = 100_000
	meter := new(counter)
	m := NewMatcher(meter)
	m.Compile(strings.Repeat("[ab]?", n))
	charged := meter.bytes
	if held := 24*cap(m.prog.code) + 32*cap(m.prog.sets) + 24*cap(m.choices); charged < held || charged > 2*held {
		t.Errorf("charged %d bytes, holds %d", charged, held)
	}
	subject := strings.Repeat("a", n)
	if match, _, _ := m.Find(subject, 0); match.End != n || cap(m.choices) != n {
		t.Errorf("match %v with a stack of %d", match, cap(m.choices))
	}
}

func TestReuseAllocatesNothing(t *testing.T) {
	m := NewMatcher(new(counter))
	allocs := testing.AllocsPerRun(10, func() {
		for _, text := range []string{"^(%w+):([^:]*):(.-)$", "[%s,]+"} {
			m.Compile(text)
			_, _, _ = m.Find("user:1000:a, b", 0)
		}
	})
	if allocs != 0 {
		t.Errorf("%v allocations", allocs)
	}
}

func TestWorkDoesNotDependOnEarlierCalls(t *testing.T) {
	meter := new(counter)
	m := NewMatcher(meter)
	var work [2]int
	for i := range work {
		if m.Holds("^[ab]+c") != (i == 1) {
			t.Errorf("Holds is wrong before call %d", i)
		}
		meter.work = 0
		m.Compile("^[ab]+c")
		_, _, _ = m.Find("abc", 0)
		work[i] = meter.work
	}
	if work[0] != work[1] {
		t.Errorf("work: %v", work)
	}
}
