// Package logging keeps a log from harming its program. A Limiter limits repeated lines, and a Queue keeps a blocked reader from blocking
// the writers.
package logging
