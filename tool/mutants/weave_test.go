package main

import (
	"errors"
	"io"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// signatures has a function of each shape that needs its own way to forward arguments.
const signatures = `package main

import "fmt"

type box[T any] struct{ n int }

func (b *box[T]) set(n int) { b.n += n + 10 }

func (*box[T]) unnamed(int, ...string) int { return 20 }

func generic[T, U any](_, a int, rest ...int) int { return a + len(rest) + 30 }

func named() (n int) {
	defer func() { n++ }()
	return 40
}

func main() {
	b := new(box[int])
	b.set(1)
	fmt.Print(b.n, b.unnamed(1), generic[int, bool](9, 1, 0, 0), named())
}
`

func changeOf(pairs ...string) []change {
	return []change{{file: "main.go", before: []byte(signatures), after: []byte(strings.NewReplacer(pairs...).Replace(signatures))}}
}

func TestWeave(t *testing.T) {
	w := newWeaver()
	err := errors.Join(w.add("all", changeOf("0 }", "00 }", "40", "400")), w.add("one", changeOf("+ 30", "- 30")))
	if err != nil {
		t.Fatal(err)
	}
	b := builder{root: t.TempDir(), dir: t.TempDir(), files: w.overlay(), built: map[string]string{}, out: io.Discard}
	write(t, filepath.Join(b.root, "go.mod"), goMod)
	write(t, filepath.Join(b.root, "main.go"), signatures)
	p, err := b.build(t.Context(), ".", "build")
	if err != nil {
		t.Fatal(err)
	}
	r := runner{root: b.root, limit: time.Hour}
	for active, want := range map[string]string{"": "11 20 33 41", "all": "101 200 303 401", "one": "11 20 -27 41"} {
		out, _, err := r.execute(t.Context(), version{active: active}, ".", []string{p})
		if err != nil || string(out) != want {
			t.Errorf("mutant %q prints %q (%v), want %q", active, out, err, want)
		}
	}
}

func TestWeaveRefuses(t *testing.T) {
	for name, c := range map[string][]change{
		"field":       changeOf("{ n int }", "{ n, m int }"),
		"signature":   changeOf("_, a int", "a, _ int"),
		"import":      changeOf(`"fmt"`, `fmt "log"`),
		"function":    changeOf("func main", "func more() {}\nfunc main"),
		"recover":     changeOf("return 20", "recover(); return 20"),
		"second file": append(changeOf("40", "41"), changeOf("_, a int", "a, _ int")...),
	} {
		w := newWeaver()
		if err := w.add(name, c); !errors.Is(err, errNotWeavable) || len(w.overlay()) > 0 {
			t.Errorf("%s: %v, and %d woven files", name, err, len(w.overlay()))
		}
	}
}
