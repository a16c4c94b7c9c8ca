package benchreport

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestWriteChangesOnlyItsBlock(t *testing.T) {
	const (
		begin, end = "<!-- begin a -->\n", "<!-- end a -->\n"
		other      = "text\n<!-- begin a b -->\nother\n<!-- end a b -->\n"
		block      = begin + "new\n\n" + end
	)
	for _, c := range []struct {
		name, page, want string
		refused          bool
	}{
		{"replaced", other + begin + "old\n" + end + "rest", other + block + "rest", false},
		{"appended", other, other + "\n## a\n\n" + block, false},
		{"no end", begin + other, begin + other, true},
		{"no begin", other + end, other + end, true},
		{"reversed", end + begin, end + begin, true},
	} {
		p := Page{path: filepath.Join(t.TempDir(), "page.md")}
		if err := os.WriteFile(p.path, []byte(c.page), 0o644); err != nil {
			t.Fatal(err)
		}
		for range 2 {
			if err := p.Write(Block{Name: "a", Text: "new\n"}); (err != nil) != c.refused {
				t.Errorf("%s: error %v", c.name, err)
			}
		}
		if got, err := os.ReadFile(p.path); err != nil || string(got) != c.want {
			t.Errorf("%s: got %q, want %q: %v", c.name, got, c.want, err)
		}
	}
}

func TestManualHasItsBlocks(t *testing.T) {
	page, err := os.ReadFile("../../docs/benchmarks.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{string(Commands), "cluster", "workloads 3", string(Clients), "cache", "disk cold", string(NodeDeath), peersName, peersFailoverName} {
		if before, _, ok := around(string(page), name); !ok || !strings.HasPrefix(string(page), before) {
			t.Errorf("the manual has no block %q", name)
		}
	}
}
