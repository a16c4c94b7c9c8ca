// Package testseed gives random tests their seeds. They are the same in every run, unless the environment variable SEED moves them, as
// make search does. It also makes tests smaller with -short. Only tests and test suites import it.
package testseed
