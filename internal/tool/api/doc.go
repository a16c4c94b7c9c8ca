// Command api checks that programs written against the public packages of the releases still compile. make api runs it.
//
// It compares the working tree with the commit of each release, and prints one line for each of these problems:
//
//   - A public package of a release has moved or vanished.
//   - An exported name has vanished or changed, by the rules of golang.org/x/exp/apidiff.
//   - A public package is new since the last release, and intended.txt does not list it.
//
// Both trees are type-checked without the bodies of their functions, so nothing is compiled.
// The command is a module of its own, so that apidiff does not raise the versions of the product's dependencies.
package main
