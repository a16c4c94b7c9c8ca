// Package fetch reads the keys of a server with ordinary commands: their names, sizes, DUMP payloads and expiry times, and the function
// libraries. Packages compare and scancopy use it. It writes nothing.
//
// Every read is repeated while it fails for a passing reason, such as the death of a Rondo node.
//
// Old servers lack some commands, and hosted services forbid some. Open finds out which, and the package then uses others:
//
//	MEMORY USAGE    TYPE and the type's length command; an element is taken for 100 bytes
//	PEXPIRETIME     PTTL, which is less exact: see Moment
//	TIME            this machine's clock
package fetch
