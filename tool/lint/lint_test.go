package lint

import (
	"flag"
	"go/ast"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
)

const repositoryRoot = "../.."

var readRepository = sync.OnceValues(func() ([]source, error) { return readTree(repositoryRoot) })

func repositoryFiles(t *testing.T) []source {
	t.Helper()
	if testing.Short() {
		t.Skip("parses the whole repository; make lint runs this test")
	}
	files, err := readRepository()
	if err != nil {
		t.Fatal(err)
	}
	return files
}

// TestRepository keeps the rules of this repository.
func TestRepository(t *testing.T) {
	found, err := Rondo().check(repositoryRoot, repositoryFiles(t))
	if err != nil {
		t.Fatal(err)
	}
	for _, f := range found {
		t.Error(f)
	}
}

func TestEveryRuleBites(t *testing.T) {
	const root = "testdata/broken"
	files, err := readTree(root)
	if err != nil {
		t.Fatal(err)
	}
	found, err := Rules{
		Module: "example.com/broken",
		Layers: []string{"edge/deep", "edge", "core"},
		Top:    []string{"go.mod", "docs", "README.md"},
		Pure:   []string{"core"},
		Words:  []Word{{Text: "sesame", Why: "is a secret"}, {Text: "open", Pattern: `^Open \w+`, Why: "is a spell"}, {Text: "heading", Pattern: "^heading", Why: "is fine here"}},
		Owned: []OwnedField{
			{Dir: "core", Type: "job", Name: "due", Owners: []string{"core.job.postpone", "core.gone"}, Why: "postpone it"},
			{Dir: "core", Type: "job", Name: "err", Value: "nil", Why: "keep it"},
		},
	}.check(root, files)
	if err != nil {
		t.Fatal(err)
	}
	var b strings.Builder
	rules := map[string]bool{}
	for _, f := range found {
		rules[f.Rule] = true
		b.WriteString(f.String() + "\n")
	}
	golden := filepath.Join("testdata", "broken.txt")
	if *rewrite {
		if err := os.WriteFile(golden, []byte(b.String()), 0o644); err != nil {
			t.Fatal(err)
		}
	}
	want, err := os.ReadFile(golden)
	if err != nil {
		t.Fatal(err)
	}
	if b.String() != string(want) {
		t.Errorf("found:\n%s\nwant:\n%s\n(go test ./tool/lint -rewrite writes it anew)", b.String(), want)
	}
	for _, rule := range []string{"top", "layers", "pure", "sorted", "global", "init", "doc", "words", "links", "excuse", "owner"} {
		if !rules[rule] {
			t.Errorf("rule %s found nothing in testdata/broken", rule)
		}
	}
}

var rewrite = flag.Bool("rewrite", false, "write testdata/broken.txt anew")

// A rule on a misspelled name would check nothing.
func TestRulesNameRealPackages(t *testing.T) {
	for _, dir := range slices.Concat(Rondo().Layers, Rondo().Pure, Rondo().Locking) {
		if _, err := os.Stat(filepath.Join(repositoryRoot, strings.TrimSuffix(dir, "/..."))); err != nil {
			t.Errorf("the rules name %s: %v", dir, err)
		}
	}
}

func TestInternalIsOnlyAtTheTop(t *testing.T) {
	for name, want := range map[string]int{"internal/a/a.go": 0, "server/a.go": 0, "server/internal/a/a.go": 1, "cmd/a/internal/a_test.go": 1} {
		if found := Rondo().layers(source{name: name, ast: new(ast.File)}); len(found) != want {
			t.Errorf("%s has the findings %v, want %d", name, found, want)
		}
	}
}

func TestMatchAny(t *testing.T) {
	for _, tc := range []struct {
		pattern, dir string
		want         bool
	}{
		{"engine", "engine", true}, {"engine", "engine/tier", false}, {"engine/...", "engine", true},
		{"engine/...", "engine/tier", true}, {"engine/...", "engines", false}, {"cmd/...", "engine/cmd", false},
	} {
		if got := matchAny([]string{tc.pattern}, tc.dir); got != tc.want {
			t.Errorf("%s matches %s: %v; want %v", tc.pattern, tc.dir, got, tc.want)
		}
	}
}

func TestHeadings(t *testing.T) {
	text := "# Life of a GET\n```\n# not this\n```\n## `cache.rows`, and more\n#nor this\n"
	if got, want := headings([]byte(text)), []string{"life-of-a-get", "cacherows-and-more"}; !slices.Equal(got, want) {
		t.Errorf("%q; want %q", got, want)
	}
}
