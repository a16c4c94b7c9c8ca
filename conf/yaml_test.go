package conf

import (
	"encoding/binary"
	"errors"
	"os"
	"strings"
	"testing"
	"unicode/utf16"
)

// Nothing that YAML takes for more than text becomes another text, or none, without a word; and each mistake has its line and setting.
func TestMistakesInAFile(t *testing.T) {
	for _, tc := range []struct{ text, source, setting, expected string }{
		{"dir: /d\nrequirepass: !secret", "rondo.yaml:2", "requirepass", "begins with !"},
		{"requirepass: !", "rondo.yaml:1", "requirepass", "begins with !"},
		{"requirepass: ! secret", "rondo.yaml:1", "requirepass", "begins with !"},
		{"requirepass: !!str", "rondo.yaml:1", "requirepass", "begins with !"},
		{"requirepass: !!binary c2VjcmV0", "rondo.yaml:1", "requirepass", "begins with !"},
		{"requirepass: &secret", "rondo.yaml:1", "requirepass", "begins with &"},
		{"requirepass: &sec ret", "rondo.yaml:1", "requirepass", "begins with &"},
		{"requirepass: |", "rondo.yaml:1", "requirepass", "begins with |"},
		{"requirepass: *secret", "rondo.yaml:1", "requirepass", "begins with *"},
		{"dir: /d\nrequirepass: @secret", "rondo.yaml:2", "requirepass", "begins with @"},
		{"requirepass: %secret", "rondo.yaml:1", "requirepass", "begins with %"},
		{"requirepass: `secret", "rondo.yaml:1", "requirepass", "begins with `"},
		{"requirepass: [secret\ndir: /d\nlisten: :1", "rondo.yaml:1", "requirepass", "begins with ["},
		{"requirepass: #secret", "rondo.yaml:1", "requirepass", "in quotes if"},
		{"requirepass: 'it's'", "rondo.yaml:1", "requirepass", "quotes around the value to end once"},
		{"dir: /d\nrequirepass: \"secret\nlisten: :1\n\n", "rondo.yaml:2", "requirepass", "quotes around the value to end once"},
		{"requirepass: sec: ret", "rondo.yaml:1", "requirepass", "a colon and a space"},
		{"tls:\n  cert: !a.pem", "rondo.yaml:2", "tls.cert", "begins with !"},
		{"users:\n  - name: app\n    password: !secret", "rondo.yaml:3", "users", "begins with !"},
		{"users:\n  - {name: app, password: &secret}", "rondo.yaml:2", "users", "begins with &"},
		{"users:\n  - name: app\n    password: @secret", "rondo.yaml:3", "users", "begins with @"},
		{"users:\n  - name: app\n    password: x\n  - name: ops", "rondo.yaml:4", "users", "a list such as"},
		{"keyspaces:\n  - prefix: !a\n    level: ONE", "rondo.yaml:2", "keyspaces", "begins with !"},
		{"cache:\n\trows: 1gb", "rondo.yaml:2", "cache.rows", "not a tab"},
		{"cache:\n  rows: 1gb\n blocks: 1gb", "rondo.yaml:3", "cache.blocks", "valid YAML"},
		{"maxclients:\u00a050\ntimeout: 3", "rondo.yaml:1", "maxclients", "ordinary spaces"},
		{"dir: caf\xe9", "rondo.yaml:1", "dir", "UTF-8"},
		{"Settings of the shop\n\nmaxclients: 50", "rondo.yaml:1", "", "name: value"},
		{"# comment\n\nmaxclients: 50\ntimeout 3\ndir: /d", "rondo.yaml:4", "", "name: value"},
		{"maxclients: 50\nmaxclients: 60", "rondo.yaml:2", "maxclients", "once; it is set at rondo.yaml:1"},
		{"dir: a\n---\ndir: b", "rondo.yaml:2", "", "one YAML document"},
	} {
		_, err := loadConfig(nil, fileWith(t, tc.text), nil)
		e := (*Error)(nil)
		if !errors.As(err, &e) || e.Source != tc.source || e.Setting != tc.setting || !strings.Contains(e.Expected, tc.expected) {
			t.Errorf("%q: %v; want %s, %q, %s", tc.text, err, tc.source, tc.setting, tc.expected)
		}
		if strings.Contains(tc.text, "requirepass") && strings.Contains(err.Error(), "secret") {
			t.Errorf("%q: the password is shown: %v", tc.text, err)
		}
	}
}

// A variable and a flag are YAML too where they hold a list.
func TestTagInAListOfAVariable(t *testing.T) {
	_, err := loadConfig(nil, "", []string{"RONDO_USERS=[{name: app, password: !secret , level: ONE}]"})
	if err == nil || !strings.Contains(err.Error(), "RONDO_USERS") || !strings.Contains(err.Error(), "begins with !") {
		t.Errorf("a user whose password is a tag: %v", err)
	}
}

// What is written as YAML means it stays as it is.
func TestTagsAndAnchorsThatAreMeant(t *testing.T) {
	c, err := loadConfig(nil, fileWith(t, "requirepass: !!str 123\nrack: \"!r\"\nusers: [{name: a, password: &p x}, {name: b, password: *p}]"), nil)
	if err != nil || c.RequirePass != "123" || c.Rack != "!r" {
		t.Fatalf("%v: %q, %q", err, c.RequirePass, c.Rack)
	}
	if u := c.UserList(); len(u) != 2 || u[0].Hash != u[1].Hash {
		t.Errorf("users %v", u)
	}
}

// Files come as editors save them.
func TestEncodingsOfAFile(t *testing.T) {
	const text = "# Zürich\nmaxclients: 50\nrack: Zürich\ncache:\n  rows: 1gb\n"
	utf16With := func(order binary.AppendByteOrder, text string) string {
		var b []byte
		for _, u := range utf16.Encode([]rune(text)) {
			b = order.AppendUint16(b, u)
		}
		return string(b)
	}
	for name, content := range map[string]string{
		"byte order mark": "\ufeff" + text, "CRLF": strings.ReplaceAll(text, "\n", "\r\n"), "CR": strings.ReplaceAll(text, "\n", "\r"),
		"UTF-16 LE": utf16With(binary.LittleEndian, "\ufeff"+text), "UTF-16 BE": utf16With(binary.BigEndian, "\ufeff"+text),
	} {
		l, err := Load(nil, fileWith(t, content), nil)
		if err != nil || l.MaxClients != 50 || l.Rack != "Zürich" || l.CacheRows != gb || l.Source("cache.rows") != "rondo.yaml:5" {
			t.Errorf("%s: %v: %d, %q, %d from %s", name, err, l.MaxClients, l.Rack, l.CacheRows, l.Source("cache.rows"))
		}
	}
	for _, order := range []binary.AppendByteOrder{binary.LittleEndian, binary.BigEndian} {
		_, err := Load(nil, fileWith(t, utf16With(order, text)), nil)
		if err == nil || !strings.Contains(err.Error(), "UTF-16 without a byte order mark") {
			t.Errorf("%v without a mark: %v", order, err)
		}
	}
}

func TestRewriteKeepsCommentsAndLineEnds(t *testing.T) {
	const before = "# The shop's ring\n\n# why: the balancer keeps 40\nmaxclients: 50 # each\n\ndir: /d\n# the end\n"
	for _, end := range []string{"\n", "\r\n"} {
		file := fileWith(t, strings.ReplaceAll(before, "\n", end))
		c, err := loadConfig(nil, file, nil)
		if err != nil {
			t.Fatal(err)
		}
		c.MaxClients = 60
		if err := Rewrite(c, []string{"maxclients"}, nil); err != nil {
			t.Fatal(err)
		}
		b, err := os.ReadFile(file)
		got, want := string(b), strings.ReplaceAll(strings.ReplaceAll(before, "50", `"60"`), "\n", end)
		if err != nil || strings.ReplaceAll(got, end+end, end) != strings.ReplaceAll(want, end+end, end) {
			t.Errorf("%q became %q", want, got)
		}
	}
}

func TestListsInAFile(t *testing.T) {
	for name, items := range map[string][]string{
		"founders":                          {"db1:6379", "10.0.0.2:6379", `"[fd00::3]:6379"`},
		"join":                              {"db1:6379", "db2:6379"},
		"gossip-key":                        {strings.Repeat("01", 32), strings.Repeat("ab", 32)},
		"replicas-by-dc":                    {"eu=3", "us=2"},
		"databases.one-slot":                {"1", "2"},
		"local-settings":                    {"maxmemory", "transfer.rate"},
		"latency-tracking-info-percentiles": {"50", "99.9"},
	} {
		s, _ := Lookup(name)
		want := strings.ReplaceAll(strings.Join(items, ","), `"`, "")
		for _, list := range []string{" [" + strings.Join(items, ", ") + "]", "\n- " + strings.Join(items, " # a comment\n- ")} {
			values, err := readFile(fileWith(t, name+":"+list))
			if err != nil {
				t.Fatal(err)
			}
			c := Default()
			err = s.Set(&c, values[s.Name].text)
			if got := strings.ReplaceAll(s.Get(c), " ", ","); err != nil || got != want {
				t.Errorf("%s:%s gives %q and %v", name, list, got, err)
			}
		}
	}
	for text, source := range map[string]string{"founders:\n- a:1\n- b": "yaml:3", "founders: [[a:1]]": "yaml:1", "gossip-key:\n-": "yaml:1"} {
		if _, err := loadConfig(nil, fileWith(t, text), nil); err == nil || !strings.Contains(err.Error(), source) {
			t.Errorf("%q: got %v, want a mistake at %s", text, err, source)
		}
	}
}
