package cjson

import (
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"testing"
	"unicode/utf8"
	"unsafe"

	"github.com/rondokv/rondo/server/lua"
	"github.com/rondokv/rondo/server/lua/corelib"
	"github.com/rondokv/rondo/server/lua/stringlib"
	"github.com/rondokv/rondo/test/luatest"
)

func newState() (*lua.State, *Library) {
	var l *Library
	s := luatest.NewState(corelib.Open, stringlib.Open, func(s *lua.State) { l = Open(s) })
	return s, l
}

func TestAnswersOfRedis(t *testing.T) {
	s, _ := newState()
	luatest.CheckFiles(t, s, luatest.Limits{}, "testdata/*.txt")
}

func TestReset(t *testing.T) {
	s, l := newState()
	const read = `return cjson.encode_max_depth(), cjson.decode_max_depth(), cjson.encode_number_precision(), cjson.encode_keep_buffer(),
		cjson.encode_invalid_numbers(), cjson.decode_invalid_numbers(), cjson.encode_sparse_array()`
	const change = `cjson.encode_max_depth(1) cjson.decode_max_depth(2) cjson.encode_number_precision(3) cjson.encode_keep_buffer(false)
		cjson.encode_invalid_numbers(true) cjson.decode_invalid_numbers(false) cjson.encode_sparse_array(true, 4, 5) `
	luatest.Check(t, s, luatest.Limits{}, []luatest.Case{{Source: change + read, Want: "1 2 3 false true false true 4 5"}})
	l.Reset()
	luatest.Check(t, s, luatest.Limits{}, []luatest.Case{{Source: read, Want: "1000 1000 14 true false true false 2 10"}})
}

// The objects are smaller and larger than the decoder's queue, and nest while it is partly filled.
func TestRoundTripKeepsOrder(t *testing.T) {
	s, _ := newState()
	for size := 1; size < 70; size++ {
		text := `[1.5,"\"",null,{}]`
		for range 3 {
			fields := make([]string, size)
			for i := range fields {
				fields[i] = fmt.Sprintf(`"k%d":%d`, size-i, i)
			}
			fields[size*2/3] = `"inner":` + text
			text = "{" + strings.Join(fields, ",") + "}"
		}
		if got := luatest.Run(s, luatest.Limits{}, "return cjson.encode(cjson.decode(...))", text); got != text {
			t.Fatalf("got %s\nwant %s", got, text)
		}
	}
}

func TestNestingLimit(t *testing.T) {
	s, _ := newState()
	const deep = "local j = cjson.new() j.encode_max_depth(1e9) j.decode_max_depth(1e9) "
	encode, decode := deep+"local t = {} t.a = t return j.encode(t)", deep+"return j.decode(('['):rep(1e5))"
	luatest.Check(t, s, luatest.Limits{Memory: 64 << 20}, []luatest.Case{
		{Source: deep + "return #j.encode(j.decode(('['):rep(8000) .. (']'):rep(8000)))", Want: "16000"},
		{Source: encode, Want: "error: c:1: Cannot serialise, excessive nesting (8001)"},
		{Source: decode, Want: "error: c:1: Found too many nested data structures (8001) at character 8001"},
	})
	// The Go stack counts as memory.
	luatest.Check(t, s, luatest.Limits{Memory: 2 << 20}, []luatest.Case{
		{Source: encode, Want: luatest.OutOfMemory},
		{Source: decode, Want: luatest.OutOfMemory},
	})
}

func TestMeter(t *testing.T) {
	s, _ := newState()
	var memory, steps []luatest.Case
	for _, source := range []string{
		"local t = {} for i = 1, 60 do t = {t, t} end return cjson.encode(t)",
		"local t, s = {}, ('x'):rep(1e5) for i = 1, 1000 do t[i] = s end return cjson.encode(t)",
		"local j = cjson.new() j.encode_sparse_array(false, 0) return j.encode({[2^31 - 1] = 1})",
		"return cjson.encode(('\\0'):rep(5e5))",
		"return cjson.decode('[' .. ('[],'):rep(1e5) .. '1]')",
		"local t = {} for i = 1, 5000 do t[i] = cjson.new().encode end",
	} {
		memory = append(memory, luatest.Case{Source: source, Want: luatest.OutOfMemory})
		steps = append(steps, luatest.Case{Source: source, Want: luatest.OutOfSteps})
	}
	// These texts take time, but no memory.
	for _, text := range []string{`(' '):rep(1e5) .. 1`, `('1'):rep(1e5)`, `'"' .. ('x'):rep(1e5)`, `'nan(' .. ('x'):rep(1e5)`} {
		source := "local s = " + text + " for i = 1, 50 do pcall(cjson.decode, s) end"
		steps = append(steps, luatest.Case{Source: source, Want: luatest.OutOfSteps})
	}
	luatest.Check(t, s, luatest.Limits{Memory: 2 << 20}, memory)
	luatest.Check(t, s, luatest.Limits{Steps: 200_000}, steps)
}

func TestDecodedStringIsACopy(t *testing.T) {
	s, l := newState()
	const input = `"a string"`
	text, _ := s.Call(s.NewFunction(l.decode), lua.Literal(input)).Str()
	if text != "a string" || unsafe.StringData(text) == unsafe.StringData(input[1:]) {
		t.Errorf("%q is wrong, or a part of the input", text)
	}
}

// FuzzCJSON checks that encoding reaches a fixed point, and that valid JSON means what it does to package json.
func FuzzCJSON(f *testing.F) {
	for _, seed := range []string{
		`{"a":[1,-2.5e3,null,true],"b":{"c":"\u00e9\ud83d\ude00\n"}}`, `[0x1.8p1,-inf,nan(1),+01]`, `"\ud83d`, strings.Repeat(`[{"":`, 600),
	} {
		f.Add(seed)
	}
	s, l := newState()
	limits := luatest.Limits{Steps: 200_000, Memory: 256 << 10}
	const program = `cjson.encode_invalid_numbers(true) return cjson.encode(cjson.decode(...))`
	f.Fuzz(func(t *testing.T, input string) {
		l.Reset()
		once := luatest.Run(s, limits, program, input)
		if len(once) > 2*limits.Memory || s.Meter.Estimate() > limits.Memory+limits.Memory/16 {
			t.Fatalf("the result has %d bytes, and the Meter counts %d", len(once), s.Meter.Estimate())
		}
		switch {
		case strings.HasPrefix(once, "stopped: "):
			return
		case strings.HasPrefix(once, "error: "):
			if json.Valid([]byte(input)) && !strings.Contains(once, "unicode escape") { // a lone surrogate
				t.Fatalf("valid JSON is refused: %s", once)
			}
			return
		}
		if twice := luatest.Run(s, limits, program, once); twice != once && !strings.HasPrefix(twice, "stopped: ") {
			t.Fatalf("%q becomes %q", once, twice)
		}
		var want, got any
		if !utf8.ValidString(input) || json.Unmarshal([]byte(input), &want) != nil {
			return
		}
		if err := json.Unmarshal([]byte(once), &got); err != nil || !reflect.DeepEqual(got, lossy(want)) {
			t.Fatalf("%q becomes %q (error: %v)", input, once, err)
		}
	})
}

// lossy returns what a trip through Lua leaves of v: numbers have 14 digits, and an empty array is an object.
func lossy(v any) any {
	switch v := v.(type) {
	case float64:
		return parse(fmt.Sprintf("%.14g", v))
	case []any:
		if len(v) == 0 {
			return map[string]any{}
		}
		for i := range v {
			v[i] = lossy(v[i])
		}
	case map[string]any:
		for key := range v {
			v[key] = lossy(v[key])
		}
	}
	return v
}
