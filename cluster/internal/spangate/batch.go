package spangate

import (
	"errors"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/span"
	"github.com/rondokv/rondo/engine/object"
)

// Options are the parameters of a Gate whose driver has transactions of type T.
type Options[T any] struct {
	// Core are the options of the node's partitions. The gate uses Secret, Batch and Lifetime.
	Core *dynamo.Options
	// Describe returns the operation and the settings of a transaction.
	Describe func(T) (dynamo.Op, Settings)
}

// Settings are what all members of a batch must have in common.
type Settings struct {
	Write                 bool
	ReadLevel, WriteLevel quorum.Choice
	Limits                span.Limits
}

const (
	// maxBatch limits the members of a batch. Each may need round trips of its own, during which the keys of all members are locked.
	maxBatch = 32
	// maxMemberKeys and maxMemberBytes limit one member.
	maxMemberKeys, maxMemberBytes = 64, 32 << 10
)

// requestOf returns the request of one transaction.
func (o *Options[T]) requestOf(tx T) request {
	op, settings := o.Describe(tx)
	needs, keys := dynamo.NeedsOf(op), op.Reads().Keys
	if needs.Guess != nil {
		keys = slices.Concat(keys, needs.Guess.Likely())
	}
	r := request{op: op, size: 1, settings: settings, keys: make([]keyID, len(keys))}
	for i, k := range keys {
		r.keys[i] = keyID(o.Core.Secret.KeyHash(k.Name)<<8 | uint64(k.DB))
	}
	small := len(keys) <= maxMemberKeys && needs.Bytes <= maxMemberBytes
	r.batchable = o.Core.Batch != nil && settings.Write && small && !slices.ContainsFunc(keys, o.cached)
	return r
}

// cached reports whether a key belongs to a cache. Such a key gets its expiry after the evaluation, too late for the next member.
func (o *Options[T]) cached(k object.KeyRef) bool {
	return o.Core.Lifetime != nil && o.Core.Lifetime(k.Name) != 0
}

// batchOf returns the operation that runs the first n of ops. n is at least 1.
func (o *Options[T]) batchOf(ops []dynamo.Op) (op dynamo.Op, n int) {
	if len(ops) > 1 {
		op, n = o.Core.Batch(ops)
	}
	if n < 2 {
		return ops[0], 1
	}
	return op, n
}

// Answered returns for how many of the first members of Ticket.Work the result of span.Transaction.Run is final.
func Answered(op dynamo.Op, members int, err error) int {
	if members == 1 {
		return 1
	}
	timeout, late := errors.AsType[*dynamo.TimeoutError](err)
	if err == nil || late && timeout.Progress == dynamo.Unknown {
		return dynamo.OutcomeOf(op).Members
	}
	return 0 // nothing was stored, and a single member may be the cause
}
