package lua_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/corelib"
	"github.com/rondokv/rondo/server/lua/stringlib"
	"github.com/rondokv/rondo/test/luatest"
	"github.com/rondokv/rondo/test/testseed"
)

func languageState() *lua.State { return luatest.NewState(corelib.Open, stringlib.Open) }

// The outcomes in these files are the answers of redis-server 7.0.
func TestLanguage(t *testing.T) {
	luatest.CheckFiles(t, languageState(), luatest.Limits{Steps: 1e9, Memory: 256 << 20}, "testdata/*.txt")
}

// redis-server answers these programs differently.
func TestDifferencesFromRedis(t *testing.T) {
	luatest.Check(t, languageState(), luatest.Limits{}, []luatest.Case{
		{Source: `return pairs({}) == next`, Want: "true"},
		{Source: `return coroutine.wrap(function() for _ in function() coroutine.yield(1) end do end end)()`, Want: "1"},
		{Source: `local v = 'a' return 1 + (1 and v)`, Want: "error: c:1: attempt to perform arithmetic on a string value"},
		{Source: "return " + strings.Repeat("1 + ", 20_000) + "1", Want: "syntax: c:1: chunk has too many syntax levels"},
	})
}

func TestLanguageUnderLimits(t *testing.T) {
	s := languageState()
	luatest.Check(t, s, luatest.Limits{Steps: 1e5}, []luatest.Case{
		{Source: `while true do end`, Want: luatest.OutOfSteps},
		{Source: `repeat until false`, Want: luatest.OutOfSteps},
		{Source: `local a = 1 repeat until a > 1`, Want: luatest.OutOfSteps},
		{Source: `local a repeat until a`, Want: luatest.OutOfSteps},
		{Source: `for i = 1, 1/0 do end`, Want: luatest.OutOfSteps},
		{Source: `for i = 2, 1, 0 do end`, Want: luatest.OutOfSteps},
		{Source: `for _ in type, 1 do end`, Want: luatest.OutOfSteps},
		{Source: `local t = {1} for i in ipairs(t) do t[i + 1] = 1 end`, Want: luatest.OutOfSteps},
		{Source: `local function f() return f() end f()`, Want: luatest.OutOfSteps},
		{Source: `('a'):rep(30000):find(('.-'):rep(9) .. 'b')`, Want: luatest.OutOfSteps},
	})
	luatest.Check(t, s, luatest.Limits{Steps: 1e9, Memory: 1 << 20}, []luatest.Case{
		{Source: `return ('x'):rep(2^21)`, Want: luatest.OutOfMemory},
		{Source: `local t = {} while true do t[#t + 1] = #t .. '' end`, Want: luatest.OutOfMemory},
		{Source: `local s = 'x' while true do s = s .. s end`, Want: luatest.OutOfMemory},
		{Source: `local t = {} while true do t = {t} end`, Want: luatest.OutOfMemory},
		{Source: `local t = {} while true do t = {[t] = 1} end`, Want: luatest.OutOfMemory},
		{Source: `local t = {} while true do t = setmetatable({}, t) end`, Want: luatest.OutOfMemory},
		{Source: `local t = {} while true do local u = t t = function() return u end end`, Want: luatest.OutOfMemory},
		{Source: `local t = {} while true do local u u = t t = function() return u end end`, Want: luatest.OutOfMemory},
		{Source: `local function f(...) f(1, ...) end f()`, Want: luatest.OutOfMemory},
		{Source: `return ('a'):rep(1e5):gsub('a', ('b'):rep(100))`, Want: luatest.OutOfMemory},
		{Source: `return string.format('%s%s', ('x'):rep(6e5), ('x'):rep(6e5))`, Want: luatest.OutOfMemory},

		// Values that the program cannot reach do not count.
		{Source: `local s for i = 1, 1e4 do s = ('x'):rep(1000) .. i end return #s`, Want: "1005"},
		{Source: `for i = 1, 1e5 do local t = {} t.self = function() return t end end`},
		{Source: `local t = {} for i = 1, 2e5 do t[i] = i t[i - 10] = nil end`},
		{Source: `local t = {} for i = 1, 1e5 do t['k' .. i] = i t['k' .. i - 10] = nil end`},
		{Source: `local s, t = ('x'):rep(1e5), {} for i = 1, 1000 do t[i] = s end collectgarbage()`},
	})
}

// expression is a source text and its value.
type expression struct{ source, value string }

func (e expression) truthy() bool { return e.value != "nil" && e.value != "false" }

func logicalExpression(random *rand.Rand, depth int) expression {
	if depth == 0 {
		leaves := []expression{
			{"x", "5"}, {"no", "false"}, {"none", "nil"}, {"7", "7"}, {"'s'", "s"}, {"false", "false"}, {"nil", "nil"}, {"true", "true"},
			{"id(x)", "5"}, {"id(no)", "false"}, {"id(none)", "nil"}, {"id(8)", "8"},
			{"x == 5", "true"}, {"x < 5", "false"}, {"x + 1", "6"}, {"t.a", "9"}, {"t.b", "nil"},
		}
		return leaves[random.IntN(len(leaves))]
	}
	a, b := logicalExpression(random, random.IntN(depth)), logicalExpression(random, depth-1)
	if random.IntN(2) == 0 {
		a, b = b, a
	}
	operator := []string{"not", "and", "or"}[random.IntN(3)]
	if operator == "not" {
		return expression{"not (" + a.source + ")", fmt.Sprint(!a.truthy())}
	}
	e := expression{fmt.Sprintf("(%s) %s (%s)", a.source, operator, b.source), a.value}
	if a.truthy() == (operator == "and") {
		e.value = b.value
	}
	return e
}

func TestGeneratedLogic(t *testing.T) {
	const prefix = `local x, no, none, t = 5, false, nil, {a = 9} local function id(v) return v end `
	s, random := languageState(), testseed.Rand()
	rounds := testseed.Size(1000, 200)
	for i := 0; i < rounds && !t.Failed(); i++ {
		e := logicalExpression(random, 1+random.IntN(4))
		var cases []luatest.Case
		for _, use := range []string{
			`x = %s return x`, `local y = %s return y`, `return (%s)`, `t.c = %s return t.c`, `return id(%s)`, `no, x = 1, %s return x`,
		} {
			cases = append(cases, luatest.Case{Source: prefix + fmt.Sprintf(use, e.source), Want: e.value})
		}
		for _, use := range []string{
			`if %s then return true end return false`,
			`while %s do return true end return false`,
			`local again repeat if again then return false end again = true until %s return true`,
		} {
			cases = append(cases, luatest.Case{Source: prefix + fmt.Sprintf(use, e.source), Want: fmt.Sprint(e.truthy())})
		}
		luatest.Check(t, s, luatest.Limits{Steps: 1e6}, cases)
	}
}

// assignment returns a multiple assignment, and the same in single steps.
func assignment(random *rand.Rand) (multiple, single string) {
	places := []struct{ table, key string }{
		{"", "a"}, {"", "b"}, {"", "c"}, {"", "g"}, {"", "up"}, {"", "t"}, {"t", "'x'"}, {"t", "a"}, {"t", "b"},
	}
	values := []string{
		"a", "b", "c", "g", "up", "t.x", "t[a]", "a + b", "-b", "{y = a}", "id(a)", "id(b, c)", "two()", "(two())", "nil", "3",
		"a and c", "id(b) or a", "a == b", "function() return a end",
	}
	var left, right, saved []string
	var save, store string
	for i := range 1 + random.IntN(4) {
		p := places[random.IntN(len(places))]
		place, savedPlace := p.key, p.key
		if p.table != "" {
			place, savedPlace = p.table+"["+p.key+"]", fmt.Sprintf("t%d[k%[1]d]", i+1)
			save += fmt.Sprintf("local t%d = %s local k%[1]d = %[3]s ", i+1, p.table, p.key)
		}
		left, saved = append(left, place), append(saved, fmt.Sprint("v", i))
		store = fmt.Sprintf(" %s = v%d", savedPlace, i) + store
	}
	for range 1 + random.IntN(4) {
		right = append(right, values[random.IntN(len(values))])
	}
	list := " = " + strings.Join(right, ", ")
	return strings.Join(left, ", ") + list, save + "local " + strings.Join(saved, ", ") + list + store
}

func TestGeneratedAssignments(t *testing.T) {
	const prefix = `
		g = 4 local a, b, c, up, t = 1, 2, 3, 5, {10, 20, x = 30} local t0 = t
		local function id(...) return ... end local function two() return 8, 9 end
		local function show(v) return type(v) == 'table' and 'y' .. tostring(v.y) or v end
	`
	const suffix = ` f() return show(a), show(b), show(c), show(g), show(up), show(t), show(t0[1]), show(t0[2]), show(t0.x)`
	s, random := languageState(), testseed.Rand()
	s.Globals().SetReadOnly(false)
	rounds := testseed.Size(1000, 200)
	for i := 0; i < rounds && !t.Failed(); i++ {
		multiple, single := assignment(random)
		for _, use := range []string{`local function f() up = up end %s`, `local function f() %s end`} {
			want := luatest.Run(s, luatest.Limits{}, prefix+fmt.Sprintf(use, single)+suffix)
			if strings.HasPrefix(want, "error") || strings.HasPrefix(want, "syntax") {
				t.Fatalf("%s: %s", single, want)
			}
			luatest.Check(t, s, luatest.Limits{}, []luatest.Case{{Source: prefix + fmt.Sprintf(use, multiple) + suffix, Want: want}})
		}
	}
}

func TestTableAgainstMap(t *testing.T) {
	s, random := lua.NewState(), testseed.Rand()
	keys := []lua.Value{lua.Bool(true), lua.Bool(false)}
	for i := range 40 {
		keys = append(keys, lua.Literal(fmt.Sprint("k", i)), lua.Number(float64(i)/2), lua.Int(i+1))
	}
	for round := range testseed.Sample(300) {
		table, twin := s.NewTable(random.IntN(5), random.IntN(5)), map[string]lua.Value{}
		for i := range random.IntN(400) {
			key, v := keys[random.IntN(len(keys))], lua.Int(i)
			twin[key.String()] = v
			if random.IntN(3) == 0 {
				v = lua.Nil()
				delete(twin, key.String())
			}
			s.RawSet(table, key, v)
			if n := table.Len(); n > 0 && table.At(n).IsNil() || !table.At(n+1).IsNil() {
				t.Fatalf("round %d: the length %d is no border", round, n)
			}
		}
		for _, key := range keys {
			if got, want := s.RawGet(table, key), twin[key.String()]; !s.RawEqual(got, want) {
				t.Fatalf("round %d: key %v has %v, want %v", round, key, got, want)
			}
		}
		for key, v := s.Next(table, lua.Nil()); !key.IsNil(); key, v = s.Next(table, key) {
			if !s.RawEqual(v, twin[key.String()]) {
				t.Fatalf("round %d: next returns %v = %v, which is wrong or repeated", round, key, v)
			}
			delete(twin, key.String())
		}
		if len(twin) > 0 {
			t.Fatalf("round %d: next misses %v", round, twin)
		}
	}
}
