package progress

import "errors"

// SlowLoad is returned by an object.Input.Load that may wait for a storage tier. Nothing is loaded until the operation calls it, so the
// operation can stop its clock first.
type SlowLoad func() error

func (SlowLoad) Error() string { return "the load has not run yet" }

// ErrColdKey is returned by an object.Input.Load that has waited for a storage tier with a partition locked. A script should start again
// with two-phase commit, which fetches keys with no partition locked.
var ErrColdKey = errors.New("a key was in the storage tier")
