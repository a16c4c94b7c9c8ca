package aof

import (
	"path/filepath"
	"reflect"
	"strings"
	"testing"
)

const manifest = `file old.rdb seq 1 type h
file "my \"app\".2.base.rdb" seq 2 type b
file a.2.incr.aof seq 2 type i startoffset 0 endoffset 9
type i seq 3 FILE a.3.incr.aof
`

func TestManifest(t *testing.T) {
	want := Manifest{Base: `my "app".2.base.rdb`, Increments: []string{"a.2.incr.aof", "a.3.incr.aof"}, History: []string{"old.rdb"}}
	for _, text := range []string{
		manifest,
		strings.TrimSpace(manifest),
		strings.ReplaceAll(manifest, "\n", "\r\n"),
		strings.ReplaceAll(manifest, "\n", "\r"),
		"\xef\xbb\xbf# a comment\n\n  " + strings.ReplaceAll(manifest, " seq ", "\tseq  ") + "\n\n",
	} {
		got, err := ParseManifest([]byte(text))
		if err != nil || !reflect.DeepEqual(got, want) || !IsManifest([]byte(text)) {
			t.Errorf("%q: %+v, %v, recognised: %v", text, got, err, IsManifest([]byte(text)))
		}
	}
	for _, text := range []string{"", "#TS:1\r\n*1\r\n", "file systems\n", "REDIS0011", "set file seq type\n"} {
		if IsManifest([]byte(text)) {
			t.Errorf("%q is taken for a manifest", text)
		}
	}
}

func TestBadManifest(t *testing.T) {
	for text, want := range map[string]string{
		"file a seq 1 type h\n":                      "names no base file",
		"file a seq 1 type b\nfile b seq 2 type b\n": `line 2: "b" is a second base`,
		"file a seq 2 type i\nfile b seq 2 type i\n": "line 2: the increment with seq 2",
		"file a seq 1 type i\nfile a seq 2 type i\n": "named twice",
		"file a seq 1 type b file b seq 1 type i\n":  "appears twice",
		"file ../a seq 1 type b\n":                   "not a plain file name",
		"file \"a seq 1 type b\n":                    "quote",
		"file a seq 1 type b\x00\x00":                "NUL",
		"file a seq 1 type b\r\nfile b seq 1 ty":     "line 2: expected",
		"file a seq x type b\n":                      "not a positive number",
		"file a seq 1 type z\n":                      `type "z"`,
	} {
		if _, err := ParseManifest([]byte(text)); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%q: %v; want %q", text, err, want)
		}
	}
}

func FuzzManifest(f *testing.F) {
	f.Add([]byte(manifest))
	f.Add([]byte(`file "\x2e\x2e\x2fa" seq 1 type b`))
	f.Fuzz(func(t *testing.T, text []byte) {
		checkAllocation(t, len(text), func() {
			IsManifest(text)
			m, _ := ParseManifest(text)
			for _, name := range m.Files() {
				if !filepath.IsLocal(name) || filepath.Base(name) != name {
					t.Fatalf("%q leaves the directory", name)
				}
			}
		})
	})
}
