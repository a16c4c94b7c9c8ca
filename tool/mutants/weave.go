package main

import (
	"bytes"
	"errors"
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"path"
	"slices"
	"strings"
)

// activeVariable is the environment variable that names the active mutant of a woven program.
const activeVariable = "RONDO_MUTANT"

// errNotWeavable means that a mutant needs a build of its own.
var errNotWeavable = errors.New("the patch changes more than function bodies")

// weaver merges mutants into one version of the sources. It appends a renamed copy of each mutated function to its file, and
// begins the original with a switch:
//
//	func Add(a, b int) int { if activeMutant == "minus" { return mutant1Add(a, b) }; return a + b }
//	func mutant1Add(a, b int) int { return a - b }
type weaver struct {
	originals map[string]*source   // by file name
	variants  map[string][]variant // by file name
	mutants   int
}

// variant is one mutant's version of one function.
type variant struct {
	offset   int    // of the original's body, after the brace
	dispatch string // the switch to insert there
	function string // the renamed copy
}

func newWeaver() *weaver {
	return &weaver{originals: map[string]*source{}, variants: map[string][]variant{}}
}

// add weaves in all changes of a mutant, or none of them if it returns an error.
func (w *weaver) add(mutant string, changes []change) error {
	w.mutants++
	found := make([][]variant, len(changes))
	for i, c := range changes {
		var err error
		found[i], err = w.variantsOf(mutant, c)
		if err != nil {
			return err
		}
	}
	for i, c := range changes {
		w.variants[c.file] = append(w.variants[c.file], found[i]...)
	}
	return nil
}

func (w *weaver) variantsOf(mutant string, c change) ([]variant, error) {
	before, err := parseSource(c.file, c.before)
	if err != nil {
		return nil, err
	}
	after, err := parseSource(c.file, c.after)
	if err != nil {
		return nil, err
	}
	addsImport := slices.ContainsFunc(after.imports, func(spec string) bool { return !slices.Contains(before.imports, spec) })
	if addsImport || !slices.Equal(before.outline, after.outline) {
		return nil, errNotWeavable
	}
	w.originals[c.file] = before
	var variants []variant
	for i, mutated := range after.functions {
		original := before.functions[i]
		if before.textOf(original.Body) == after.textOf(mutated.Body) {
			continue
		}
		if strings.Contains(after.textOf(mutated.Body), "recover()") {
			return nil, errNotWeavable // recover has no effect one call below the deferred function
		}
		name := fmt.Sprintf("mutant%d%s", w.mutants, mutated.Name.Name)
		variants = append(variants, variant{
			offset:   before.offset(original.Body.Lbrace) + 1,
			dispatch: fmt.Sprintf(" if activeMutant == %q { %s };", mutant, before.forward(original, name)),
			// The line directive makes the compiler name the patch in its errors.
			function: fmt.Sprintf("\n//line %s%s:1\n%s%s%s\n", mutant, patchSuffix,
				after.between(mutated.Pos(), mutated.Name.Pos()), name, after.between(mutated.Name.End(), mutated.End())),
		})
	}
	return variants, nil
}

// overlay returns the woven files, and for each of their packages a file that declares activeMutant.
func (w *weaver) overlay() overlay {
	files := overlay{}
	for name, variants := range w.variants {
		original := w.originals[name]
		slices.SortStableFunc(variants, func(a, b variant) int { return b.offset - a.offset })
		text := bytes.Clone(original.text)
		for _, v := range variants { // from the end, so that the other offsets stay valid
			text = append(slices.Insert(text, v.offset, []byte(v.dispatch)...), v.function...)
		}
		files[name] = text
		files[path.Join(path.Dir(name), "activemutant.go")] = fmt.Appendf(nil,
			"package %s\n\nimport \"os\"\n\nvar activeMutant = os.Getenv(%q)\n", original.file.Name.Name, activeVariable)
	}
	return files
}

// source is a parsed Go file.
type source struct {
	text      []byte
	file      *ast.File
	imports   []string
	outline   []string        // all other declarations, without the bodies of functions
	functions []*ast.FuncDecl // that have a body
}

func parseSource(name string, text []byte) (*source, error) {
	file, err := parser.ParseFile(token.NewFileSet(), name, text, parser.SkipObjectResolution)
	if err != nil {
		return nil, err
	}
	s := &source{text: text, file: file}
	for _, spec := range file.Imports {
		s.imports = append(s.imports, s.textOf(spec))
	}
	for _, decl := range file.Decls {
		if f, ok := decl.(*ast.FuncDecl); ok && f.Body != nil {
			s.functions = append(s.functions, f)
			s.outline = append(s.outline, s.between(f.Pos(), f.Body.Lbrace+1))
		} else if g, ok := decl.(*ast.GenDecl); !ok || g.Tok != token.IMPORT {
			s.outline = append(s.outline, s.textOf(decl))
		}
	}
	return s, nil
}

func (s *source) offset(p token.Pos) int { return int(p - s.file.FileStart) }

func (s *source) between(from, to token.Pos) string {
	return string(s.text[s.offset(from):s.offset(to)])
}

func (s *source) textOf(n ast.Node) string { return s.between(n.Pos(), n.End()) }

// forward returns statements that pass the arguments of f to callee, which has the same signature, and return its results.
func (s *source) forward(f *ast.FuncDecl, callee string) string {
	if f.Recv != nil {
		callee = s.arguments(f.Recv) + "." + callee
	}
	if f.Type.TypeParams != nil {
		callee += "[" + s.arguments(f.Type.TypeParams) + "]"
	}
	call := callee + "(" + s.arguments(f.Type.Params) + ")"
	if f.Type.Results.NumFields() == 0 {
		return call + "; return"
	}
	return "return " + call
}

// arguments returns the argument list that passes parameters on. A parameter without a name is unused, and gets its zero value.
func (s *source) arguments(parameters *ast.FieldList) string {
	var all []string
	for _, field := range parameters.List {
		_, variadic := field.Type.(*ast.Ellipsis)
		for i := range max(1, len(field.Names)) {
			named := i < len(field.Names) && field.Names[i].Name != "_"
			switch {
			case named && variadic:
				all = append(all, field.Names[i].Name+"...")
			case named:
				all = append(all, field.Names[i].Name)
			case !variadic:
				all = append(all, "(*new("+s.textOf(field.Type)+"))")
			}
		}
	}
	return strings.Join(all, ", ")
}
