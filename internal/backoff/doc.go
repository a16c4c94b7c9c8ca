// Package backoff computes pauses that double. It is pure: the caller keeps the state, adds jitter and waits.
// A loop that only repeats a failed call uses stdx.Retry.
package backoff
