// Package script runs the scripts and functions of clients: Lua 5.1 with the libraries of Redis 7.4. The interpreter is package lua.
//
// A script is one operation (command.Program). Its commands are evaluated in order on the rows that the operation sees, and their changes
// are applied when the script has ended. So a script can be stopped at any time, and then it has written nothing.
//
// A script may be evaluated several times, until its view has every row that it touches, and it must do the same each time. Its time and
// its random numbers come with the operation, os.clock repeats its readings, pairs has a fixed order, and the interpreter keeps nothing
// from one run to the next.
//
//	EVAL, FCALL --parse--> command.Program --> machine --bridge--> command.Caller --> operations of the commands
//
//	Engine     the limits, the cache of compiled scripts, the Libraries of FUNCTION, and a pool of machines
//	machine    one interpreter with read-only libraries
//	budget     the limits of one run
//	bridge     redis.call, and the conversion of arguments and replies
//	loader     runs the code of a library, and implements redis.register_function
//	confined   finds out from its source that a script touches declared keys only
//	Habits     remembers which scripts have left the slot of their declared keys
//
// A forwarded operation carries its source. docs/scripts.md lists the limits and the differences from Redis.
package script
