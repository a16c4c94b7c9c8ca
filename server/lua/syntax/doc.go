// Package syntax turns Lua 5.1 source into a tree, following sections 2 and 8 of the reference manual.
//
// The parser also resolves names: each use of a local variable points to its declaration, and the declaration tells whether a closure
// captures the variable and whether anything assigns to it. The texts of errors are those that redis-server 7.0 answers.
package syntax
