// Package stringlib is the string library of Lua 5.1 (reference manual, section
// 5.4), with the results and error texts of redis-server 7.0. The exception is
// string.dump, which always fails: there is no binary form of a function.
//
// Strings are bytes, and the locale is C. Every function reports its work and
// memory to the Meter. A substring is a copy, so that it does not keep a larger
// string alive where the Meter cannot see it.
package stringlib
