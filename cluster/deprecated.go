package cluster

import "github.com/rondokv/rondo/cluster/dynamo"

// Sized is an operation that knows how many bytes its client sent.
//
// Deprecated: Implement Operation, and set Needs.Bytes.
type Sized interface{ Bytes() int }

// Batch is an operation that runs the operations of several clients.
//
// Deprecated: Implement Operation, and set Outcome.Batch and Outcome.Members.
type Batch = dynamo.Batch //nolint:staticcheck // the alias is deprecated too
