// Package cjson is the Lua library cjson, which converts between Lua values and JSON (RFC 8259).
//
// Results and error texts are those of redis-server 7.0. So the decoder accepts more than the RFC does: control characters and invalid
// UTF-8 in strings, and by default every number that C's strtod reads, unless it begins with a point. A zero byte ends the text.
//
// The fields of an object are encoded in the order of next. Metatables are ignored. Whatever the settings say, values nest at most
// 8,000 levels deep.
package cjson
