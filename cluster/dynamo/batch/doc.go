// Package batch selects the waiting operations that run as one transaction. A hot key then takes one commit for each batch.
//
// The oldest operation whose keys are free starts a batch. A later operation joins if it has the same Class, and shares a key with any
// member. It may overtake an operation that cannot join. That operation still waits only for the batches that older operations start, so
// it cannot starve.
//
// The package is pure. It neither locks keys nor evaluates operations. See "Batches" in docs/design/transactions.md.
package batch
