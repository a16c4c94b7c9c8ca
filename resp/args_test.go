package resp

import (
	"reflect"
	"slices"
	"testing"
)

func TestParseArgs(t *testing.T) {
	for line, want := range map[Args]arg{
		"value":                 {name: "value", kind: "string", keySpec: -1},
		"key#0+":                {name: "key", kind: "key", multiple: true},
		"[NX@7.0.0]":            {name: "nx", kind: "pure-token", keySpec: -1, token: "NX", since: "7.0.0", optional: true},
		"==equal:pure-token":    {name: "equal", kind: "pure-token", keySpec: -1, token: "="},
		"ip:port:string!2.8.12": {name: "ip:port", kind: "string", keySpec: -1, deprecatedSince: "2.8.12"},
		"GET=p:pattern#1++":     {name: "p", kind: "pattern", keySpec: 1, token: "GET", multiple: true, multipleToken: true},
		"a(b#0|c(d#1))": {name: "a", kind: "oneof", keySpec: -1, args: []arg{
			{name: "b", kind: "key"},
			{name: "c", kind: "block", keySpec: -1, args: []arg{{name: "d", kind: "key", keySpec: 1}}},
		}},
	} {
		if got := line.parse(); !reflect.DeepEqual(got, []arg{want}) {
			t.Errorf("%s: %+v, want %+v", line, got, want)
		}
	}
}

func TestMalformedArgsPanic(t *testing.T) {
	for _, line := range []Args{"[a", "a]", "a(b", "a()", "a(b c|d)", "a|b", "a  b", "a ", "a#", "a#x", "EX=", "a+++"} {
		t.Run(string(line), func(t *testing.T) {
			defer func() {
				if recover() == nil {
					t.Error("accepted")
				}
			}()
			line.parse()
		})
	}
}

func TestArgsOfEveryCommandAreWellFormed(t *testing.T) {
	kinds := []string{"key", "string", "integer", "double", "pattern", "unix-time", "pure-token", "oneof", "block"}
	for _, c := range allCommands() {
		for args := c.Docs.Args.parse(); len(args) > 0; args = append(args[1:], args[0].args...) {
			if a := args[0]; !slices.Contains(kinds, a.kind) || a.keySpec >= len(c.KeySpecs) {
				t.Errorf("%s: argument %s has the type %q and key spec %d", c.Name, a.name, a.kind, a.keySpec)
			}
		}
	}
}
