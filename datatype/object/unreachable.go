package object

import "errors"

// ErrUnreachable reports rows that are in a storage tier which does not answer. It is temporary, and never means that a row is absent or damaged.
var ErrUnreachable = errors.New("the storage tier is unreachable")

// ErrMayBeStored marks the error of a batch during which the store has failed. After any other error, no part of a batch is stored.
var ErrMayBeStored = errors.New("the batch may be on the disk")
