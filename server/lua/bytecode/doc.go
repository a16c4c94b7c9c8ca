// Package bytecode compiles the tree of a Lua program into instructions for a register machine.
//
// Each call has a window of registers: the parameters, then the local variables in scope, then temporary values. Every value that a program
// can still use is in a register, which lets the machine count live memory exactly.
//
// A closure copies its upvalues when it is made. A variable that is both captured and assigned to lives in a cell, and the cell is copied.
// So nothing points into the stack, and leaving a block takes no instruction.
//
// Only Loop, ForNext and IterNext jump backwards. The machine meters time at these and at calls.
package bytecode
