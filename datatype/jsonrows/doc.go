// Package jsonrows stores a JSON document as the element rows of one key. A saved value is packed into a few rows, its base. An edit never
// changes a base: it writes a row that overrides a part of it.
//
// A member row is named by its path:
//
//	sub     = type byte | segment ...                      at most 16 segments
//	segment = length u8 (0 to 16) | name
//	        = 17 | first 16 bytes of SHA-256(name)
//	value   = added | index | written - added | [length | name] | body
//	body    = compact JSON
//	        =                                              an object with an empty base
//	        = 1                                            a marker: the member is deleted, also from the parent's base
//	        = 2 | id u64 | entries | buckets | entry ...   the head of an object; it has the entries if it has no buckets
//	        = 3 | id u64 | items of a chunk | extent       the head of an array
//	entry   = index | length | name | length | compact JSON
//	extent  = start | end | peak | bytes
//
// Numbers without a width are uvarints. A value has the name only if the last segment is a hash. An object whose path has 16 names is one
// value. A head has part rows, whose subs continue the sub of the head:
//
//	18 | 0 | number u32            id u64 | entry ...      a bucket of an object
//	18 | 0 | number u32            id u64 | JSON array     a chunk of an array, as it was saved
//	18 | 1 | id u64 | number u32   JSON array              a chunk that was edited or appended
//	18 | 2 | id u64                extent | JSON array     the extent and the tail of an edited array
//	18 | 3                         1                       a flag: the object has notes
//	18 | 3 | 0 | fingerprint u64   1                       a note: the object had this base when a marker was detached
//
// A detached marker has the value of a marker, and the sub type byte | 19 | segment ... See detached.go.
//
// Invariant: a member row is visible if its parent is a visible object, and the row was not written before the parent. Otherwise the
// parent's base decides, unless a detached marker is visible by the same rule. That depends on subs and values alone,
// so rows can be copied under new stamps.
//
// A command uses a Selection: Select, then Reads, Load and Store for each evaluation. Split and AppendText convert whole documents.
// The package is pure, and knows nothing of JSONPath or replies. docs/design/json.md has the reasons for the layout.
package jsonrows
