// Package stdx has small additions to the standard library, all about waiting: a sleep that a context ends, retries, calls that cannot be
// cancelled, and dialing beside a slow name server. It knows nothing of Rondo.
package stdx
