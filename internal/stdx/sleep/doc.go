// Package sleep has a time.Sleep that a context can end, retries after growing pauses, and common ticks for periodic polls.
package sleep
