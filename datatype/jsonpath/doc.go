// Package jsonpath parses and evaluates the paths of the JSON commands: https://redis.io/docs/latest/develop/data-types/json/path/.
//
//	path      = "$" step* | "." | [name] step*            the last two are legacy paths
//	step      = ("." | "..") (name | "*") | ["." | ".."] "[" selector ("," selector)* "]"
//	selector  = "*" | quoted | int | [int] ":" [int] [":" [int]] | "?" or
//	or        = and ("||" and)*
//	and       = condition ("&&" condition)*
//	condition = "!" condition | "(" or ")" | operand [("==" | "!=" | "<" | "<=" | ">" | ">=" | "=~") operand]
//	operand   = ("@" | "$") step* | quoted | number | "true" | "false" | "null"
//
// Redis's dialect is older than RFC 9535, and parsers of that standard cannot be used for it. The standard has no legacy paths
// and no =~, and it rejects $.[0], $.first-name and $.2024.
//
// The package is pure.
package jsonpath
