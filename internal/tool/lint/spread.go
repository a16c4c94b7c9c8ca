package lint

import (
	"fmt"
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Feature is a part of the product that few files outside its own may know of. Files are named by patterns: those of path.Match, or "x/..." for all
// below x.
//
// A file knows of the feature if it uses anything that the feature's files declare, or has a name or a string that matches. Comments do not
// count. Neither do tests, generated files, and files that this system does not build.
type Feature struct {
	Name     string
	Own      []string // the feature's files
	Names    string   // a regular expression for the identifiers that name it
	Texts    string   // the same for string literals
	Homonyms []string // files in whose own identifiers Names means something else
	Tools    []string // files that are not part of the product
	MaxFiles int
}

// spread returns one finding for each file outside a feature's own that knows of it. They are notes while there are no more than MaxFiles.
func (w *world) spread(module string, of Feature, loaded []*typedPackage) (found []Finding) {
	s := spreadSearch{Feature: of, module: module, fset: w.fset, names: regexp.MustCompile(of.Names), texts: regexp.MustCompile(of.Texts)}
	for _, p := range loaded {
		for _, f := range p.files {
			name := w.rel(w.fset.Position(f.Pos()).Filename)
			if ast.IsGenerated(f) || matchFile(of.Own, name) || matchFile(of.Tools, name) {
				continue
			}
			if at, what := s.first(p, f); at.IsValid() {
				found = append(found, Finding{File: name, Line: w.fset.Position(at).Line, Rule: "spread", Text: what})
			}
		}
	}
	for i := range found {
		f := &found[i]
		f.Note = len(found) <= of.MaxFiles
		f.Text = fmt.Sprintf("has %s: %d files outside those of %s know of them, at most %d", f.Text, len(found), of.Name, of.MaxFiles)
	}
	return found
}

type spreadSearch struct {
	Feature
	module       string
	fset         *token.FileSet
	names, texts *regexp.Regexp
}

// first returns the first place at which a file knows of the feature, and what stands there.
func (s *spreadSearch) first(p *typedPackage, f *ast.File) (token.Pos, string) {
	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.Ident:
			if s.belongs(p.info.ObjectOf(n)) {
				return n.Pos(), n.Name
			}
		case *ast.BasicLit:
			if text, err := strconv.Unquote(n.Value); err == nil && s.texts.MatchString(text) {
				return n.Pos(), n.Value
			}
		}
	}
	return token.NoPos, ""
}

// belongs reports whether an object is the feature's, by its file or by its name.
func (s *spreadSearch) belongs(obj types.Object) bool {
	if obj == nil || obj.Pkg() == nil {
		return false
	}
	dir, ours := strings.CutPrefix(obj.Pkg().Path(), s.module+"/")
	if !ours {
		return false
	}
	// The directory in the position of an imported object depends on -trimpath.
	file := path.Join(dir, filepath.Base(s.fset.Position(obj.Pos()).Filename))
	return matchFile(s.Own, file) || s.names.MatchString(obj.Name()) && !matchFile(s.Homonyms, file)
}

func matchFile(patterns []string, file string) bool {
	return matchAny(patterns, file) || slices.ContainsFunc(patterns, func(p string) bool {
		ok, _ := path.Match(p, file) // a malformed pattern matches nothing, so its files count
		return ok
	})
}
