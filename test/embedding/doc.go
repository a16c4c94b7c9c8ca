// Package embedding checks that a Go module outside the checkout can fetch the last commit from a git URL, and test with package
// rondotest. It compiles Rondo anew, so it has no short form.
package embedding
