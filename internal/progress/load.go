package progress

import "errors"

// ErrColdKey is returned by an object.Input.Load that has waited for a storage tier with a partition locked. A script should start again
// with two-phase commit, which fetches keys with no partition locked.
var ErrColdKey = errors.New("a key was in the storage tier")
