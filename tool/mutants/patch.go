package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path"
	"path/filepath"
	"slices"
	"strings"
)

// patch is one mutant.
type patch struct {
	name  string // of the file, without its suffix
	hunks []hunk
	flags []string // for the simulator
	story *story   // nil if the simulator must catch the mutant
}

// story is a deterministic Go test that catches a mutant.
type story struct {
	pkg  string // directory in the module
	test string // full name, perhaps of a subtest
}

func (s *story) String() string { return s.pkg + " " + s.test }

// change is a file without and with a patch.
type change struct {
	file          string
	before, after []byte
}

// hunk is one place that a patch changes.
type hunk struct {
	file  string
	lines []string // each begins with a space, a minus or a plus
}

var errNoPatches = errors.New("there are no patches")

const patchSuffix = ".patch"

// readPatches reads all patches of a directory, by name.
func readPatches(dir string) ([]*patch, error) {
	names, err := filepath.Glob(filepath.Join(dir, "*"+patchSuffix))
	if err != nil {
		return nil, fmt.Errorf("list patches: %w", err)
	}
	slices.Sort(names)
	var all []*patch
	for _, name := range names {
		text, err := os.ReadFile(name)
		if err != nil {
			return nil, fmt.Errorf("read patch: %w", err)
		}
		p, err := parsePatch(strings.TrimSuffix(filepath.Base(name), patchSuffix), text)
		if err != nil {
			return nil, err
		}
		all = append(all, p)
	}
	if len(all) == 0 {
		return nil, fmt.Errorf("%w in %s", errNoPatches, dir)
	}
	return all, nil
}

// parsePatch takes a patch apart. It must have a header as the package comment shows it.
func parsePatch(name string, text []byte) (*patch, error) {
	p := &patch{name: name}
	header, body, ok := strings.Cut(string(text), "\ndiff --git ")
	if !ok {
		return nil, fmt.Errorf("patch %s: it changes nothing", name)
	}
	first, rest, _ := strings.Cut(header, "\n")
	if !strings.HasPrefix(first, "# ") || strings.TrimSpace(first) == "#" {
		return nil, fmt.Errorf("patch %s: its first line does not say what it breaks", name)
	}
	for _, field := range []string{"\n# Wrong: ", "\n# Source: "} {
		if !strings.Contains("\n"+rest, field) {
			return nil, fmt.Errorf("patch %s: its header has no line that begins %q", name, field[1:])
		}
	}
	p.flags, _ = field(header, "Flags")
	if words, ok := field(header, "Story"); ok {
		if len(words) != 2 || !filepath.IsLocal(words[0]) {
			return nil, fmt.Errorf("patch %s: write its story as \"# Story: cluster/dynamo TestName\"", name)
		}
		p.story = &story{pkg: words[0], test: words[1]}
	}
	if err := p.parseHunks(body); err != nil {
		return nil, fmt.Errorf("patch %s: %w", name, err)
	}
	return p, nil
}

// field returns the words of a header line.
func field(header, name string) (words []string, found bool) {
	_, rest, found := strings.Cut(header, "\n# "+name+":")
	line, _, _ := strings.Cut(rest, "\n")
	return strings.Fields(line), found
}

func (p *patch) parseHunks(body string) error {
	file := ""
	var h *hunk
	for line := range strings.Lines(body) {
		line = strings.TrimSuffix(line, "\n")
		switch {
		case strings.HasPrefix(line, "diff --git "):
			h = nil
		case h == nil && strings.HasPrefix(line, "--- "):
			rest, ok := strings.CutPrefix(line, "--- a/")
			if !ok || !filepath.IsLocal(rest) || !strings.HasSuffix(rest, ".go") || strings.HasSuffix(rest, "_test.go") {
				return fmt.Errorf("%q: mutants change product code that is there", line)
			}
			file = rest
		case strings.HasPrefix(line, "@@") && file != "":
			p.hunks = append(p.hunks, hunk{file: file})
			h = &p.hunks[len(p.hunks)-1]
		case h != nil && line != "" && strings.Contains(" -+", line[:1]):
			h.lines = append(h.lines, line)
		}
	}
	if len(p.hunks) == 0 {
		return fmt.Errorf("it changes nothing")
	}
	return nil
}

// apply returns the changes that the patch makes to the module at root. It writes nothing.
func (p *patch) apply(root string) ([]change, error) {
	var changes []change
	for n, h := range p.hunks {
		c, err := h.locate(root)
		if err != nil {
			return nil, fmt.Errorf("hunk %d: %w", n+1, err)
		}
		i := slices.IndexFunc(changes, func(other change) bool { return other.file == c.file })
		if i < 0 {
			i, changes = len(changes), append(changes, c)
		}
		lines := strings.Split(string(changes[i].after), "\n")
		places := h.places(lines)
		if len(places) != 1 {
			return nil, fmt.Errorf("hunk %d fits %d places of %s; it must be one", n+1, len(places), c.file)
		}
		changes[i].after = []byte(strings.Join(h.edit(lines, places[0]), "\n"))
	}
	return changes, nil
}

// write applies the patch to the files at root.
func (p *patch) write(root string) error {
	changes, err := p.apply(root)
	for _, c := range changes {
		err = errors.Join(err, writeFile(filepath.Join(root, c.file), c.after))
	}
	return err
}

// locate returns the file that has the lines of the hunk, still unchanged. Code moves, so if the hunk's own file lacks the lines,
// exactly one other file of the package may have them.
func (h hunk) locate(root string) (change, error) {
	tree := os.DirFS(root)
	siblings, err := fs.Glob(tree, path.Join(path.Dir(h.file), "*.go"))
	if err != nil {
		return change{}, err
	}
	if i := slices.Index(siblings, h.file); i > 0 {
		siblings[0], siblings[i] = siblings[i], siblings[0]
	}
	var found []change
	for _, file := range siblings {
		if strings.HasSuffix(file, "_test.go") {
			continue
		}
		text, err := fs.ReadFile(tree, file)
		if err != nil {
			return change{}, err
		}
		if len(h.places(strings.Split(string(text), "\n"))) == 0 {
			continue
		}
		found = append(found, change{file: file, before: text, after: text})
		if file == h.file {
			break
		}
	}
	if len(found) != 1 {
		return change{}, fmt.Errorf("its lines are not in %s, and in %d other files of the package", h.file, len(found))
	}
	return found[0], nil
}

// isCode reports whether a line has more than space or a comment. Only such lines place a hunk.
func isCode(line string) bool {
	line = strings.TrimSpace(line)
	return line != "" && !strings.HasPrefix(line, "//")
}

// sameCode compares two lines without their spacing.
func sameCode(a, b string) bool {
	a, b = strings.TrimSpace(a), strings.TrimSpace(b)
	return a[0] == b[0] && slices.Equal(strings.Fields(a), strings.Fields(b))
}

// places returns each place where the hunk fits, as the indexes of the lines of code that the hunk keeps or removes.
func (h hunk) places(lines []string) (places [][]int) {
	var want []string
	for _, line := range h.lines {
		if line[0] != '+' && isCode(line[1:]) {
			want = append(want, line[1:])
		}
	}
	var code []int
	for i, line := range lines {
		if isCode(line) {
			code = append(code, i)
		}
	}
	for ; len(want) > 0 && len(code) >= len(want); code = code[1:] {
		if slices.EqualFunc(code[:len(want)], want, func(i int, line string) bool { return sameCode(lines[i], line) }) {
			places = append(places, code[:len(want)])
		}
	}
	return places
}

// edit returns the lines with the hunk applied at one of its places.
func (h hunk) edit(lines []string, place []int) []string {
	next := place[0]
	edited := slices.Clone(lines[:next])
	for _, line := range h.lines {
		if line[0] == '+' {
			edited = append(edited, line[1:])
		} else if isCode(line[1:]) {
			edited = append(edited, lines[next:place[0]]...)
			if line[0] == ' ' {
				edited = append(edited, lines[place[0]])
			}
			next, place = place[0]+1, place[1:]
		}
	}
	return append(edited, lines[next:]...)
}
