package main

import (
	"slices"
	"strings"

	"golang.org/x/exp/apidiff"
)

// isNewFormat reports whether a change is a new value of engine.IdentityFormat, which names the store format of each build.
func isNewFormat(change apidiff.Change) bool {
	return strings.HasPrefix(change.Message, "IdentityFormat: value changed")
}

// compare returns the sorted problems of current. intended are the import paths of the public packages that may be new.
func compare(released, current publicPackages, intended []string) (problems []string) {
	for path, old := range released {
		now := current[path]
		if now == nil {
			problems = append(problems, path+": the package has moved or vanished")
			continue
		}
		for _, change := range apidiff.Changes(old, now).Changes {
			if !change.Compatible && !isNewFormat(change) {
				problems = append(problems, path+": "+change.Message)
			}
		}
	}
	for path := range current {
		if released[path] == nil && !slices.Contains(intended, path) {
			problems = append(problems, path+": new public package: move it under internal/, or list it in internal/tool/api/intended.txt")
		}
	}
	slices.Sort(problems)
	return problems
}
