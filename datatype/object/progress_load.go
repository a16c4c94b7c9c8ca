package object

import "errors"

// ErrColdKey is returned by an object.Input.Load that would have to wait for a storage tier. A script should start again
// with two-phase commit, which fetches keys with no partition locked.
var ErrColdKey = errors.New("a key is in the storage tier")
