package benchreport

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestEachCommandWritesOnlyItsPart(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	must := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	read := func() string {
		b, err := os.ReadFile(path)
		must(err)
		return string(b)
	}
	p, err := NewPage(path)
	must(err)
	f := fixed()
	must(p.Write(f))
	for _, table := range tables() {
		must(table.Write(path, "old figures\n"))
		must(table.Write(path, "figures of "+string(table)+"\n"))
	}
	want := read() + "\n## A section of the author\n"
	must(os.WriteFile(path, []byte(want), 0o644))
	if strings.Contains(want, "old figures") || strings.Contains(want, "not been measured") || strings.Count(want, "figures of ") != len(tables()) {
		t.Fatalf("after each table was written twice:\n%s", want)
	}
	want = strings.Replace(want, f.Day, "2027-03-04", 1)
	f.Day = "2027-03-04"
	must(p.Write(f))
	if got := read(); got != want {
		t.Errorf("a new report changed more than its own figures:\n%s", got)
	}
}

func TestTableWithoutAPlace(t *testing.T) {
	path := filepath.Join(t.TempDir(), "page.md")
	for _, page := range []string{"", "<!-- begin cluster -->\nrest", "<!-- end cluster -->\n<!-- begin cluster -->\n"} {
		if err := os.WriteFile(path, []byte(page), 0o644); err != nil {
			t.Fatal(err)
		}
		if err := ClusterTable.Write(path, "figures\n"); err == nil {
			t.Errorf("a table was written into %q", page)
		}
	}
}

func TestManualHasAllTables(t *testing.T) {
	page, err := os.ReadFile("../../../docs/benchmarks.md")
	if err != nil || strings.Count(string(page), laterSections) != 1 {
		t.Errorf("the manual must have the heading %q once: %v", laterSections, err)
	}
	for _, table := range tables() {
		if err := table.Check("../../../docs/benchmarks.md"); err != nil {
			t.Error(err)
		}
	}
}
