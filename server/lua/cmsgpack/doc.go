// Package cmsgpack is the Lua library cmsgpack, which converts between Lua values and MessagePack (https://msgpack.org).
//
// Results and error texts are those of redis-server 7.0:
//
//   - The families bin and ext are neither written nor read.
//   - A table is an array if its keys are 1 to n, and otherwise a map. Metatables are ignored.
//   - A table inside 16 others is packed as nil, which also ends cycles. So is a function, a coroutine or a userdata.
//   - A uint 64 is read as an int 64.
//
// The pairs of a map are packed in the order of next.
package cmsgpack
