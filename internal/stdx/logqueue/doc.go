// Package logqueue keeps a blocked reader of a log from blocking the program that writes the log.
//
// While the destination keeps up, Write returns after the line is written, so a crash loses no line. When a line takes longer than 10 ms,
// Write stops waiting until the destination has caught up. Up to 1 MiB of lines wait meanwhile. Beyond that the oldest lines are dropped,
// because the last lines say why a program has ended. A line with their number takes their place.
package logqueue
