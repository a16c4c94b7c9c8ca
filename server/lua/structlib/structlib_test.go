package structlib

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
	luatest.CheckFiles(t, newState(), luatest.Limits{}, "testdata/*.txt")
}

// redis-server fails this test for signed integers of more than 8 bytes: it reads 255 as -1.
func TestIntegersRoundTrip(t *testing.T) {
	luatest.Check(t, newState(), luatest.Limits{}, []luatest.Case{{Source: `
		for size = 1, 32 do
			local half = 2^(math.min(8 * size, 53) - 1)
			for _, order in ipairs{'<', '>'} do
				for letter, numbers in pairs{i = {0, -1, half - 1, -half}, I = {0, 255, 2 * half - 1}} do
					for _, n in ipairs(numbers) do
						local format = order .. letter .. size
						local got, position = struct.unpack(format, struct.pack(format, n))
						if got ~= n or position ~= size + 1 then return format, n, got, position end
					end
				end
			end
		end`}})
}

func TestMeter(t *testing.T) {
	s := newState()
	luatest.Check(t, s, luatest.Limits{Memory: 1 << 20}, []luatest.Case{
		{Source: "local t, s = {}, ('x'):rep(1e5) for i = 1, 100 do t[i] = s end return struct.pack(('s'):rep(100), unpack(t))", Want: luatest.OutOfMemory},
		{Source: "local s = ('x'):rep(6e5) return struct.unpack('c600000', s)", Want: luatest.OutOfMemory},
		{Source: "return struct.pack('c2147483647', 'a')", Want: "error: c:1: bad argument #3 to 'pack' (string too short)"},
		{Source: "return struct.unpack('c2147483647', 'a')", Want: "error: c:1: bad argument #2 to 'unpack' (data string too short)"},
	})
	var steps []luatest.Case
	for _, args := range []string{
		"struct.size, (' '):rep(1e5)", "struct.pack, 'i' .. ('0'):rep(1e5)", "struct.size, 's' .. ('x'):rep(1e5)", "struct.unpack, 's', ('x'):rep(1e5)",
	} {
		steps = append(steps, luatest.Case{Source: "local f, a, b = " + args + " for i = 1, 100 do pcall(f, a, b) end", Want: luatest.OutOfSteps})
	}
	luatest.Check(t, s, luatest.Limits{Steps: 200_000}, steps)
}

func TestUnpackedStringIsACopy(t *testing.T) {
	s := newState()
	const input = "\x08a string\x00"
	for _, format := range []string{"xc8", "xs", "bc0"} {
		text, _ := s.Call(s.NewFunction(unpack), lua.Literal(format), lua.Literal(input)).Str()
		if text != "a string" || unsafe.StringData(text) == unsafe.StringData(input[1:]) {
			t.Errorf("%s: %q is wrong, or a part of the input", format, text)
		}
	}
}

// FuzzStruct checks that pack, unpack and size agree on the length of a record.
func FuzzStruct(f *testing.F) {
	f.Add(">bH!4i3 dxc2", strings.Repeat("\x81", 40), "1")
	f.Add("Bc0sI16f", "\x02abcd\x00"+strings.Repeat("z", 20), "-3")
	f.Add("c2147483647", "", "1e30")
	s := newState()
	limits := luatest.Limits{Steps: 200_000, Memory: 256 << 10}
	const program = `local format, data, offset = ...
		pcall(struct.unpack, format, data, offset)
		pcall(struct.pack, format, offset, data, offset, data)
		local fixed, size = pcall(struct.size, format)
		local values = {pcall(struct.unpack, format, data)}
		if not values[1] then return 'ok' end
		local length = table.remove(values) - 1
		assert(length <= #data, 'unpack read past the end')
		assert(not fixed or size == length, 'size differs')
		if not format:find('c0') then
			assert(#struct.pack(format, unpack(values, 2)) == length, 'pack differs')
		end
		return 'ok'`
	f.Fuzz(func(t *testing.T, format, data, offset string) {
		if got := luatest.Run(s, limits, program, format, data, offset); got != "ok" && !strings.HasPrefix(got, "stopped: ") {
			t.Fatal(got)
		}
		if used := s.Meter.Estimate(); used > limits.Memory+limits.Memory/16 {
			t.Fatalf("the Meter counts %d bytes", used)
		}
	})
}
