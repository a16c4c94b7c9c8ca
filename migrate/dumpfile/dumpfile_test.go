package dumpfile

import (
	"archive/tar"
	"bytes"
	"io"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"
)

const (
	snapshot = "REDIS0010\xfa\x08aof-base\xc0\x00\xff"
	preamble = "REDIS0009\xfa\x0caof-preamble\xc0\x01\xff"
	commands = "#TS:1\r\n*1\r\n$4\r\nPING\r\n"
	manifest = "file a.1.base.rdb seq 1 type b\nfile a.1.incr.aof seq 1 type i\nfile gone seq 1 type h\n"
)

// packed returns commands, as the format's own program has compressed them.
func packed(t testing.TB, suffix string) string {
	data, err := os.ReadFile("testdata/commands" + suffix)
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func formats() []string { return []string{".gz", ".zst", ".bz2", ".xz", ".lz4"} }

func readAll(path, stdin string) (contents []string, notes string, err error) {
	in, err := Open(path, strings.NewReader(stdin))
	if err != nil {
		return nil, "", err
	}
	defer in.Close()
	for _, f := range in.Files {
		c, err := f.Content()
		if err != nil {
			return nil, "", err
		}
		data, err := io.ReadAll(c)
		if c.Close(); err != nil {
			return nil, "", err
		}
		contents = append(contents, string(data))
	}
	return contents, strings.Join(in.Notes, " "), nil
}

type tree map[string]string

// enter writes the files into a new working directory.
func (files tree) enter(t *testing.T) {
	t.Chdir(t.TempDir())
	for name, content := range files {
		if err := os.MkdirAll(filepath.Dir(name), 0o700); err != nil {
			t.Fatal(err)
		}
		if err := os.WriteFile(name, []byte(content), 0o600); err != nil {
			t.Fatal(err)
		}
	}
}

func TestOpen(t *testing.T) {
	multi := tree{"d/m": manifest, "d/a.1.base.rdb": preamble, "d/a.1.incr.aof.gz": packed(t, ".gz"), "d/temp-m": manifest, "dump.rdb": snapshot, "log": "hello"}
	var archive bytes.Buffer
	if err := tar.NewWriter(&archive).WriteHeader(&tar.Header{Name: "dump.rdb"}); err != nil {
		t.Fatal(err)
	}
	for name, c := range map[string]struct {
		files         tree
		path          string
		content, says string // says is in the notes if there is content, and in the error if not
	}{
		"rdb by any name":     {tree{"x.gz": snapshot}, "x.gz", snapshot, ""},
		"valkey":              {tree{"x": "VALKEY080"}, "x", "VALKEY080", ""},
		"valkey with lz4":     {tree{"x": "VCS\x01\x01\x00\x01" + packed(t, ".lz4")}, "x", commands, ""},
		"valkey with zstd":    {tree{"x": "VCS\x01\x02\x00\x01" + packed(t, ".zst")}, ".", commands, ""},
		"valkey's envelope":   {tree{"x": "VCS\x01\x09\x00\x01????"}, "x", "", "is not an RDB file"},
		"cut first command":   {tree{"x": "*3\r"}, "x", "*3\r", ""},
		"manifest":            {multi, "d/m", preamble + commands, ""},
		"appendonlydir":       {multi, "d", preamble + commands, "Chose d/m"},
		"data directory":      {multi, ".", preamble + commands, "Not imported: dump.rdb"},
		"base alone":          {multi, "d/a.1.base.rdb", preamble, "Later writes are not imported"},
		"increment alone":     {multi, "d/a.1.incr.aof.gz", "", "Import the directory d instead"},
		"orphan increment":    {tree{"a.1.incr.aof": commands}, "a.1.incr.aof", "", "lacks the data of its base"},
		"empty increment":     {tree{"m": manifest, "a.1.base.rdb": preamble, "a.1.incr.aof": ""}, "m", preamble, ""},
		"empty base":          {tree{"m": manifest, "a.1.base.rdb": "", "a.1.incr.aof": ""}, "m", "", "a.1.base.rdb is empty"},
		"missing part":        {tree{"m": manifest, "a.1.base.rdb": preamble}, "m", "", `"a.1.incr.aof": it is missing`},
		"foreign part":        {tree{"m": manifest, "a.1.base.rdb": manifest}, "m", "", "neither an RDB file nor an AOF"},
		"bad manifest":        {tree{"m": manifest + "file x seq\n"}, ".", "", "m: line 4"},
		"lost manifest":       {tree{"d/a.1.base.rdb": preamble, "dump.rdb": snapshot}, ".", "", "no manifest beside it"},
		"only an rdb":         {tree{"dump.rdb": snapshot, "temp-1.rdb": snapshot}, ".", snapshot, "there is no AOF"},
		"old aof beside rdb":  {tree{"a": snapshot, "b": preamble + commands}, ".", preamble + commands, "Chose b"},
		"bad aof beside rdb":  {tree{"a": snapshot, "b.aof": "\x00\x00"}, ".", "", "b.aof begins with zero bytes"},
		"two rdbs":            {tree{"a": snapshot, "b": snapshot}, ".", "", "a, b. Name one"},
		"nothing":             {tree{"redis.conf": "# Redis\n"}, ".", "", "CONFIG GET dir"},
		"backup":              {tree{"BACKUP.json": "{}"}, ".", "", "rondo restore"},
		"manifest of backup":  {tree{"x": `{"program": "a", "ceiling": 1}`}, "x", "", "rondo restore"},
		"directory of a node": {tree{"RONDO": ""}, ".", "", "data directory of a Rondo node"},
		"empty":               {tree{"x": ""}, "x", "", "x is empty"},
		"text":                {tree{"x": "# notes\n* SET a b\n"}, "x", "", "is a text file"},
		"tar":                 {tree{"x": archive.String()}, "x", "", "tar -xf"},
		"zip":                 {tree{"x": "PK\x03\x04"}, "x", "", "zip"},
		"binary":              {tree{"x": "\x01\x02"}, "x", "", "is not an RDB file"},
		"large zstd window":   {tree{"x": "\x28\xb5\x2f\xfd\x00\xa0\x09\x00\x00x"}, "x", "", "window of more than 128 MiB"},
	} {
		t.Run(name, func(t *testing.T) {
			c.files.enter(t)
			contents, says, err := readAll(c.path, "")
			if err != nil {
				says = err.Error()
			}
			if got := strings.Join(contents, ""); got != c.content || !strings.Contains(says, c.says) || (err != nil) != (c.content == "") {
				t.Errorf("content %q, says %q", got, says)
			}
		})
	}
}

func TestStaleAOFIsNotChosen(t *testing.T) {
	tree{"dump.rdb": snapshot, "appendonly.aof": commands}.enter(t)
	if err := os.Chtimes("appendonly.aof", time.Time{}, time.Now().Add(-48*time.Hour)); err != nil {
		t.Fatal(err)
	}
	if _, _, err := readAll(".", ""); err == nil || !strings.Contains(err.Error(), "may be out of date") {
		t.Fatal(err)
	}
}

func TestFileThatGrowsIsReadAsItWas(t *testing.T) {
	tree{"x": commands}.enter(t)
	in, err := Open("x", nil)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	if err := os.WriteFile("x", []byte(commands+"*1"), 0o600); err != nil {
		t.Fatal(err)
	}
	c, err := in.Files[0].Content()
	if err != nil {
		t.Fatal(err)
	}
	if data, err := io.ReadAll(c); err != nil || string(data) != commands || c.Stored() != in.Size() {
		t.Fatalf("%q, %v", data, err)
	}
}

func TestCompression(t *testing.T) {
	for _, suffix := range formats() {
		data := packed(t, suffix)
		if got, _, err := readAll("-", data+data); err != nil || got[0] != commands+commands {
			t.Errorf("%s, twice in one file: %q, %v", suffix, got, err)
		}
		for n := range len(data) {
			if got, _, err := readAll("-", data[:n]); err == nil {
				t.Errorf("%s, cut to %d of %d bytes: %q", suffix, n, len(data), got)
			}
		}
	}
}

func FuzzOpen(f *testing.F) {
	for _, suffix := range formats() {
		f.Add([]byte(packed(f, suffix)))
	}
	for _, seed := range []string{snapshot, commands, manifest} {
		f.Add([]byte(seed))
	}
	f.Fuzz(func(t *testing.T, data []byte) {
		var before, after runtime.MemStats
		runtime.ReadMemStats(&before)
		if in, err := Open("-", bytes.NewReader(data)); err == nil {
			c, err := in.Files[0].Content()
			if err != nil {
				t.Fatal(err)
			}
			_, _ = c.Discard(1 << 20) // any error will do
			c.Close()
			in.Close()
		}
		runtime.ReadMemStats(&after)
		limit := uint64(1<<20 + 200*len(data))
		if compressionOf(data) != "" {
			limit += 3 * maxWindowBytes
		}
		if used := after.TotalAlloc - before.TotalAlloc; used > limit {
			t.Fatalf("%d bytes allocated for an input of %d bytes", used, len(data))
		}
	})
}
