package main

import (
	"bytes"
	"cmp"
	"encoding/json"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"go/types"
	"path/filepath"
	"slices"
	"strings"
)

// publicPackages are the packages that other modules can import, by import path.
type publicPackages map[string]*types.Package

// listed is a package in the output of go list.
type listed struct {
	ImportPath, Name, Dir string
	GoFiles               []string
	ImportMap             map[string]string
	DepOnly               bool
}

func (l *listed) public() bool {
	return !l.DepOnly && l.Name != "main" && len(l.GoFiles) > 0 && !slices.Contains(strings.Split(l.ImportPath, "/"), "internal")
}

// loader reads several versions of a module. It checks the dependencies that they share only once.
type loader struct {
	positions *token.FileSet
	known     map[string]*types.Package // dependencies, by directory
}

func newLoader() *loader {
	return &loader{positions: token.NewFileSet(), known: map[string]*types.Package{}}
}

// load type-checks the declarations of the module in dir. go/packages would compile the module, or check all function bodies.
func (ld *loader) load(dir string) (publicPackages, error) {
	out, err := run(dir, "go", "list", "-deps", "-json=ImportPath,Name,Dir,GoFiles,ImportMap,DepOnly", "./...")
	if err != nil {
		return nil, err
	}
	public, checked := publicPackages{}, map[string]*types.Package{"unsafe": types.Unsafe}
	for list := json.NewDecoder(bytes.NewReader(out)); list.More(); { // a package comes after its dependencies
		var l listed
		err = list.Decode(&l)
		if err != nil {
			return nil, fmt.Errorf("read the output of go list: %w", err)
		}
		if checked[l.ImportPath] != nil {
			continue
		}
		known := ld.known[l.Dir]
		if known != nil && !slices.ContainsFunc(known.Imports(), func(p *types.Package) bool { return checked[p.Path()] != p }) {
			checked[l.ImportPath] = known
			continue
		}
		checked[l.ImportPath], err = l.typeCheck(ld.positions, checked)
		if err != nil {
			return nil, err
		}
		if l.DepOnly {
			ld.known[l.Dir] = checked[l.ImportPath]
		}
		if l.public() {
			public[l.ImportPath] = checked[l.ImportPath]
		}
	}
	return public, nil
}

func (l *listed) typeCheck(positions *token.FileSet, checked map[string]*types.Package) (*types.Package, error) {
	var files []*ast.File
	for _, name := range l.GoFiles {
		file, err := parser.ParseFile(positions, filepath.Join(l.Dir, name), nil, parser.SkipObjectResolution)
		if err != nil {
			return nil, err
		}
		files = append(files, file)
	}
	config := types.Config{IgnoreFuncBodies: true, Importer: importer{checked: checked, vendored: l.ImportMap}}
	return config.Check(l.ImportPath, positions, files, nil)
}

// importer implements types.Importer with packages that are checked already.
type importer struct {
	checked  map[string]*types.Package
	vendored map[string]string
}

func (i importer) Import(path string) (*types.Package, error) {
	p := i.checked[cmp.Or(i.vendored[path], path)]
	if p == nil {
		return nil, fmt.Errorf("go list did not name package %s", path)
	}
	return p, nil
}
