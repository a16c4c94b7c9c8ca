// Package luatest runs Lua programs for the tests of package lua and of its libraries.
//
// The outcome of a program is one text. The chunk is named c.
//
//	1 nil abc table                  the results; a table, function, userdata or coroutine shows only its type
//	error: c:1: assertion failed!    an error that nothing caught
//	syntax: c:1: '=' expected ...    the program did not compile
//	stopped: steps                   the limit of Steps was reached
//	stopped: memory                  the memory limit was reached
//
// A file of cases has the lines of a program, then "-->" and the outcome, in which \xNN is a byte and \\ a backslash.
// Empty lines, and comments that begin with #, may stand between cases.
//
//	# Integer division does not exist.
//	return 7 / 2
//	--> 3.5
package luatest
