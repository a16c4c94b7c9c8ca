// Package jsonrows stores a JSON document as the element rows of one key: a row for each object member, named by its path.
//
//	sub     = type byte | segment ...
//	segment = length u8 (0 to 16) | name
//	        = 17 | first 16 bytes of SHA-256(name)
//	value   = added | index | written - added | [length | name] | text
//
// The numbers of a value are uvarints. It has the name only if the last segment is a hash. The text is compact JSON, and is empty for an
// object whose members have rows. An array is one value, and so is an object whose path has 16 names.
//
// Invariant: a member is visible if its parent is a visible object, and the member was not written before the parent. That depends on
// subs and values alone, so rows can be copied under new stamps.
//
// A command uses a Selection: Select, then Reads, Load and Store for each evaluation. Split and AppendText convert whole documents.
// The package is pure, and knows nothing of JSONPath or replies. docs/design/json.md has the reasons for the layout.
package jsonrows
