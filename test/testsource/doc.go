// Package testsource stands in for sources of an import that a test cannot start, such as servers that misbehave or are too new.
package testsource
