package lint

import (
	"fmt"
	"go/ast"
	"go/types"
	"maps"
	"slices"
	"strings"
)

// methodSet is the methods of one type, and the functions of its package that take it first. A name that
// several systems implement counts once.
type methodSet struct {
	file  string // the first that has a method
	names map[string]bool
}

// methods limits the methods of each type. A ceiling must equal its type's count, so whoever removes a method also lowers the ceiling.
func (r Rules) methods(files []source) (found []Finding) {
	sets := methodSets(files)
	for _, name := range slices.Sorted(maps.Keys(sets)) {
		n, limit := len(sets[name].names), max(r.MaxMethods, r.MethodCeilings[name])
		if n > limit {
			text := fmt.Sprintf("%s has %d methods and functions, at most %d: give a part of its state and work to a new type", name, n, limit)
			found = append(found, Finding{File: sets[name].file, Rule: "methods", Text: text})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.MethodCeilings)) {
		n, advice := len(sets[name].names), "lower"
		if n <= r.MaxMethods {
			advice = "remove"
		}
		if ceiling := r.MethodCeilings[name]; n < ceiling {
			text := fmt.Sprintf("%s has %d methods and functions: %s its ceiling of %d", name, n, advice, ceiling)
			found = append(found, Finding{File: houseFile, Rule: "methods", Text: text})
		}
	}
	return found
}

// methodSets returns the method sets outside tests by "directory.Type".
func methodSets(files []source) map[string]methodSet {
	files = slices.DeleteFunc(slices.Clone(files), func(f source) bool { return !f.isGo() || f.isTest() })
	scopes := map[string]*scope{}
	for _, f := range files {
		if scopes[f.dir()] == nil {
			scopes[f.dir()] = &scope{types: map[string]bool{}, signatures: map[string]bool{}, valueUses: map[string]int{}}
		}
		scopes[f.dir()].read(f.ast)
	}
	sets := map[string]methodSet{}
	for _, f := range files {
		for _, decl := range f.ast.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok {
				continue
			}
			owner, member := scopes[f.dir()].owner(fn)
			if owner == "" {
				continue
			}
			name := f.dir() + "." + owner
			if _, known := sets[name]; !known {
				sets[name] = methodSet{file: f.name, names: map[string]bool{}}
			}
			sets[name].names[member] = true
		}
	}
	return sets
}

// scope holds the names of one package. It is read from the syntax alone, so it covers the files of all build tags.
type scope struct {
	types      map[string]bool // the types that can have methods
	signatures map[string]bool // of the named function types
	valueUses  map[string]int  // how often a name appears, other than in a call, a selector or a function's declaration
}

func (s *scope) read(f *ast.File) {
	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.TypeSpec:
			if _, abstract := n.Type.(*ast.InterfaceType); !abstract && !n.Assign.IsValid() {
				s.types[n.Name.Name] = true
			}
			if fn, ok := n.Type.(*ast.FuncType); ok {
				s.signatures[signature(fn)] = true
			}
		case *ast.Ident:
			s.valueUses[n.Name]++
		case *ast.CallExpr:
			s.valueUses[baseName(n.Fun)]--
		case *ast.SelectorExpr:
			s.valueUses[n.Sel.Name]--
		case *ast.FuncDecl:
			s.valueUses[n.Name.Name]--
		}
	}
}

// owner returns the type that a function or method counts for, or "", and its name in that type's set.
func (s *scope) owner(fn *ast.FuncDecl) (typeName, member string) {
	if fn.Recv != nil {
		return baseName(fn.Recv.List[0].Type), fn.Name.Name
	}
	params := fn.Type.Params.List
	if len(params) > 0 && types.ExprString(params[0].Type) == "context.Context" {
		params = params[1:]
	}
	if len(params) == 0 || !s.types[baseName(params[0].Type)] || s.isHandler(fn) {
		return "", ""
	}
	return baseName(params[0].Type), "func " + fn.Name.Name
}

// isHandler reports whether a function is used as a value, and has the signature of a named function type. Its table
// dictates its first parameter, and the number of handlers grows with the table and not with the duties of the type.
func (s *scope) isHandler(fn *ast.FuncDecl) bool {
	return s.valueUses[fn.Name.Name] > 0 && s.signatures[signature(fn.Type)]
}

// signature returns the types of a function's parameters and results, without their names.
func signature(fn *ast.FuncType) string {
	return fieldTypes(fn.Params) + "->" + fieldTypes(fn.Results)
}

func fieldTypes(fields *ast.FieldList) (text string) {
	if fields == nil {
		return ""
	}
	for _, f := range fields.List {
		text += strings.Repeat(types.ExprString(f.Type)+";", max(len(f.Names), 1))
	}
	return text
}

// baseName returns T for T, *T and *T[K, V], and "" for other expressions.
func baseName(e ast.Expr) string {
	switch e := ast.Unparen(e).(type) {
	case *ast.Ident:
		return e.Name
	case *ast.StarExpr:
		return baseName(e.X)
	case *ast.IndexExpr:
		return baseName(e.X)
	case *ast.IndexListExpr:
		return baseName(e.X)
	}
	return ""
}
