package conf

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestLocalSettings(t *testing.T) {
	for text, want := range map[string]string{
		"maxmemory": "maxmemory", "[transfer.rate, maxmemory]": "maxmemory,transfer.rate", "\n  - lua-time-limit\n  - maxmemory": "busy-reply-threshold,maxmemory",
		"maxclients": "", "keyspaces": "", "feed.db": "", "requirepass": "", "users": "", "nosuch": "",
	} {
		file := filepath.Join(t.TempDir(), "rondo.yml")
		if err := os.WriteFile(file, []byte("local-settings: "+text+"\n"), 0o600); err != nil {
			t.Fatal(err)
		}
		l, err := Load(nil, file, nil)
		if (err != nil) != (want == "") || l.LocalSettings != want || l.KeepsLocal("maxmemory") != (want != "") || l.KeepsLocal("maxmemory-policy") {
			t.Errorf("%q reads as %q, %v; want %q", text, l.LocalSettings, err, want)
		}
	}
}

func TestCheckKeyspaceChange(t *testing.T) {
	for _, tc := range []struct {
		from, to string
		storage  bool
		refusal  string
	}{
		{"", "{prefix: a, level: LINEAR}", false, ""},
		{"{prefix: a, cache: 1h}", "{prefix: a, cache: 2h, level: ONE}", false, ""},
		{"{prefix: ab, conflict: siblings}, {prefix: a, conflict: siblings}", "{prefix: a, conflict: siblings}", false, ""},
		{"", "{prefix: a, conflict: siblings}", true, ""},
		{"", "{prefix: a, cache: 1h}", true, ""},
		{"{prefix: a, cache: 1h}", "", true, ""},
		{"{prefix: a, conflict: siblings}", "{prefix: a, conflict: lww}", true, ""},
		{"{prefix: a, conflict: siblings}", "", false, "discard its siblings"},
		{"{prefix: a, conflict: siblings}", "{prefix: a, conflict: siblings}, {prefix: ab, level: ONE}", false, `"ab" would discard`},
		{"{prefix: ab, conflict: siblings}, {prefix: a, conflict: lww}", "{prefix: a, conflict: lww}", false, `"ab" would discard`},
		{"{prefix: a, cache: 1h}, {prefix: ab, level: ONE}", "{prefix: a, cache: 1h}", false, "begin to expire"},
		{"{prefix: a, cache: 1h}", "{prefix: a, cache: 1h}, {prefix: ab, write: LINEAR}", false, "remove cache first"},
	} {
		from, errFrom := parseKeyspaces("[" + tc.from + "]")
		to, errTo := parseKeyspaces("[" + tc.to + "]")
		if errFrom != nil || errTo != nil {
			t.Fatal(errFrom, errTo)
		}
		storage, err := CheckKeyspaceChange(from, to)
		if storage != tc.storage || (err == nil) != (tc.refusal == "") || err != nil && !strings.Contains(err.Error(), tc.refusal) {
			t.Errorf("[%s] to [%s]: %v, %v; want %v, %q", tc.from, tc.to, storage, err, tc.storage, tc.refusal)
		}
	}
}
