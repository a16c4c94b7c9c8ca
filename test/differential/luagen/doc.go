// Package luagen generates random Lua 5.1 programs, to compare two implementations of the language.
//
// A program is a fixed prelude (prelude.lua) and statements drawn from a grammar (grammar.txt). It records the values that it computes, and
// the errors that it catches, in a trace, and returns the trace as one string. The same seed gives the same program.
//
// Invariant: every program ends. Loops have small fixed limits, and function calls use up fuel.
//
// Invariant: the trace does not depend on addresses, on the order of pairs, or on which border # finds in a table with holes.
//
// The grammar tracks the type of every variable, so that a program fails only where a rule asks for an error.
package luagen
