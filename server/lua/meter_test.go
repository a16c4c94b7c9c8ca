package lua

import (
	"errors"
	"runtime"
	"strings"
	"testing"
)

var errTime = errors.New("out of steps")

// limited runs source without libraries. It returns the result, and the most live memory that the Go heap had gained at a poll.
func limited(t testing.TB, source string, memory, polls int, watchHeap bool) (result Value, peak int, err error) {
	t.Helper()
	heap := func() int {
		runtime.GC()
		var stats runtime.MemStats
		runtime.ReadMemStats(&stats)
		return int(stats.HeapAlloc)
	}
	s := NewState()
	before := 0
	if watchHeap {
		before = heap()
	}
	s.Reset(Limits{Memory: memory, Poll: func() error {
		if watchHeap {
			peak = max(peak, heap()-before)
		}
		if polls--; polls < 0 {
			return errTime
		}
		return nil
	}})
	err = s.Guard(func() {
		fn, bad := s.Load(source, "=test")
		if bad != nil {
			s.Raise(s.NewString(bad.Error()))
		}
		result = s.Call(fn)
	})
	return result, peak, err
}

// longString defines s as a string of 64 KiB.
const longString = "local s = 'x' for i = 1, 16 do s = s .. s end "

func TestEndlessProgramsAreStopped(t *testing.T) {
	for _, source := range []string{
		"while true do end",
		"repeat until false",
		"for i = 1, 0, 0 do end",
		"for k in function() return 1 end do end",
		"local function f() return f() end f()",
	} {
		if _, _, err := limited(t, source, 1<<20, 5, false); !errors.Is(err, errTime) {
			t.Errorf("%s: got %v", source, err)
		}
	}
}

// Each of these runs only 200 instructions, but they cost as much as the string is long.
func TestStepsCountTheLengthOfStrings(t *testing.T) {
	for _, operation := range []string{"t[s]", "s == same", "s < same", "s .. 'y'", "digits + 0"} {
		source := longString + "local t, same, digits = {a = 1}, s .. '', '0' for i = 1, 16 do digits = digits .. digits end " +
			"for i = 1, 100 do local v = " + operation + " end"
		if _, _, err := limited(t, source, 1<<20, 10, false); !errors.Is(err, errTime) {
			t.Errorf("%s: got %v", operation, err)
		}
	}
}

func TestMemoryLimitHoldsOnTheGoHeap(t *testing.T) {
	limit := 2 << 20
	if testing.Short() {
		limit = 512 << 10
	}
	for _, source := range []string{
		"while true do s = s .. s end",
		"local t = {} while true do t[#t + 1] = 1 end",
		"local t = {} for i = 1, 1e9 do t[-i] = 1 end",
		"local t = {} for i = 1, 1e9 do t['key' .. i] = s end",
		"local t = {} for i = 1, 1e9 do t[i] = s .. i end",
		"local t while true do t = {t} end",
		"local f while true do local g = f f = function() g = g end end",
		"local function f(n) return s .. n == f(n + 1) end f(1)",
		"local function f(...) return f(1, ...) + 1 end f()",
	} {
		_, peak, err := limited(t, longString+source, limit, 1000, true)
		if !errors.Is(err, ErrMemory) || peak > limit*3/2 {
			t.Errorf("%s: got %v, with %d bytes on the heap", source, err, peak)
		}
	}
}

func TestGarbageAndSharedStringsDoNotCount(t *testing.T) {
	for _, source := range []string{
		"for i = 1, 1000 do local copy = s .. i end",
		"for i = 1, 100000 do local t = {i, name = 'n' .. i} end",
		"local t = {} for i = 1, 1000 do t[i] = s local copy = s .. i end",
	} {
		if result, _, err := limited(t, longString+source+" return 1", 1<<20, 1e6, false); err != nil || result != Int(1) {
			t.Errorf("%s: got %v, %v", source, result, err)
		}
	}
}

func TestExternalMemoryCounts(t *testing.T) {
	s := NewState()
	s.Reset(Limits{Memory: 1 << 20})
	hold := func(bytes int) error { return s.Guard(func() { s.Meter.SetExternal(bytes) }) }
	for range 10 {
		if err := errors.Join(hold(900<<10), hold(0)); err != nil {
			t.Fatalf("memory that the host has freed still counts: %v", err)
		}
	}
	if err := hold(900 << 10); err != nil {
		t.Fatal(err)
	}
	if err := s.Guard(func() { s.Meter.Charge(300 << 10) }); !errors.Is(err, ErrMemory) {
		t.Errorf("got %v", err)
	}
}

func TestDeepSourceIsRefused(t *testing.T) {
	const n = 100_000
	for _, source := range []string{
		"return " + strings.Repeat("(", n), "return " + strings.Repeat("{", n), "return " + strings.Repeat("- ", n),
		strings.Repeat("do ", n), "return " + strings.Repeat("function() return ", n),
		"return a" + strings.Repeat("+a", n), "return a" + strings.Repeat("..a", n), "return a" + strings.Repeat(".a", n),
		"a" + strings.Repeat("()", n), "a" + strings.Repeat(":m()", n), "if a" + strings.Repeat(" or a", n) + " then end",
	} {
		if _, err := Compile(source, "=test"); err == nil || !strings.Contains(err.Error(), "too many syntax levels") {
			t.Errorf("%.30s: got %v", source, err)
		}
	}
}

// FuzzSource compiles and runs any text. It must end within the limits, and without a panic.
func FuzzSource(f *testing.F) {
	for _, seed := range []string{
		"local a, b = 1, 'x' a, b = b, a return a .. b, #a, -b, not a",
		"local t = {1, 2, x = 3, [4] = 5, ...} for i = 1, #t, 2 do t[i] = t[i] ^ 2 % 3 end return t.x",
		"local function f(n, ...) if n <= 0 then return ... elseif n > 9 then return else return f(n - 1, n, ...) end end return f(5)",
		"local n = 0 local o = {} function o:add(k) n = n + k return self end o:add(1):add(2) repeat local m = n n = n - 1 until m < 0 or n == 3",
		"for k, v in function(_, i) if i < 3 then return i + 1, arg end end, nil, 0 do while v ~= k do break end end",
		"return [==[\r\n]]]==], '\\65\\n\\\n', 0x1F, 1e-3, .5 --[[ comment ]] -- more",
	} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, source string) {
		const limit = 256 << 10
		result, _, err := limited(t, source, limit, 3, false)
		if text, _ := result.Str(); len(text) > limit {
			t.Errorf("a string of %d bytes under a limit of %d", len(text), limit)
		}
		if again, _, errAgain := limited(t, source, limit, 3, false); again.String() != result.String() || (err == nil) != (errAgain == nil) {
			t.Errorf("one run gave %v, %v and the next %v, %v", result, err, again, errAgain)
		}
	})
}
