package stringlib_test

import (
	"runtime"
	"strings"
	"testing"
	"unsafe"

	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/corelib"
	"github.com/rondokv/rondo/server/lua/stringlib"
	"github.com/rondokv/rondo/test/luatest"
)

func newState() *lua.State { return luatest.NewState(corelib.Open, stringlib.Open) }

func TestAnswersOfRedis(t *testing.T) {
	luatest.CheckFiles(t, newState(), luatest.Limits{}, "testdata/*.txt")
}

func TestDumpIsRefused(t *testing.T) {
	got := luatest.Run(newState(), luatest.Limits{}, `return string.dump(function() end)`)
	if got != "error: c:1: unable to dump given function" {
		t.Error(got)
	}
}

// Each program gets a long string as s, and would finish if its loop were not metered.
func TestStepLimit(t *testing.T) {
	s, long := newState(), strings.Repeat("a", 4<<20)
	for _, source := range []string{
		`s:find('b', 1, true)`,
		`s:sub(1, 2e4):find(s:sub(1, 1e4) .. 'b', 1, true)`,
		`string.find('', s)`,
		`s:match('a*')`,
		`pcall(s.match, s:sub(1, 22), ('a?'):rep(22) .. 'b')`,
		`s:gmatch('%d')()`,
		`s:gsub('', '')`,
		`s:sub(1, 1000):gsub('b*', ('%0'):rep(1000))`,
		`s:sub(1, 1000):gsub('.', s:sub(1, 1e4))`,
		`s:gsub('.', {})`,
		`s:upper()`, `s:lower()`, `s:reverse()`, `('a'):rep(#s)`,
		`for i = 1, 10 do s:sub(2) end`,
		`for i = 1, 10 do s:format() end`,
		`('%q'):format(s:sub(1, 2e5))`,
		`('%%'):rep(1e5):format()`,
		`for i = 1, 100 do ('%.99e'):format(1e-300) end`,
		`for i = 1, 100 do s:byte(1, 7000) end`,
	} {
		if got := luatest.Run(s, luatest.Limits{Steps: 100_000}, "local s = ...; "+source, long); got != luatest.OutOfSteps {
			t.Errorf("%s: %.100q", source, got)
		}
	}
	luatest.Check(t, s, luatest.Limits{Steps: 100_000}, []luatest.Case{
		{Source: `for i = 1, 1000 do (''):rep(2^31 - 1) end return ('a1'):match('%d')`, Want: "1"},
	})
}

// allocated returns the bytes that run allocates, including garbage.
func allocated(run func()) int {
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	run()
	runtime.ReadMemStats(&after)
	return int(after.TotalAlloc - before.TotalAlloc)
}

func TestMemoryLimit(t *testing.T) {
	const limit = 1 << 20
	s := newState()
	for _, source := range []string{
		`s:rep(2^31 - 1)`,
		`s:gsub('.', s)`,
		`s:gsub('.+', ('%0'):rep(1000))`,
		`s:gsub('.', function() return s end)`,
		`s:gsub('.', {a = s})`,
		`s:match(('('):rep(30) .. '.*' .. (')'):rep(30) .. '.')`,
		`s:match(s)`,
		`s:match(('[a]'):rep(2e4))`,
		`('%s'):rep(12):format(s, s, s, s, s, s, s, s, s, s, s, s)`,
		`('%q'):format(('\0'):rep(3e5))`,
		`local t = {} for i = 1, 100 do t[i] = s:sub(i) end`,
		`local t = {} for i = 1, 100 do t[i] = s:upper() end`,
		`local t = {} for i = 1, 100 do t[i] = s:rep(2):gmatch('.') end`,
		`local function f() s:gsub(s:sub(1, 3000), f, 1) end f()`,
	} {
		var got string
		bytes := allocated(func() {
			got = luatest.Run(s, luatest.Limits{Memory: limit}, "local s = ('a'):rep(1e5); "+source)
		})
		if got != luatest.OutOfMemory || bytes > 4*limit {
			t.Errorf("%s: %.100q after allocating %d bytes", source, got, bytes)
		}
	}
}

func TestGarbageDoesNotCount(t *testing.T) {
	luatest.Check(t, newState(), luatest.Limits{Memory: 1 << 20}, []luatest.Case{
		{Source: `return ('ab'):rep(1e5):gsub('(a)(b)', function() return '' end)`, Want: " 100000"},
		{Source: `return ('a'):rep(2e5):gsub('.', {a = ''})`, Want: " 200000"},
		{Source: `local n = 0 for _ in ('a'):rep(2e5):gmatch('.') do n = n + 1 end return n`, Want: "200000"},
	})
}

func TestNestedGsubIsLimited(t *testing.T) {
	got := luatest.Run(newState(), luatest.Limits{}, `local function f(s) return (s:gsub('.', f)) end f('a')`)
	if !strings.HasSuffix(got, "C stack overflow") {
		t.Error(got)
	}
}

func TestSubstringsAreCopies(t *testing.T) {
	s, parent := newState(), "key:"+strings.Repeat("a", 1000)
	for name, second := range map[string]lua.Value{"sub": lua.Int(5), "match": lua.Literal("a+")} {
		err := s.Guard(func() {
			part, _ := s.Call(s.Globals().Field("string").Table().Field(name), lua.Literal(parent), second).Str()
			if part != parent[4:] || unsafe.StringData(part) == unsafe.StringData(parent[4:]) {
				t.Errorf("%s did not return a copy", name)
			}
		})
		if err != nil {
			t.Fatal(err)
		}
	}
}

func FuzzPattern(f *testing.F) {
	f.Add("key = value", "^(%w+)%s*=%s*(.-)$", "%2 %1", 1.0)
	f.Add("f(a(b))\x00", "%f[%a]()%a%b()[^]%z-]?", "%0%%%", -3.5)
	f.Add(strings.Repeat("a", 40), strings.Repeat("(a*)", 20)+"%1b", "%-+#08.3g%q%5s", 1e300)
	f.Add("a", "[#-%%", "%#x%c%.99f", -1e19)
	const memory = 256 << 10
	s := newState()
	f.Fuzz(func(t *testing.T, subject, pattern, replacement string, x float64) {
		run := func(source string) string {
			return luatest.Run(s, luatest.Limits{Steps: 60_000, Memory: memory}, "local s, p, r, x = ... "+source,
				subject, pattern, replacement, lua.Number(x).String())
		}
		if run(`return s:gsub(p, '%0') == s`) == "false" {
			t.Error("replacing each match by itself changed the subject")
		}
		for _, source := range []string{
			`return s:find(p, x)`,
			`return s:find(p, x, true)`,
			`return s:match(p, x)`,
			`for _ in s:gmatch(p) do end`,
			`return s:gsub(p, r)`,
			`return s:gsub(p, {[s] = r}, x)`,
			`return s:gsub(p, function(c) return (r:gsub(p, c)) end)`,
			`return r:format(x, x, x, s, p)`,
			`return r:format(s, p, x)`,
		} {
			got := run(source)
			// The captures of a match may all be the subject, which is not copied.
			if len(got) > memory+memory/16+33*len(subject) {
				t.Errorf("%s returned %d bytes", source, len(got))
			}
		}
	})
}
