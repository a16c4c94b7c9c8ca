package corelib_test

import (
	"testing"

	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/corelib"
	"github.com/rondokv/rondo/server/lua/stringlib"
	"github.com/rondokv/rondo/test/luatest"
)

func newState() *lua.State {
	return luatest.NewState(corelib.Open, stringlib.Open, func(s *lua.State) {
		list := s.NewTable(3, 0)
		s.SetList(list, 1, []lua.Value{lua.Int(3), lua.Int(1), lua.Int(2)})
		s.SetGlobal("sealed", list.Value())
	})
}

func TestAnswersOfRedis(t *testing.T) {
	luatest.CheckFiles(t, newState(), luatest.Limits{Steps: 1e8, Memory: 64 << 20}, "testdata/*.txt")
}

func expect(t *testing.T, s *lua.State, limits luatest.Limits, want string, sources ...string) {
	t.Helper()
	for _, source := range sources {
		luatest.Check(t, s, limits, []luatest.Case{{Source: source, Want: want}})
	}
}

func TestSealedTablesStayUnchanged(t *testing.T) {
	s := newState()
	expect(t, s, luatest.Limits{}, "error: Attempt to modify a readonly table",
		`rawset(_G, 'x', 1)`,
		`rawset(sealed, 1, nil)`,
		`rawset(getmetatable(''), '__index', nil)`,
		`setmetatable(_G, {})`,
		`setmetatable(sealed, nil)`,
		`table.insert(math, 1)`,
		`table.insert(sealed, 1, 9)`,
		`table.insert(sealed, -1, 9)`,
		`table.insert(sealed, 7, 9)`,
		`table.remove(sealed)`,
		`table.remove(sealed, 1)`,
		`table.sort(sealed)`,
	)
	expect(t, s, luatest.Limits{}, "error: c:1: Attempt to modify a readonly table",
		`x = 1`,
		`string.x = 1`,
		`_G.string = nil`,
		`sealed[1] = 0`,
		`sealed[4] = 0`,
		`getmetatable('').__index.x = 1`,
		`setmetatable({}, {__newindex = math}).pi = 3`,
		`loadstring('function type() end', '=c')()`,
	)
	expect(t, s, luatest.Limits{}, "3,1,2 3 nil nil", `return table.concat(sealed, ','), table.maxn(sealed), x, getmetatable(_G)`)
}

func TestNothingSurvivesReset(t *testing.T) {
	const probe = `return tostring({}), tostring(type), gcinfo(), collectgarbage(), collectgarbage('count'),
		collectgarbage('setpause', 1), collectgarbage('setstepmul', 1), coroutine.running()`
	limits := luatest.Limits{Steps: 1e6, Memory: 1 << 20}
	s, want := newState(), luatest.Run(newState(), limits, probe)
	for _, source := range []string{
		probe,
		`local function f() f() end f()`,
		`coroutine.wrap(function() pcall(function() while true do end end) end)()`,
		`table.sort({1, 2}, function() local t while true do t = {t} end end)`,
	} {
		luatest.Run(s, limits, source)
		expect(t, s, limits, want, probe)
	}
}

// Each program has few instructions of its own, so only the steps of the library function can stop it.
func TestStepLimit(t *testing.T) {
	const list = `local t = {} for i = 1, 1e4 do t[i] = -i end `
	const text = `local s = ('1'):rep(1e5) `
	s, limits := newState(), luatest.Limits{Steps: 1e6}
	expect(t, s, limits, "", list+text+`for i = 1, 1000 do type(t) end`)
	expect(t, s, limits, luatest.OutOfSteps,
		`table.insert({}, -2^31, 1)`,
		list+`for i = 1, 1000 do table.insert(t, 1, 1) end`,
		list+`for i = 1, 1000 do table.remove(t, 1) end`,
		list+`for i = 1, 1000 do table.maxn(t) end`,
		list+`for i = 1, 1000 do table.sort(t) end`,
		list+`for i = 1, 1000 do unpack(t, 1, 7000) end`,
		list+`for i = 1, 1000 do table.foreachi(t, function() end) end`,
		list+`for i = 1, 1000 do table.foreach(t, function() end) end`,
		list+`for i = 1, 1000 do collectgarbage() end`,
		`local t = {} for i = 1, 1e4 do t[i] = '' end for i = 1, 1000 do table.concat(t) end`,
		`for i = 1, 1000 do unpack({}, 1, 7000) end`,
		text+`for i = 1, 1000 do tonumber(s) end`,
		text+`for i = 1, 1000 do tonumber(s, 2) end`,
		text+`for i = 1, 1000 do loadstring(s) end`,
		text+`for i = 1, 1000 do pcall(error, s) end`,
		text+`local u = ('1'):rep(1e5) for i = 1, 1000 do rawequal(s, u) end`,
		`load(function() return ' ' end)`,
		`load(gcinfo)`,
		`pcall(function() while true do end end)`,
		`xpcall(function() while true do end end, function() end)`,
		`xpcall(error, function() while true do end end)`,
		`local function f() xpcall(error, f) error() end f()`,
		`coroutine.resume(coroutine.create(function() while true do end end))`,
		`for i = 1, 1e9 do coroutine.wrap(function() end)() end`,
	)
}

func TestMemoryLimit(t *testing.T) {
	const big = `local s = ('x'):rep(3e5) `
	s, limits := newState(), luatest.Limits{Steps: 1e9, Memory: 1 << 20}
	expect(t, s, limits, luatest.OutOfMemory,
		big+`return table.concat({s, s, s})`,
		big+`return table.concat({1, 2, 3, 4}, s)`,
		big+`pcall(table.concat, {s, s, s})`,
		big+`load(function() return s end)`,
		big+`local t = {} for i = 1, 9 do t[i] = select(2, pcall(error, s, 2)) end`,
		`local t = {} while true do table.insert(t, 1) end`,
		`local t = {} for i = 1, 1e9 do rawset(t, -i, i) end`,
		`local t = {} for i = 1, 2e4 do t[i] = loadstring('return 1') end`,
		`local t = {} for i = 1, 2e4 do t[i] = coroutine.wrap(function() end) end`,
		`local t = {} for i = 1, 20 do t[i] = coroutine.wrap(function(...) coroutine.yield() end) t[i](unpack({}, 1, 7000)) end`,
		`local function f(...) f(unpack({}, 1, 7000)) end f()`,
		`local t = {} for i = 1, 1e4 do t[i] = i end local function f() table.sort(t, f) end f()`,
		// Only the sort still refers to the string.
		`local function f() local t = {('x'):rep(1e5), '', ''} table.sort(t, function() t[1] = nil f() end) end f()`,
	)
	expect(t, s, limits, "",
		big+`for i = 1, 100 do table.concat({s, 1}) end`,
		big+`for i = 1, 100 do pcall(error, s) end`,
		`for i = 1, 1e4 do loadstring('return 1') loadstring('x') end`,
		`for i = 1, 1e4 do coroutine.wrap(function() coroutine.yield() end)() end`,
		`local t = {} for i = 1, 1e4 do t[i] = i end for i = 1, 30 do table.sort(t) end`,
		`local t = {} for i = 1, 1e3 do t[i] = i end table.sort(t, function(a, b) return table.concat({a, ('x'):rep(999)}) < '5' end)`,
	)
}

func TestSort(t *testing.T) {
	const prefix = `
		local seed = 1
		local function random(n) seed = seed * 16807 % 2147483647 return seed % n end
		local function shuffled(n) local t = {} for i = 1, n do table.insert(t, random(i) + 1, i) end return t end
		local function complete(t, n) table.sort(t) for i = 1, n do assert(t[i] == i) end end
	`
	expect(t, newState(), luatest.Limits{Steps: 1e9}, "",
		// Equal elements keep their order.
		prefix+`for n = 0, 100 do
			local t = {}
			for i = 1, n do t[i] = {key = random(7), place = i} end
			table.sort(t, function(a, b) return a.key < b.key end)
			for i = 2, n do assert(t[i-1].key < t[i].key or t[i-1].key == t[i].key and t[i-1].place < t[i].place) end
		end`,
		prefix+`for n = 0, 100 do
			local t = {}
			for i = 1, n do t[i] = random(7) end
			table.sort(t, function(a, b) return a <= b end)
			for i = 2, n do assert(t[i-1] <= t[i]) end
		end`,
		// No order function can lose an element, or cause more than n log n comparisons.
		prefix+`for _, answer in ipairs{function() return true end, function() end, function() return random(2) == 0 end} do
			local t, calls = shuffled(1024), 0
			table.sort(t, function() calls = calls + 1 return answer() end)
			assert(calls <= 1024 * 10)
			complete(t, 1024)
		end`,
		prefix+`local t = shuffled(100) table.sort(t, function(a, b) table.remove(t) return a < b end) complete(t, 100)`,
		prefix+`local t = shuffled(100) table.sort(t, function(a, b) table.insert(t, 1000) t[1] = 0 return a < b end) complete(t, 100)`,
		prefix+`local t, calls = shuffled(100), 0
			local before = table.concat(t, ',')
			assert(not pcall(table.sort, t, function(a, b) calls = calls + 1 assert(calls < 300) return a < b end))
			assert(table.concat(t, ',') == before)`,
	)
}
