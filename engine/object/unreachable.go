package object

import "errors"

// ErrUnreachable reports rows that are in a storage tier which does not answer. It is temporary, and never means that a row is absent or damaged.
var ErrUnreachable = errors.New("the storage tier is unreachable")
