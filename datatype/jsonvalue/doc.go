// Package jsonvalue parses, holds and formats JSON values as the JSON commands of Redis treat them.
//
// It differs from encoding/json in two ways. The members of an object keep their order. A number keeps its kind: 1 is an
// integer, and 1.0 is a float.
//
// The package is pure. Tokens come from package jsontext, which accepts the grammar of RFC 8259 in UTF-8.
// cbor.go reads the binary form in which Redis saves a document.
package jsonvalue
