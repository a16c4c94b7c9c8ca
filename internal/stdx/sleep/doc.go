// Package sleep has a time.Sleep that a context can end, and common ticks for periodic polls.
package sleep
