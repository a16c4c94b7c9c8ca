package differential

import (
	"fmt"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
)

// LuaGenerator makes random scripts for EVAL: calculations, tables, the libraries, commands and errors. A script ends by printing all its
// variables, or by returning an expression.
type LuaGenerator struct {
	rnd   *rand.Rand
	vars  int  // v1 to vN are there
	short bool // the server prints doubles as Rondo does
}

// NewLuaGenerator makes the same scripts for the same seed. They are for Redis 7.0, so they let the server print only those numbers that
// have no shorter form.
func NewLuaGenerator(seed uint64) *LuaGenerator {
	return &LuaGenerator{rnd: rand.New(rand.NewPCG(seed, 0x6c7561))}
}

// NewRedis72LuaGenerator is NewLuaGenerator for a server with short doubles.
func NewRedis72LuaGenerator(seed uint64) *LuaGenerator {
	g := NewLuaGenerator(seed)
	g.short = true
	return g
}

// luaPrelude hides what Lua leaves undefined, and nothing else: addresses, the order of pairs, and which border is the length of a table
// with holes.
//
//   - show prints a value, with the pairs of a table sorted. The key -0 is the key 0.
//   - length is the operator #. For a table with holes it only checks that the result is a border.
//   - encode calls an encoder. If the order of pairs matters, so does the order of errors, and all errors become one.
//   - encoded is encode for a result that is compared. If the order of pairs matters, it sorts the bytes.
//   - same keeps Lua from folding constants. Lua 5.1 confuses a folded -0 with 0, and names x in an error about (nil or x).
//   - word is an argument of a command. It prints a number itself, unless all servers print that number alike.
const luaPrelude = `local function same(v) return v end
local function word(v)
if type(v) ~= "number" or v ~= 0 and (v % 1 == 0 and math.abs(v) < 1e17 or v % 0.125 == 0 and math.abs(v) < 1e9) then return v end
return string.format("%.17g", v) end
local function size(t) local n = 0 for _ in pairs(t) do n = n + 1 end return n end
local function leading(t) local n = 0 while t[n+1] ~= nil do n = n + 1 end return n end
local function length(v)
local n = #v
if type(v) == "table" and table.maxn(v) ~= leading(v) then return (n == 0 or v[n] ~= nil) and v[n+1] == nil end
return n end
local function show(v, d)
if type(v) == "table" then
if d > 4 then return "..." end
local o = {} for k, x in pairs(v) do o[#o+1] = show(k == 0 and 0 or k, d+1) .. "=" .. show(x, d+1) end
table.sort(o)
return "{" .. table.concat(o, ",") .. "}#" .. tostring(length(v))
elseif type(v) == "string" then return string.format("%q", v)
elseif type(v) == "function" or type(v) == "thread" then return type(v) end
return tostring(v) end
local function ordered(v, d)
if type(v) ~= "table" or d > 4 then return true end
for _, x in pairs(v) do if not ordered(x, d+1) then return false end end
return size(v) < 2 or size(v) == leading(v) end
local function encode(f, v, ...)
if not ordered(v, 0) and not pcall(f, v, ...) then error("cannot encode", 0) end
return (f(v, ...)) end
local function encoded(f, v, ...)
local s = encode(f, v, ...)
if ordered(v, 0) then return s end
local o = {} for i = 1, #s do o[i] = s:byte(i) end
table.sort(o)
return table.concat(o, " ") end
`

func choose[T any](g *LuaGenerator, from ...T) T { return from[g.rnd.IntN(len(from))] }

// Script makes one script.
func (g *LuaGenerator) Script() string {
	g.vars = 0
	var b strings.Builder
	shown := g.rnd.IntN(3) > 0
	for range 1 + g.rnd.IntN(2) {
		g.vars++
		fmt.Fprintf(&b, "local v%d = redis.pcall(%s)\n", g.vars, g.command())
	}
	for range 1 + g.rnd.IntN(6) {
		b.WriteString(g.statement(3))
		b.WriteByte('\n')
	}
	if g.rnd.IntN(12) == 0 {
		b.WriteString(g.raise() + "\n")
	}
	if !shown {
		b.WriteString("return " + g.expression(3))
		return luaPrelude + g.damage(b.String())
	}
	b.WriteString("return {")
	for i := range g.vars {
		fmt.Fprintf(&b, "show(v%d, 0),", i+1)
	}
	b.WriteString("}")
	return luaPrelude + g.damage(b.String())
}

// damage makes a few scripts wrong.
func (g *LuaGenerator) damage(s string) string {
	if g.rnd.IntN(40) > 0 {
		return s
	}
	at := g.rnd.IntN(len(s))
	return s[:at] + choose(g, "", " ) ", " end ", " = ", "'", "[[", " local ", "~", " 1x ", ",") + s[at:]
}

func (g *LuaGenerator) statement(depth int) string {
	e := func() string { return g.expression(depth) }
	if depth > 0 && g.vars > 0 {
		switch g.rnd.IntN(9) {
		case 0:
			return fmt.Sprintf("if %s then v%d = %s end", e(), g.variable(), e())
		case 1:
			return fmt.Sprintf("for i = %d, %d, %d do v%d = %s end", g.rnd.IntN(5), g.rnd.IntN(12), choose(g, 1, 1, 2, -1), g.variable(), choose(g, "i", "i * 2", "("+g.closed(depth)+")"))
		case 2:
			return fmt.Sprintf("if type(v%[1]d) == 'table' then local k = %[2]s v%[1]d[type(k) ~= 'table' and k or 1] = %[3]s end", g.variable(), e(), g.closed(depth))
		case 3:
			return fmt.Sprintf("do local t = {} for i = 1, %d do t[i] = i %% %d end %s v%d = t end", g.rnd.IntN(30), 1+g.rnd.IntN(7),
				choose(g, "table.sort(t)", "table.sort(t, function(a, b) return a > b end)", "table.insert(t, 1, 9)", "table.remove(t, 2)", "t[#t] = nil", "t[3] = nil", "t.x = 1 t.y = 2 t.x = nil"), g.variable())
		case 4:
			return fmt.Sprintf("v%d = select(2, pcall(function() return %s end))", g.variable(), e())
		}
	}
	text := e()
	g.vars++
	return fmt.Sprintf("local v%d = %s", g.vars, text)
}

// closed is an expression without variables. Assigning it cannot make a table hold itself, or a value grow with each turn of a loop.
func (g *LuaGenerator) closed(depth int) string {
	return (&LuaGenerator{rnd: g.rnd, short: g.short}).expression(depth)
}

func (g *LuaGenerator) variable() int { return 1 + g.rnd.IntN(g.vars) }

func (g *LuaGenerator) raise() string {
	return choose(g, `error("boo")`, `error("boo", 0)`, `error("boo", 2)`, `error(5)`, `error({err = "MY own"})`, `error(redis.error_reply("bad"))`,
		`redis.call("nosuch")`, `redis.call("get")`, `redis.call()`, `local x x.y = 1`, `nothing()`, `nothing = 1`, `redis.call("incr", "{t}text")`,
		`assert(false)`, `assert(nil, "why")`, `string.rep()`, `redis.x = 1`, `return redis.error_reply("oops")`, `return redis.status_reply("fine")`)
}

func (g *LuaGenerator) text() string {
	return choose(g, `""`, `"a"`, `"abc"`, `"hello world"`, `"10"`, `"0x1F"`, `" 7 "`, `"1e2"`, `"a\0b"`, `"\n\"\\"`, `"%d%s"`, `"key=value; k2=v2"`, `"\255\128"`, `"é"`,
		strconv.Quote(strings.Repeat("long ", g.rnd.IntN(30))))
}

func (g *LuaGenerator) number() string {
	return choose(g, "0", "1", "2", "3", "-1", "7", "10", "255", "256", "65536", "2^31", "2^32", "2^53", "-2^63", "1e15", "1e100", "0.1", "1.5", "-2.5", "1/3", "1/0", "-1/0", "100000", "123456789012345",
		strconv.Itoa(g.rnd.IntN(2000)-1000))
}

func (g *LuaGenerator) expression(depth int) string {
	if depth <= 0 || g.rnd.IntN(4) == 0 {
		if g.vars > 0 && g.rnd.IntN(2) == 0 {
			return fmt.Sprintf("v%d", g.variable())
		}
		return choose(g, g.text(), g.number(), g.number(), "true", "false", "nil")
	}
	e := func() string { return g.expression(depth - 1) }
	switch g.rnd.IntN(12) {
	case 0, 1:
		return fmt.Sprintf("(same(%s) %s %s)", g.numeric(depth), choose(g, "+", "-", "*", "/", "%", "^"), g.numeric(depth))
	case 2:
		return fmt.Sprintf("(same(%s) %s %s)", e(), choose(g, "==", "~=", "and", "or", "<", ">=", ".."), e())
	case 3:
		return fmt.Sprintf(choose(g, "(not %s)", "length(%s)", "(- same(%s))"), e())
	case 4, 5:
		return g.table(depth)
	case 6:
		return g.redisCall()
	case 7:
		return g.roundTrip(depth)
	}
	return g.libraryCall(depth)
}

// numeric is mostly a number, so that not every calculation is an error.
func (g *LuaGenerator) numeric(depth int) string {
	if g.rnd.IntN(8) == 0 {
		return g.expression(depth - 1)
	}
	return g.number()
}

func (g *LuaGenerator) table(depth int) string {
	var b strings.Builder
	b.WriteByte('{')
	for range g.rnd.IntN(7) {
		switch g.rnd.IntN(5) {
		case 0:
			fmt.Fprintf(&b, "%s = ", choose(g, "a", "b", "c", "name", "x1", "ok", "long_name"))
		case 1:
			fmt.Fprintf(&b, "[%s] = ", choose(g, "1", "2", "3", "5", "10", `"k"`, `"a b"`, "1.5", "true", "-1", "100"))
		}
		b.WriteString(g.expression(depth-1) + ", ")
	}
	b.WriteByte('}')
	return b.String()
}

// list is a table whose length is defined, or one that scripts rely on: a constructor whose last value is not nil.
func (g *LuaGenerator) list(depth int) string {
	var b strings.Builder
	for range g.rnd.IntN(5) {
		b.WriteString(g.expression(depth-1) + ", ")
	}
	return "{" + b.String() + g.text() + "}"
}

// command is the arguments of redis.call.
func (g *LuaGenerator) command() string {
	key := strconv.Quote("{t}" + choose(g, "1", "2", "text", "hash", "set"))
	value, number, score := "word("+g.expression(0)+")", g.number(), g.number()
	if g.short {
		value = choose(g, value, number)
	} else {
		number = "word(" + number + ")"
		for slices.Contains([]string{"0.1", "1/3", "-2^63"}, score) {
			score = g.number()
		}
	}
	return choose(g,
		`"get", `+key, `"set", `+key+", "+value, `"incr", `+key, `"incrby", `+key+", "+number, `"append", `+key+", "+g.text(), `"exists", `+key, `"type", `+key,
		`"del", `+key, `"hset", "{t}hash", `+g.text()+", "+value, `"hget", "{t}hash", `+g.text(), `"hlen", "{t}hash"`, `"hincrbyfloat", "{t}hash", "n", 1.5`,
		`"sadd", "{t}set", `+number, `"scard", "{t}set"`, `"sismember", "{t}set", `+number, `"mget", "{t}1", "{t}2"`, `"ping"`, `"echo", `+g.text(), `"strlen", `+key,
		`"setnx", `+key+", "+g.text(), `"getset", `+key+", "+g.text(), `"expire", `+key+`, 100000`, `"persist", `+key, `"getrange", `+key+`, 0, 2`, `"subscribe", "a"`, `"get", {}`, `"get"`,
		`"rpush", "{t}list", `+value, `"lpop", "{t}list"`, `"lpop", "{t}list", 2`, `"lrange", "{t}list", 0, 3`, `"hmget", "{t}hash", "a", "none", "abc"`,
		`"zadd", "{t}zset", `+score+", "+g.text(), `"zscore", "{t}zset", `+g.text(), `"zrange", "{t}zset", 0, 2, "withscores"`, `"zpopmin", "{t}zset"`)
}

func (g *LuaGenerator) redisCall() string {
	command := g.command()
	switch g.rnd.IntN(5) {
	case 0:
		return fmt.Sprintf("redis.call(%s)", command)
	case 1:
		return fmt.Sprintf("(redis.setresp(%s) or redis.pcall(%s))", choose(g, "2", "3"), command)
	}
	return fmt.Sprintf("redis.pcall(%s)", command)
}

// roundTrip packs a value and takes it out again.
func (g *LuaGenerator) roundTrip(depth int) string {
	v := g.expression(depth - 1)
	switch g.rnd.IntN(8) {
	case 0:
		return fmt.Sprintf("encoded(cjson.encode, %s)", v)
	case 1:
		return fmt.Sprintf("cjson.decode(encode(cjson.encode, %s))", v)
	case 2:
		return fmt.Sprintf("cjson.decode(%s)", choose(g, `'{"a":[1,2,{"b":null}],"c":1.50,"d":"\\u00e9\\n"}'`, `'[1,2'`, `'{"a" 1}'`, `'[]'`, `'{}'`, `' [ true , false ] '`, `'"x'`, `'-'`, `'1 2'`, `'[1,]'`, `'{"a":1,}'`, `'nul'`, g.text()))
	case 3:
		return fmt.Sprintf("encoded(cmsgpack.pack, %s, %s)", v, g.number())
	case 4:
		return fmt.Sprintf("{cmsgpack.unpack(cmsgpack.pack(%s, %s))}", v, g.expression(0))
	case 5:
		format := choose(g, ">I2", "<I4", "i4", "b", "B", "h", "H", "l", "L", "d", "f", ">d", "!4 b i4", "I3", "s", "c0", "x b")
		return fmt.Sprintf("{struct.unpack(%q, struct.pack(%q, %s))}", format, format, g.numeric(depth))
	case 6:
		return fmt.Sprintf("struct.pack(%q, %s, %s)", choose(g, ">I2 s", "<i4 c3", "bH", "l d", "!8 b d", "zz", "i99"), g.numeric(depth), g.expression(0))
	}
	return fmt.Sprintf("bit.%s(%s, %s)", choose(g, "band", "bor", "bxor", "lshift", "rshift", "arshift", "rol", "ror", "tohex", "bnot", "bswap", "tobit"), g.numeric(depth), g.numeric(depth))
}

func (g *LuaGenerator) libraryCall(depth int) string {
	call := choose(g,
		"{string.find($s, $pattern, $start)}", "{string.match($s, $pattern)}", "{string.gsub($s, $pattern, $replacement)}", "string.sub($s, $index, $index)",
		fmt.Sprintf("string.rep($s, %d)", g.rnd.IntN(5)), "{string.byte($s, $index, $index)}", "string."+choose(g, "upper", "lower", "len", "reverse")+"($s)",
		"string.format($format, $n, $any)", "tostring($printable)", "tonumber($any)", "tonumber($text, "+choose(g, "2", "8", "16", "36", "10", "1")+")", "type($any)",
		"math."+choose(g, "floor", "ceil", "abs", "sqrt")+"($n)", "math."+choose(g, "max", "min", "fmod", "pow")+"($n, $n)", "{math.modf($n)}",
		"table.concat("+choose(g, "{1, 2, 3}", `{"a", 1.5, "b"}`, "$list")+", $text)", "{unpack($list)}", "#$list", "{next($list)}", "table.maxn($table)",
		"select("+choose(g, `"#"`, "1", "2", "-1", "0")+", $atom, $atom)", "redis.sha1hex($text)", "{pcall(function() $raise end)}", "rawequal($atom, $atom)",
		"{coroutine.resume(coroutine.create(function(a) local b = coroutine.yield(a) return b end), $atom)}", "(loadstring($source) or tostring)(1)")
	return os.Expand(call, func(kind string) string { return g.argument(kind, depth) })
}

// argument makes an argument of a library function.
func (g *LuaGenerator) argument(kind string, depth int) string {
	switch kind {
	case "s":
		return g.argument(choose(g, "text", "text", "any"), depth)
	case "text":
		return g.text()
	case "n":
		return g.numeric(depth)
	case "atom":
		return g.expression(0)
	case "list":
		return g.list(depth)
	case "table":
		return g.table(depth)
	case "raise":
		return g.raise()
	case "source":
		return strconv.Quote("return " + g.expression(0))
	case "printable": // not an address
		return choose(g, g.numeric(depth-1), g.text(), "nil", "true")
	case "start":
		return choose(g, "1", "1", "3", "-2")
	case "index":
		return choose(g, "1", "2", "-1", "-2", "0", "5", g.number())
	case "pattern":
		return choose(g, `"%a+"`, `"(%w+)=(%w+)"`, `"l"`, `"."`, `"^h"`, `"o$"`, `"[%s;]"`, `"[^a-m]+"`, `"(.-)l"`, `"%d*"`, `"()%a()"`, `"%b()"`, `"%f[%w]%w"`, `"(a"`, `"[a"`, `"%"`, g.text())
	case "replacement":
		return choose(g, `"<%0>"`, `"%1"`, `""`, `{a = "A", key = 1}`, `string.upper`, `function(x) return x and #x end`)
	case "format":
		return choose(g, `"%d %s"`, `"%5.2f|%-8s|"`, `"%x %q"`, `"%g %s"`, `"%05d%%%s"`, `"%e %s"`, `"%c%s"`, `"%+i %5.1s"`, `"%G"`, `"%o %.3s"`, `"%y"`)
	}
	return g.expression(depth - 1)
}
