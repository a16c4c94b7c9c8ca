package main

import (
	"go/types"
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// isNewVersion reports whether a change is a new value of a constant that describes each build: engine.IdentityFormat names its store
// format, and wire.OwnFeatureLevel its protocol.
func isNewVersion(change apidiff.Change) bool {
	name, _, changed := strings.Cut(change.Message, ": value changed")
	return changed && (name == "IdentityFormat" || name == "OwnFeatureLevel")
}

// followAliases finds the types that old declares and that now exports as aliases of internal types, and gives these their public names.
// No program can tell such a move, but apidiff would take it for a new type. Now it compares their fields and methods.
func followAliases(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		was, isType := old.Scope().Lookup(name).(*types.TypeName)
		alias, stillType := now.Scope().Lookup(name).(*types.TypeName)
		if !isType || !stillType || was.IsAlias() {
			continue
		}
		publish(alias)
	}
}

// publish gives an internal type the name of its alias. It leaves other types alone.
func publish(alias *types.TypeName) {
	moved, isNamed := types.Unalias(alias.Type()).(*types.Named)
	if isNamed && isInternal(moved.Obj()) {
		*moved.Obj() = *types.NewTypeName(alias.Pos(), alias.Pkg(), alias.Name(), moved)
	}
}

// followReleasedAliases is followAliases for the types that were aliases of internal types in old already. An alias of an alias gives no name.
func followReleasedAliases(old, now *types.Package) {
	for _, name := range old.Scope().Names() {
		was, isType := old.Scope().Lookup(name).(*types.TypeName)
		is, stillType := now.Scope().Lookup(name).(*types.TypeName)
		if isType && stillType && was.Exported() && namesInternal(was) {
			publish(was)
			publish(is)
		}
	}
}

// namesInternal reports whether an alias is declared with a name of an internal package.
func namesInternal(name *types.TypeName) bool {
	alias, isAlias := name.Type().(*types.Alias)
	if !isAlias {
		return false
	}
	target, named := alias.Rhs().(interface{ Obj() *types.TypeName })
	return named && isInternal(target.Obj())
}

func isInternal(name *types.TypeName) bool {
	return name.Pkg() != nil && strings.Contains(name.Pkg().Path()+"/", "/internal/")
}

// compare returns the changes that break a program written against released.
func compare(released, current publicPackages) (problems []string) {
	for path, old := range released {
		if now := current[path]; now != nil {
			followAliases(old, now)
			followReleasedAliases(old, now)
		}
	}
	for path, old := range released {
		now := current[path]
		if now == nil {
			problems = append(problems, path+": the package has moved or vanished")
			continue
		}
		for _, change := range apidiff.Changes(old, now).Changes {
			if !change.Compatible && !isNewVersion(change) {
				problems = append(problems, path+": "+change.Message)
			}
		}
	}
	return problems
}

// unintended returns a problem for each new public package whose import path is not among intended.
func unintended(released, current publicPackages, intended []string) (problems []string) {
	for path := range current {
		if released[path] == nil && !slices.Contains(intended, path) {
			problems = append(problems, path+": new public package: move it under internal/, or list it in internal/tool/api/intended.txt")
		}
	}
	return problems
}
