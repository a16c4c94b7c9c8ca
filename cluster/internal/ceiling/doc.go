// Package ceiling raises the durable ceiling of a node's clock in the background. Raising it waits for the disk, which an operation
// with a deadline must not do itself.
package ceiling
