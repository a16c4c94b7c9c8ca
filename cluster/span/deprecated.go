package span

import "github.com/rondokv/rondo/engine/object"

// Guesser is an operation that knows keys which it will probably touch.
//
// Deprecated: Implement dynamo.Operation, and set Needs.Guess.
type Guesser interface {
	Likely() []object.KeyRef
}
