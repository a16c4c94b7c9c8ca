// Package lua runs Lua 5.1 programs under limits of time and memory. It is written from the Lua 5.1 Reference Manual. Where the manual is
// silent, as on the text of errors, it follows what redis-server 7.0 answers.
//
//	source --package syntax--> tree --package bytecode--> Chunk --State--> results
//
// A Chunk is immutable, and any number of States may run it at once. A State belongs to one goroutine. It has no libraries: the
// sub-packages add them.
//
// # The same result everywhere
//
// A program gives the same result in every run and on every node. next visits the sequence 1..n first, and then the other keys in the order
// of their insertion. Tables and functions have serial numbers in place of addresses. There are no weak tables and no finalizers.
// The exceptions are the last bit of a trigonometric function or of a fractional power, and the sign of NaN, which may depend on the CPU.
//
// # Limits
//
// All work and all memory are reported to the Meter of the State, by the virtual machine and by every library function. A program that
// passes a limit is stopped by a panic that pcall cannot catch; Guard turns that panic into an error.
//
// Calls between Lua functions use no Go stack. Calls through Go (pcall, metamethods, coroutines) nest at most 200 deep.
//
// # Writing a library function
//
// A GoFunc reads its arguments with Arg and the Check methods, pushes its results, and returns their number:
//
//	func upper(s *lua.State) int {
//		text := s.CheckString(1)
//		s.Meter.Charge(len(text)) // before the allocation
//		return s.Return(lua.Literal(toUpper(text)))
//	}
//
// It must call Meter.Step in each loop whose length the program controls, and Meter.Charge before it allocates. NewString, NewTable, RawSet
// and Buffer do so themselves. Memory that a GoFunc has charged counts as live until the GoFunc returns or releases it. A value that
// the GoFunc got from elsewhere, and still needs after it has called Lua code, must stay on the stack.
package lua
