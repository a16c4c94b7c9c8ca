// Package pattern matches the patterns of Lua 5.1 (reference manual, section
// 5.4.1) against byte strings, with the character classes of the C locale.
//
// A pattern is compiled to a list of instructions. Patterns have no
// alternatives and no repeated groups, so every match runs every instruction
// once, in order. The matcher relies on three consequences:
//
//   - The compiler knows which captures are open at each instruction, so it
//     finds every fault of a pattern.
//   - Backtracking does not restore captures. Running forward again overwrites
//     exactly the captures that are out of date.
//   - Each quantifier has at most one entry on the backtrack stack. The memory
//     of a match depends on the pattern alone, and nothing recurses.
//
// The time of a match is not limited: backtracking can be exponential in the
// length of the pattern. All work is reported to a [Meter], which stops it.
//
// Two rules come from redis-server and not from the manual. A zero byte ends
// the pattern. A malformed item is an error only when a match reaches it, so
// "a%" does not match "b", and fails on "a".
package pattern
