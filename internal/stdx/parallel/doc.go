// Package parallel divides work among a fixed number of goroutines.
package parallel
