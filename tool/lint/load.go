package lint

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"go/ast"
	"go/importer"
	"go/types"
	"io"
	"os"
	"os/exec"
	"path"
	"strings"
)

// typedPackage is one product package with its types.
type typedPackage struct {
	pure        bool
	files       []*ast.File
	info        *types.Info
	assignments []assignment
}

// listed is what `go list` says of one package.
type listed struct {
	ImportPath string
	Export     string // file with the compiled package's types
	GoFiles    []string
	DepOnly    bool
	Error      *struct{ Err string }
}

// load type-checks the packages of the module at root, without compiling them. Only the packages of other modules are read from the
// build cache. A package that does not build is a finding.
func (w *world) load(root string, r Rules) ([]*typedPackage, error) {
	all, err := goList(root, "-deps", "./...")
	if err != nil {
		return nil, err
	}
	foreign, err := w.foreignImporter(root, all)
	if err != nil {
		return nil, err
	}
	imports := sourceImporter{checked: map[string]*types.Package{}, foreign: foreign}
	var loaded []*typedPackage
	for _, l := range all { // a package comes after its dependencies
		if l.DepOnly {
			continue
		}
		dir := strings.TrimPrefix(l.ImportPath, r.Module+"/")
		p := newTypedPackage(r.isPure(dir))
		for _, name := range l.GoFiles {
			if f := w.parsed[path.Join(dir, name)]; f != nil {
				p.files = append(p.files, f)
			}
		}
		imports.checked[l.ImportPath], err = (&types.Config{Importer: imports}).Check(l.ImportPath, w.fset, p.files, p.info)
		if err == nil && l.Error != nil {
			err = errors.New(l.Error.Err)
		}
		if err != nil {
			w.found = append(w.found, Finding{File: dir, Rule: "build", Text: err.Error()})
			continue
		}
		loaded = append(loaded, p)
	}
	return loaded, nil
}

// foreignImporter returns an importer for the listed packages of other modules.
func (w *world) foreignImporter(root string, all []listed) (types.Importer, error) {
	args := []string{"-export"}
	for _, l := range all {
		if l.DepOnly {
			args = append(args, l.ImportPath)
		}
	}
	compiled, err := goList(root, args...)
	exports := map[string]string{}
	for _, l := range compiled {
		exports[l.ImportPath] = l.Export
	}
	return importer.ForCompiler(w.fset, "gc", func(path string) (io.ReadCloser, error) {
		if exports[path] == "" {
			return nil, fmt.Errorf("package %s did not build", path)
		}
		return os.Open(exports[path])
	}), err
}

// sourceImporter prefers the packages that were checked from their sources.
type sourceImporter struct {
	checked map[string]*types.Package
	foreign types.Importer
}

func (i sourceImporter) Import(path string) (*types.Package, error) {
	if p := i.checked[path]; p != nil {
		return p, nil
	}
	return i.foreign.Import(path)
}

func newTypedPackage(pure bool) *typedPackage {
	info := &types.Info{Defs: map[*ast.Ident]types.Object{}, Uses: map[*ast.Ident]types.Object{}, Selections: map[*ast.SelectorExpr]*types.Selection{}}
	if pure { // the types of expressions are costly to record, and only mapOrder needs them
		info.Types = map[ast.Expr]types.TypeAndValue{}
	}
	return &typedPackage{pure: pure, info: info}
}

func goList(dir string, args ...string) ([]listed, error) {
	cmd := exec.Command("go", append([]string{"list", "-e", "-json=ImportPath,Export,GoFiles,DepOnly,Error"}, args...)...)
	cmd.Dir = dir
	var stderr bytes.Buffer
	cmd.Stderr = &stderr
	out, err := cmd.Output()
	if err != nil {
		return nil, fmt.Errorf("go list: %w: %s", err, stderr.Bytes())
	}
	var all []listed
	for dec := json.NewDecoder(bytes.NewReader(out)); dec.More(); {
		var l listed
		if err := dec.Decode(&l); err != nil {
			return nil, fmt.Errorf("go list: %w", err)
		}
		all = append(all, l)
	}
	return all, nil
}
