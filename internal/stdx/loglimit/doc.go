// Package loglimit limits how often a log repeats a message. It wraps a slog.Handler, so the code that logs needs no limit of its own.
//
// Lines are of one kind if they have the same level and message. The first 100 lines of a kind in a minute are written, which is enough for
// a line about each node of a failed rack. After a minute with more lines, only 10 are written in the next minute. At the end of such a
// minute the last line is written too, and its attribute left_out counts the lines that are missing.
//
// Debug lines have no limit.
//
// A step that is retried for hours stays below that limit, and would still fill the log. Such a step asks Repeats before it logs.
// Handshakes does so for failed TLS handshakes.
package loglimit
