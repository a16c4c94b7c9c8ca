// Package corelib is the base, table, math and coroutine libraries of Lua 5.1 (Reference Manual, 5.1, 5.2, 5.5 and 5.6), as far as
// redis-server offers them. The host adds math.random and math.randomseed, which have state; nothing here has any.
//
// Results and error texts are those of redis-server 7.0, except:
//
//   - table.sort is stable. It accepts an inconsistent order function, and leaves the table unchanged if a comparison fails.
//   - xpcall calls the handler after the stack is unwound, so the levels of an error in the handler do not reach the failed function.
//   - load reads all pieces before it compiles them.
//   - collectgarbage reports the figures of the Meter, and ignores the options that tune a collector.
//   - The last bits of exponentials, logarithms and trigonometric functions may differ.
package corelib
