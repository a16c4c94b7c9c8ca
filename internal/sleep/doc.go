// Package sleep has a time.Sleep that a context can end.
package sleep
