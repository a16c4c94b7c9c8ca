package command_test

import (
	"maps"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/datatype/jsonvalue"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/command/corecmd"
)

const jsonSample = `{"s":"é","n":1,"t":true,"a":[1,2.0,[3]],"o":{"n":1.5,"a":[]},"z":null}`

// jsonStories each start with jsonSample under the key j. Bulk strings are shown without their length.
var jsonStories = map[string]string{
	"get": `
		JSON.GET j -> ` + jsonSample + `
		JSON.GET j $ -> [` + jsonSample + `]
		JSON.GET j $..n -> [1,1.5]
		JSON.GET j ..n -> 1
		JSON.GET j o.n .t .t -> {"o.n":1.5,".t":true}
		JSON.GET j n $.no -> {"n":[1],"$.no":[]}
		JSON.GET j $.a[?(@>$.n)] -> [2.0]
		JSON.GET j INDENT > NOESCAPE o NEWLINE | SPACE ~ -> {|>"n":~1.5,|>"a":~[]|}
		JSON.GET j n no -> -ERR Path 'no' does not exist
		JSON.GET j $.a[ -> -ERR invalid path at position 5
		JSON.GET j FORMAT EXPAND $ -> -ERR the FORMAT option
		JSON.GET no $ -> $-1
		SET text 1 -> +OK
		JSON.GET text -> -WRONGTYPE
		JSON.MGET j no text j $.o.n -> *4 [1.5] $-1 $-1 [1.5]
		JSON.MGET j no -> *1 $-1`,
	"inspect": `
		JSON.TYPE j $.* -> *6 string integer boolean array object null
		JSON.TYPE j o.n -> number
		JSON.TYPE j no -> $-1
		JSON.STRLEN j $['s','n'] -> *2 :2 $-1
		JSON.STRLEN j n -> -WRONGTYPE wrong type of path value - expected string but found integer
		JSON.ARRLEN j $..a -> *2 :3 :0
		JSON.ARRLEN no -> $-1
		JSON.ARRLEN no $ -> -ERR could not perform
		JSON.OBJLEN j -> :6
		JSON.OBJKEYS j $.o -> *1 *2 n a
		JSON.OBJKEYS j no -> $-1
		JSON.RESP j o -> *5 +{ n 1.5 a *1 +[
		JSON.RESP j $['t','z','n','s'] -> *4 +true $-1 :1 é
		JSON.DEBUG MEMORY j $.a -> *1 :11`,
	"set": `
		EXPIRE j 100 -> :1
		JSON.SET j $ {"b":{"x":1},"a":[{}]} -> +OK
		TTL j -> :100
		JSON.SET j $.b {"y":2} XX -> +OK
		JSON.SET j $.b 0 NX -> $-1
		JSON.SET j $.c 0 XX -> $-1
		JSON.SET j $.no.c 0 -> $-1
		JSON.SET j $.a[0].y 3 NX -> +OK
		JSON.SET j $..y [] -> +OK
		JSON.GET j -> {"b":{"y":[]},"a":[{"y":[]}]}
		JSON.SET j $.a[1] 0 -> -ERR index out of bounds
		JSON.SET j $..no 0 -> -ERR wrong static path
		JSON.SET j $ [1,x] -> -ERR invalid JSON at line 1 column 4
		JSON.SET j $ 1 NX XX -> -ERR syntax error
		JSON.SET j $ [1] FPHA FP8 -> -ERR invalid FPHA type
		JSON.SET j $ [1] FPHA -> -ERR syntax error
		JSON.SET j $ [70000] FPHA FP16 -> -ERR value out of range for FP16
		JSON.SET j $.b [1] NX FPHA FP16 -> $-1
		JSON.SET j $.b {"x":1.23456,"v":[1,0.1,1.23456]} fpha fp16 XX -> +OK
		JSON.GET j b -> {"x":1.23456,"v":[1.0,0.1,1.234]}
		JSON.SET j $["caf\u00e9"] 1 -> +OK
		JSON.GET j café -> 1
		JSON.SET no $.a 1 -> -ERR new objects must be created at the root`,
	"mset": `
		JSON.MSET k $ {"a":1,"b":1} k $.* {} j $.n 5 k $.a.n 6 -> +OK
		JSON.GET k -> {"a":{"n":6},"b":{}}
		JSON.MSET k $.no.n 1 k $.b 2 j $.o.no.n 3 k $.b.n 4 j $.s.n 5 -> $-1
		JSON.MGET k j . -> *2 {"a":{"n":6},"b":2} ` + strings.Replace(jsonSample, `"n":1,`, `"n":5,`, 1) + `
		JSON.MSET j $.n 7 no $.n 1 -> -ERR new objects must be created at the root
		JSON.MSET j $.n 7 k $ { -> -ERR invalid JSON
		JSON.MSET j $.n 7 k -> -ERR wrong number
		JSON.GET j n -> 5`,
	"merge": `
		JSON.MERGE j $ {"s":null,"a":{"x":null},"o":{"a":null,"b":{"c":1}},"t":null} -> +OK
		JSON.MERGE j $.o {} -> +OK
		JSON.MERGE j $.new 8 -> +OK
		JSON.MERGE j $..n [0] -> +OK
		JSON.GET j -> {"n":[0],"a":{},"o":{"n":[0],"b":{"c":1}},"z":null,"new":8}`,
	"delete": `
		JSON.DEL j $.a[2,0,0] -> :2
		JSON.FORGET j o -> :1
		JSON.DEL j $.no -> :0
		JSON.CLEAR j $..* -> :2
		JSON.CLEAR j $.* -> :0
		JSON.GET j -> {"s":"é","n":0,"t":true,"a":[],"z":null}
		JSON.DEL j -> :1
		JSON.DEL j -> :0
		JSON.MSET j $ {"a":{"b":1}} k $ [[1],2] -> +OK
		EXPIRE j 100 -> :1
		JSON.DEL j $.a -> :1
		JSON.DEL k $..* -> :2
		EXISTS j k -> :0
		JSON.SET j $ 1 -> +OK
		TTL j -> :-1`,
	"scalars": `
		JSON.NUMINCRBY j $..n 1 -> [2,2.5]
		JSON.NUMMULTBY j ..n 2 -> 5.0
		JSON.NUMPOWBY j $['n','s','n'] 2 -> [16,null,16]
		JSON.NUMINCRBY j n 9223372036854775807 -> -ERR numeric overflow
		JSON.NUMINCRBY j n 9223372036854775809 -> -ERR numeric overflow
		JSON.NUMPOWBY j n 9223372036854775807 -> -ERR result is not a number
		JSON.NUMINCRBY j n true -> -ERR the value must be a JSON number
		JSON.NUMINCRBY j s 1 -> -WRONGTYPE
		JSON.TOGGLE j t -> false
		JSON.TOGGLE j $['t','n'] -> *2 :1 $-1
		JSON.STRAPPEND j s "x" -> :3
		JSON.STRAPPEND j s 1 -> -ERR the value must be a JSON string
		JSON.GET j s n t -> {"s":"éx","n":16,"t":true}`,
	"arrays": `
		JSON.ARRINDEX j a 2 -> :-1
		JSON.ARRINDEX j $..a [3] -> *2 :2 :-1
		JSON.ARRINDEX j a [3] 0 -1 -> :-1
		JSON.ARRINSERT j $..a 1 0 -> -ERR index out of bounds
		JSON.SET j $ [[[1]]] -> +OK
		JSON.ARRINSERT j $..* -1 7 8 -> *3 :3 :3 $-1
		JSON.ARRAPPEND j . 4 5 6 -> :4
		JSON.ARRPOP j . -9 -> [7,8,[7,8,1]]
		JSON.ARRTRIM j $ 1 99 -> *1 :2
		JSON.ARRPOP j -> 6
		JSON.ARRTRIM j . 1 1 -> :0
		JSON.ARRPOP j $ -> *1 $-1`,
	"limits": `
		JSON.SET j $.a ` + nestedArrays(127) + ` -> +OK
		JSON.SET j $.o.new ` + nestedArrays(127) + ` -> -ERR nesting exceeds
		JSON.ARRAPPEND j $.a ` + nestedArrays(127) + ` -> -ERR nesting exceeds
		JSON.MERGE j $.o {"a":` + nestedArrays(127) + `} -> -ERR nesting exceeds
		JSON.SET j $ [[[["` + strings.Repeat("x", 1<<20) + `"]]]] -> +OK
		JSON.RESP j $` + strings.Repeat("[0,0,0,0,0]", 4) + ` -> -ERR the reply and the copied values exceed`,
}

func nestedArrays(depth int) string { return strings.Repeat("[", depth) + strings.Repeat("]", depth) }

func newJSONStore(t *testing.T) *store {
	s := newStore(t)
	s.do("JSON.SET", "j", "$", jsonSample)
	return s
}

// The store itself fails a test if an error reply comes with changes.
func TestJSONStories(t *testing.T) {
	isLength := func(word string) bool { return word[0] == '$' && word != "$-1" }
	for name, story := range jsonStories {
		s := newJSONStore(t)
		for line := range strings.Lines(strings.TrimSpace(story)) {
			line, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
			reply := s.do(words(line)...)
			got := strings.Join(slices.DeleteFunc(strings.Fields(show(reply)), isLength), " ")
			if got != want && (!reply.IsError() || !strings.HasPrefix(got, want)) {
				t.Errorf("%s: %.80s -> %.200s, want %s", name, line, got, want)
			}
		}
	}
}

func TestJSONInRESP3(t *testing.T) {
	for line, want := range map[string]string{
		"JSON.TYPE j $.z": "*1 *1 $4 null", "JSON.TYPE j z": "*1 $4 null", "JSON.TYPE no": "*1 _",
		"JSON.NUMINCRBY j n 1": "*1 :2", "JSON.NUMINCRBY j $.o.* 0.1": "*2 ,1.6 _",
	} {
		if got := newJSONStore(t).do(words(line)...).AppendTo(nil, 3); !slices.Equal(strings.Fields(string(got)), strings.Fields(want)) {
			t.Errorf("%s -> %q, want %s", line, got, want)
		}
	}
}

func TestJSONEvents(t *testing.T) {
	for line, want := range map[string]string{
		"JSON.SET j $ 1": "j json.set", "JSON.SET j $ 1 NX": "", "JSON.MSET j $.n 2 k $ 1": "j json.mset, k new, k json.mset",
		"JSON.FORGET j n": "j json.del", "JSON.DEL j": "j json.del, j del", "JSON.DEL j $.*": "j json.del, j del",
		"JSON.MSET j $.a[2].no.n 2 k $ 1": "k new, k json.mset", "JSON.MSET j $.no.n 2": "",
		"JSON.ARRPOP j a": "j json.arrpop", "JSON.ARRPOP j o.a": "",
	} {
		s := newJSONStore(t)
		s.do("EXPIRE", "j", "100")
		if got := s.eventsOf(line, command.EventModule|command.EventGeneric|command.EventNew); got != want {
			t.Errorf("%s sends %q, want %q", line, got, want)
		}
	}
}

func TestJSONOverwrites(t *testing.T) {
	for line, want := range map[string]bool{
		"json.set j $ 1": true, "json.set j a['b'] 1": true, "json.set j $.a 1 NX": false, "json.set j $.a[0].b 1": false,
		"json.set j $..a 1": false, "json.set j " + strings.Repeat(".a", 17) + " 1": false, "json.numincrby j $.a 1": false,
	} {
		if got := corecmd.Overwrites(command.Invocation{Name: words(line)[0], Args: byteArgs(words(line))}); got != want {
			t.Errorf("%s overwrites: %v", line, got)
		}
	}
}

// FuzzModuleCommands runs lines of JSON and BF commands. A refusal changes nothing, the document stays valid,
// and the filter keeps its item.
func FuzzModuleCommands(f *testing.F) {
	for _, name := range slices.Sorted(maps.Keys(jsonStories)) {
		var script string
		for line := range strings.Lines(jsonStories[name]) {
			if line, _, ok := strings.Cut(strings.TrimSpace(line), " -> "); ok && len(line) < 1000 {
				script += line + "\n"
				f.Add(line)
			}
		}
		f.Add(script)
	}
	f.Add("BF.RESERVE g 0.01 2 EXPANSION 2\nBF.MADD g a b c\nBF.INFO g\nBF.CARD g\nBF.SCANDUMP g 0\nBF.LOADCHUNK h 1 x")
	f.Add("BF.INSERT g CAPACITY 1 ERROR 0.5 NONSCALING ITEMS a b\nBF.ADD f x\nBF.MEXISTS f x y\nBF.EXISTS j x\nBF.DEBUG f")
	f.Fuzz(func(t *testing.T, script string) {
		s := newJSONStore(t)
		s.do("BF.ADD", "f", "kept")
		for line := range strings.Lines(script) {
			args := words(line)
			if len(args) == 0 {
				continue
			}
			if c := factsOf(byteArgs(args)); c == nil || !c.Is(resp.Module) || s.table[c.Name] == nil {
				continue
			}
			if reply := s.do(args...); reply.Kind == resp.KindUnset || reply.IsError() && reply.Str == "" {
				t.Fatalf("%q: no reply", line)
			}
		}
		if text := s.do("JSON.GET", "j"); s.do("TYPE", "j").Str == object.TypeJSON.String() {
			if v, err := jsonvalue.Parse([]byte(text.Str)); err != nil || v.String() != text.Str {
				t.Errorf("the document is %s (%v)", text.Str, err)
			}
		}
		if s.do("BF.EXISTS", "f", "kept").Int != 1 {
			t.Error("the filter has lost its item")
		}
	})
}
