// Package script runs the scripts and functions of clients: Lua 5.1 with the libraries of Redis 7.0.
//
// A script is one operation (command.Program): its commands are evaluated one after the other on rows that the operation sees, and what
// they change is applied once it has ended. So a script can be ended at any time, and then nothing was done. It may be evaluated several
// times, until its view has all that it touches. For that it must do the same each time: its time and its random numbers come with the
// operation, pairs come in a fixed order, and nothing that it leaves in the interpreter is there the next time.
//
//	EVAL --parse--> Program --Steps.Call--> operations of the commands that it calls
//	                   |
//	                machine: one interpreter of package lua, with its libraries read-only; an Engine keeps some
//
// An Engine has the limits, the sources that EVALSHA finds by their SHA-1, and the Libraries of FUNCTION, which live in the catalog.
// The operation that another node runs brings the source with it.
//
// Where it differs from Redis is told in docs/scripts.md.
package script
