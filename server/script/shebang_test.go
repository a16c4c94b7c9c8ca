package script

import "testing"

// The results are those of redis-server 7.0.15, unless a comment says otherwise.
func TestLibraryHeader(t *testing.T) {
	for line, want := range map[string]string{
		`#!lua name="foo"`:    "foo",
		`#!lua 'name=foo'`:    "foo",
		`#!"lua" NAME="\x41"`: "A",
		"#!LUA name=a\r":      "a",
		"#!lua name=a\u00a0":  "a", // Redis refuses it
		`#!lua name="a b"`:    string(errLibName),
		`#!lua name=`:         string(errLibName),
		`#!lua name="a`:       string(errBadMetadata),
		`#!lua name="a"b`:     string(errBadMetadata),
		"#!lua name=a\x00b":   string(errBadMetadata),
		`#!lua name=a name=a`: string(errTwoNames),
		`#!`:                  string(errNoLibName),
		`#! name=t`:           "ERR Engine '' not found",
		`#!lua name`:          "ERR Invalid metadata value given: name",
		`lua name=a`:          string(errNoMetadata),
	} {
		if name, _, bad := libraryHeader(line + "\n"); name+string(bad) != want {
			t.Errorf("%q: got %s%s, want %s", line, name, bad, want)
		}
	}
}

func TestScriptHeader(t *testing.T) {
	for source, want := range map[string]string{
		"#!lua flags=\"no-writes\"\n": "",
		"#!lua flags=no-writes,\n":    "", // Redis refuses it
		"#!lua flags=\"no-writes\n":   string(errShebangQuotes),
		"#!lua":                       string(errShebang),
		"#!lua \x00\n":                string(errShebang),
		"#! lua\n":                    "ERR Unexpected engine in script shebang: #!",
		"#!lua FLAGS=no-writes\n":     "ERR Unknown lua shebang option: FLAGS=no-writes",
		"#!lua flags=NO-WRITES\n":     "ERR Unexpected flag in script shebang: NO-WRITES",
	} {
		if m, _, bad := scriptHeader(source); string(bad) != want || m.readOnly != (want == "") {
			t.Errorf("%q: got %+v, %q, want %q", source, m, bad, want)
		}
	}
}
