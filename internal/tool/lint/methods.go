package lint

import (
	"fmt"
	"go/ast"
	"maps"
	"slices"
)

// methodSet is the methods of one type. A method that several systems implement counts once.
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
			text := fmt.Sprintf("%s has %d methods, at most %d: give a part of its state and work to a new type", name, n, limit)
			found = append(found, Finding{File: sets[name].file, Rule: "methods", Text: text})
		}
	}
	for _, name := range slices.Sorted(maps.Keys(r.MethodCeilings)) {
		n, advice := len(sets[name].names), "lower"
		if n <= r.MaxMethods {
			advice = "remove"
		}
		if ceiling := r.MethodCeilings[name]; n < ceiling {
			text := fmt.Sprintf("%s has %d methods: %s its ceiling of %d", name, n, advice, ceiling)
			found = append(found, Finding{File: "internal/tool/lint/house.go", Rule: "methods", Text: text})
		}
	}
	return found
}

// methodSets returns the methods outside tests by "directory.Type".
func methodSets(files []source) map[string]methodSet {
	sets := map[string]methodSet{}
	for _, f := range files {
		if !f.isGo() || f.isTest() {
			continue
		}
		for _, decl := range f.ast.Decls {
			fn, ok := decl.(*ast.FuncDecl)
			if !ok || fn.Recv == nil {
				continue
			}
			name := f.dir() + "." + receiverType(fn.Recv.List[0].Type)
			if _, known := sets[name]; !known {
				sets[name] = methodSet{file: f.name, names: map[string]bool{}}
			}
			sets[name].names[fn.Name.Name] = true
		}
	}
	return sets
}

// receiverType returns T for the receivers T, *T and *T[K, V].
func receiverType(receiver ast.Expr) string {
	for n := range ast.Preorder(receiver) {
		if id, ok := n.(*ast.Ident); ok {
			return id.Name
		}
	}
	return ""
}
