// Package structlib is the Lua library struct, which converts between Lua values and binary records.
//
// A format is a sequence of these options. n is a decimal number.
//
//	option   meaning
//	> <      big endian, little endian (the default)
//	!n       align numbers to their size, but at most to n bytes; n is 8 if omitted
//	x        a zero byte
//	b B      a signed, an unsigned integer of 1 byte
//	h H      the same of 2 bytes
//	l L T    the same of 8 bytes; T is unsigned
//	in In    the same of n bytes, at most 32; n is 4 if omitted
//	f d      a float of 4, of 8 bytes
//	s        a string that ends with a zero byte
//	cn       a string of n bytes; n is 1 if omitted
//	c0       pack: the whole string; unpack: a string whose length is the value before it
//	space    nothing
//
// Sizes, results and error texts are those of redis-server 7.0 on amd64, on every platform. Only the lowest 8 bytes of a longer integer
// are used: pack fills the rest with zeros, and unpack ignores the rest.
package structlib
