package memstore

import (
	"context"
	"errors"

	"github.com/rondokv/rondo/datatype/object"
)

// Diskless has the methods that a node calls on a store to look after its files and caches. A store in memory has neither, so
// it never finds damage.
type Diskless struct{}

// Prefetch does nothing.
func (Diskless) Prefetch([][]byte) {}

// Background returns a function that never pauses.
func (Diskless) Background() (yield func()) { return func() {} }

// ScrubSuspects finds no damage.
func (Diskless) ScrubSuspects(context.Context, func(object.Span)) error { return nil }

// Suspect returns a channel that never receives.
func (Diskless) Suspect() <-chan struct{} { return nil }

// Quarantine is not supported.
func (Diskless) Quarantine(object.Span) error { return errors.ErrUnsupported }

// Lose is not supported.
func (Diskless) Lose(object.Span, []object.Write) error { return errors.ErrUnsupported }

// Regain is not supported.
func (Diskless) Regain(object.Span) (object.Commit, error) { return nil, errors.ErrUnsupported }

// Lost returns no spans.
func (Diskless) Lost() []object.Span { return nil }
