package lint

import (
	"go/ast"
	"go/token"
	"go/types"
	"path"
	"slices"
	"strings"
)

// OwnedField is a field of a struct that only some functions may change. Any function may set it in a composite literal.
type OwnedField struct {
	Dir, Type, Name string
	Value           string   // if set, the rule covers only assignments of this identifier, such as nil
	Owners          []string // as "package.Function" or "package.Type.Method"
	Why             string
}

// owners finds the other functions that change a field. It also finds owners that never do, since a misspelled rule would check nothing.
func (w *world) owners(loaded []*typedPackage, module string, field OwnedField) {
	seen := map[string]bool{}
	for _, p := range loaded {
		for _, a := range p.assignments {
			if !field.covers(p, module, a) {
				continue
			}
			seen[a.function] = true
			if !slices.Contains(field.Owners, a.function) {
				w.add(a.target.Pos(), "owner", "%s changes %s.%s: %s", a.function, field.Type, field.Name, field.Why)
			}
		}
	}
	for _, owner := range field.Owners {
		if !seen[owner] {
			w.found = append(w.found, Finding{File: field.Dir, Rule: "owner", Text: owner + " does not change " + field.Type + "." + field.Name})
		}
	}
}

func (f OwnedField) covers(p *typedPackage, module string, a assignment) bool {
	if a.target.Sel.Name != f.Name || f.Value != "" && (a.value == nil || types.ExprString(a.value) != f.Value) {
		return false
	}
	used := p.info.Uses[a.target.Sel]
	if used.Pkg().Path() != path.Join(module, f.Dir) {
		return false
	}
	named := used.Pkg().Scope().Lookup(f.Type)
	if named == nil {
		return false
	}
	field, _, _ := types.LookupFieldOrMethod(named.Type(), true, used.Pkg(), f.Name)
	return field == used
}

// assignment is a place where a function may change a field. Taking the field's address counts.
type assignment struct {
	function string
	target   *ast.SelectorExpr
	value    ast.Expr // nil: unknown
}

func assignmentsIn(f *ast.File) (all []assignment) {
	var function string
	note := func(target, value ast.Expr) {
		if field, ok := ast.Unparen(target).(*ast.SelectorExpr); ok {
			all = append(all, assignment{function, field, value})
		}
	}
	for n := range ast.Preorder(f) {
		switch n := n.(type) {
		case *ast.FuncDecl:
			function = f.Name.Name + "." + functionName(n)
		case *ast.AssignStmt:
			for i, target := range n.Lhs {
				note(target, n.Rhs[min(i, len(n.Rhs)-1)])
			}
		case *ast.IncDecStmt:
			note(n.X, nil)
		case *ast.UnaryExpr:
			if n.Op == token.AND {
				note(n.X, nil)
			}
		}
	}
	return all
}

func functionName(f *ast.FuncDecl) string {
	if f.Recv == nil {
		return f.Name.Name
	}
	return strings.TrimPrefix(types.ExprString(f.Recv.List[0].Type), "*") + "." + f.Name.Name
}
