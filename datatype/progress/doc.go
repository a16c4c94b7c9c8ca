// Package progress ends an operation that keeps asking for more rows. A faulty operation would otherwise run for ever under the lock of
// its partition. Every loop that evaluates an operation again, and has no deadline, uses a Guard.
//
// It also has the error with which a load notifies an operation of a storage tier.
package progress
