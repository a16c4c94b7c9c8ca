package cmsgpack

import (
	"strings"
	"testing"
	"unsafe"

	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/corelib"
	"github.com/rondokv/rondo/server/lua/stringlib"
	"github.com/rondokv/rondo/test/luatest"
)

func newState() *lua.State { return luatest.NewState(corelib.Open, stringlib.Open, Open) }

func TestAnswersOfRedis(t *testing.T) {
	luatest.CheckFiles(t, newState(), luatest.Limits{Memory: 64 << 20}, "testdata/*.txt")
}

func TestRoundTrip(t *testing.T) {
	luatest.Check(t, newState(), luatest.Limits{}, []luatest.Case{
		{Source: `for e = -1074, 1023 do
			for _, n in ipairs{2^e, 2^e - 1, 2^e + 1, -2^e, -2^e - 1, -2^e + 1, 2^e / 3} do
				if cmsgpack.unpack(cmsgpack.pack(n)) ~= n then return n end
			end
		end`},
		{Source: "return cmsgpack.pack(cmsgpack.unpack(cmsgpack.pack({z = 1, a = 2, m = 3})))", Want: "\x83\xa1z\x01\xa1a\x02\xa1m\x03"},
		{Source: "return #cmsgpack.pack(('a'):rep(5000):byte(1, -1))", Want: "5000"}, // redis-server takes 4,000 arguments
	})
}

func TestMeter(t *testing.T) {
	s := newState()
	var memory, steps []luatest.Case
	for _, source := range []string{
		"local t = {} for i = 1, 16 do t[i] = t end return cmsgpack.pack(t)",
		"local t, s = {}, ('x'):rep(1e5) for i = 1, 1000 do t[i] = s end return cmsgpack.pack(t)",
		`return cmsgpack.unpack('\221\255\255\255\255' .. ('\144'):rep(1e5))`,
		`return cmsgpack.unpack('\223\255\255\255\255' .. ('\144'):rep(1e5))`,
	} {
		memory = append(memory, luatest.Case{Source: source, Want: luatest.OutOfMemory})
		steps = append(steps, luatest.Case{Source: source, Want: luatest.OutOfSteps})
	}
	luatest.Check(t, s, luatest.Limits{Memory: 1 << 20}, append(memory,
		// The Go stack counts as memory.
		luatest.Case{Source: `return cmsgpack.unpack(('\145'):rep(3000))`, Want: luatest.OutOfMemory},
		// The input is long enough for each header alone, but not for all of them.
		luatest.Case{Source: `return cmsgpack.unpack(('\220\20\0'):rep(200) .. ('\1'):rep(6000))`, Want: "error: c:1: Missing bytes in input."},
	))
	luatest.Check(t, s, luatest.Limits{Steps: 200_000}, append(steps,
		luatest.Case{Source: `return cmsgpack.unpack('\221\255\255\255\255' .. ('\192'):rep(1e5))`, Want: luatest.OutOfSteps},
	))
}

func TestUnpackedStringIsACopy(t *testing.T) {
	s := newState()
	const input = "\xa8a string"
	text, _ := s.Call(s.NewFunction(unpack), lua.Literal(input)).Str()
	if text != "a string" || unsafe.StringData(text) == unsafe.StringData(input[1:]) {
		t.Errorf("%q is wrong, or a part of the input", text)
	}
}

// FuzzCmsgpack checks that the output of pack can be unpacked, and that unpack_one and unpack_limit agree with unpack.
func FuzzCmsgpack(f *testing.F) {
	for _, seed := range []string{
		"\x82\xa1a\x93\x01\xc0\xd0\x80\x90\xca\x3f\xc0\x00\x00", "\xd9\x01a\xcf12345678\xc3", "\xdd\xff\xff\xff\xff\x01", strings.Repeat("\x91", 20) + "\x01",
	} {
		f.Add(seed)
	}
	s := newState()
	limits := luatest.Limits{Steps: 200_000, Memory: 256 << 10}
	const program = `local input = ...
		local ok, all = pcall(function() return cmsgpack.pack(0, cmsgpack.unpack(input)) end)
		if not ok or input == '' then return 'ok' end
		local parts, offset, v = {'\0'}, 0
		while offset >= 0 do
			offset, v = cmsgpack.unpack_one(input, offset)
			parts[#parts + 1] = cmsgpack.pack(v)
		end
		assert(table.concat(parts) == all, 'unpack_one differs')
		assert(cmsgpack.pack(0, select(2, cmsgpack.unpack_limit(input, #input))) == all, 'unpack_limit differs')
		local ok, n = pcall(function() return select('#', cmsgpack.unpack(all)) end)
		assert(n == #parts or n == 'table index is nil', n) -- a key that was nested too deeply
		return 'ok'`
	f.Fuzz(func(t *testing.T, input string) {
		if got := luatest.Run(s, limits, program, input); got != "ok" && !strings.HasPrefix(got, "stopped: ") {
			t.Fatal(got)
		}
		if used := s.Meter.Estimate(); used > limits.Memory+limits.Memory/16 {
			t.Fatalf("the Meter counts %d bytes", used)
		}
	})
}
