// Package lint checks the house rules that no common linter knows: imports run
// downwards, pure packages stay pure, there is no hidden global state, some
// fields have owners, each package has a comment, and links lead somewhere.
// New lines, also of tests and of other modules, must not be dense statements.
// The rules on imports of libraries are in .golangci.yml.
//
// Rules says what holds for a tree, and Rondo returns ours. The package's test
// runs the checks twice: on this repository, which must have no finding, and on
// testdata/broken, where every rule is broken and must be found.
//
// A finding that is right as it is can be excused in the code, with a reason:
//
//	//lint:sorted <why the order of this map cannot be seen>
//	//lint:global <why this variable is not hidden state>
package lint
