package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

// overlay holds the files that a build replaces or adds, by their names in the module.
type overlay map[string][]byte

// builder builds programs from one version of the sources, each program once.
type builder struct {
	root  string // of the module
	dir   string // for the overlay and the programs
	files overlay
	built map[string]string // paths of the programs, by package
	out   io.Writer         // for progress
}

// build runs the go command with the given verb on a package, and returns the path of the program.
func (b *builder) build(ctx context.Context, pkg string, verb ...string) (string, error) {
	if p, ok := b.built[pkg]; ok {
		return p, nil
	}
	fmt.Fprintf(b.out, "building %s (%s)\n", pkg, filepath.Base(b.dir))
	manifest, err := b.writeOverlay()
	if err != nil {
		return "", fmt.Errorf("write overlay: %w", err)
	}
	path := filepath.Join(b.dir, fmt.Sprint("program", len(b.built)))
	flags := []string{"-buildvcs=false", "-overlay", manifest, "-o", path, "./" + pkg}
	if _, err := goCommand(ctx, b.root, slices.Concat(verb, flags)...); err != nil {
		return "", err
	}
	b.built[pkg] = path
	return path, nil
}

// writeOverlay stores the overlay in the form that the go command reads, and returns the argument for -overlay.
func (b *builder) writeOverlay() (string, error) {
	replace := map[string]string{}
	for name, text := range b.files {
		stored := filepath.Join(b.dir, "overlay", name)
		replace[filepath.Join(b.root, name)] = stored
		if err := writeFile(stored, text); err != nil {
			return "", err
		}
	}
	text, err := json.Marshal(map[string]any{"Replace": replace})
	if err != nil {
		return "", err
	}
	manifest := filepath.Join(b.dir, "overlay.json")
	return manifest, writeFile(manifest, text)
}

// version is the code with one mutant, or with none.
type version struct {
	active  string // the value of activeVariable
	program string // the test binary of the mutant's story, or else the simulator
}

// version builds the program that the trial of a patch needs.
func (b *builder) version(ctx context.Context, simulator string, p *patch) (v version, err error) {
	if p.story != nil {
		v.program, err = b.build(ctx, p.story.pkg, "test", "-c", "-vet=off")
	} else {
		v.program, err = b.build(ctx, simulator, "build")
	}
	return v, err
}

// mutant is a patch with its programs.
type mutant struct {
	*patch
	original, mutated version
	err               error // why the mutant cannot be tried
}

// buildMutants builds the chosen patches below the directory work. It weaves all patches, so every run checks that they compile,
// and runs with different choices share the build cache. Nothing is built later, so the sources may change during the trials.
func buildMutants(ctx context.Context, o options, work string, all, chosen []*patch) ([]mutant, error) {
	newBuilder := func(name string, files overlay) *builder {
		return &builder{root: o.root, dir: filepath.Join(work, name), files: files, built: map[string]string{}, out: o.out}
	}
	w, broken, separate := newWeaver(), map[*patch]error{}, map[*patch]overlay{}
	for _, p := range all {
		changes, err := p.apply(o.root)
		if err == nil && !o.separate {
			err = w.add(p.name, changes)
		}
		if errors.Is(err, errNotWeavable) || err == nil && o.separate {
			separate[p], err = overlayOf(changes), nil
		}
		broken[p] = err
	}
	shared := newBuilder("shared", w.overlay())
	var mutants []mutant
	for _, p := range chosen {
		original, err := shared.version(ctx, o.simulator, p)
		if err != nil {
			return nil, err
		}
		m := mutant{patch: p, original: original, mutated: original, err: broken[p]}
		if files, ok := separate[p]; ok {
			m.mutated, m.err = newBuilder(p.name+patchSuffix, files).version(ctx, o.simulator, p)
		}
		m.mutated.active = p.name
		mutants = append(mutants, m)
	}
	return mutants, nil
}

func overlayOf(changes []change) overlay {
	files := overlay{}
	for _, c := range changes {
		files[c.file] = c.after
	}
	return files
}

// goCommand runs the go command in dir, and returns its standard output. The error includes its standard error.
func goCommand(ctx context.Context, dir string, args ...string) ([]byte, error) {
	var stderr bytes.Buffer
	cmd := exec.CommandContext(ctx, "go", args...)
	cmd.Dir, cmd.Stderr = dir, &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go %s: %w: %s", args[0], err, &stderr)
	}
	return out, nil
}

// writeFile writes a file, and creates its directory if necessary.
func writeFile(name string, text []byte) error {
	if err := os.MkdirAll(filepath.Dir(name), 0o755); err != nil {
		return err
	}
	return os.WriteFile(name, text, 0o644)
}
