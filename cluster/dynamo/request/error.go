package request

import (
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/rows"
)

// Errors of requests. The first three say that nothing was stored.
var (
	// ErrOverloaded: the partition has too many operations under way.
	ErrOverloaded = errors.New("dynamo: too many operations under way")
	// ErrClockCeiling: the clock has no room below its durable ceiling. Raise it and begin again.
	ErrClockCeiling = errors.New("dynamo: the clock's ceiling is in the way")
	// ErrTooLarge: the rows fit into no message between nodes.
	ErrTooLarge = errors.New("dynamo: the rows are too large to be replicated")
	// ErrNotForwardable: the operation must run on another node, and cannot.
	ErrNotForwardable = errors.New("dynamo: the operation cannot be forwarded")
)

// ErrDiskFull refuses a write that adds data, because too many replicas are full. Nothing was stored.
var ErrDiskFull = errors.New("dynamo: too few replicas have disk space")

// StoreError says that this node's store does not take a request's rows, while the stores of other owners may. It never reaches a driver.
type StoreError struct{ Err error }

func (e *StoreError) Error() string { return e.Err.Error() }
func (e *StoreError) Unwrap() error { return e.Err }

// ErrMoved is what a peer is told that forwarded an operation to a node which does not coordinate: nothing was done.
var ErrMoved = errors.New("dynamo: this node does not coordinate the partition")

// ErrPastLimit says that a forwarded write would have got a stamp above its limit. Nothing was stored.
var ErrPastLimit = errors.New("dynamo: the limit of a forwarded write has passed")

var (
	// ErrOtherTry refuses a try because another try may be committed. This try has stored nothing.
	ErrOtherTry = fmt.Errorf("dynamo: another try of the transaction may be committed: %w", &TimeoutError{Progress: NotStarted})
	// ErrUnanswerable refuses a repeat for good: no receipt can show that the transaction has met its level.
	ErrUnanswerable = errors.New("dynamo: no receipt can answer the transaction")
)

// ErrReadMore says that an operation has to see more than it has read: see object.Mutation.ReadMore.
var ErrReadMore = errors.New("dynamo: the operation reads more")

// TimeoutError says that an operation did not meet its level in time. A write may still take effect, unless Progress is NotStarted.
type TimeoutError struct {
	Acks     quorum.Count
	Progress Progress
	// Attempt is set where Progress is Forwarded or Proposed.
	Attempt Attempt
}

func (e *TimeoutError) Error() string {
	return fmt.Sprintf("dynamo: unknown, acks %d of %d", e.Acks.Have, e.Acks.Need)
}

// RemoteError is an error that the node which ran the operation put into words.
type RemoteError struct {
	Text string
}

func (e *RemoteError) Error() string { return e.Text }

// KeyLevelError reports a key that does not allow the level of an operation. Nothing was stored.
type KeyLevelError struct {
	Key string
	// Cache says that the operation is at LINEAR and the key is a cache's. Otherwise the operation has changed a key of KeyRules.LinearOnly.
	Cache bool
}

func (e *KeyLevelError) Error() string {
	if e.Cache {
		return fmt.Sprintf("the key %.64q has a prefix rule with cache, so it cannot be used at LINEAR; nothing was stored", e.Key)
	}
	return fmt.Sprintf("the key %.64q has a prefix rule that allows writes only at LINEAR; nothing was stored", e.Key)
}

// Unwalked returns the walk that an error of a request asks for, or nil.
func Unwalked(err error) *rows.Unwalked {
	u, _ := errors.AsType[*rows.Unwalked](err)
	return u
}
