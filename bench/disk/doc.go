// Package disk measures a standalone Rondo node beside Apache Kvrocks, with data that is larger than their memory.
//
// A Run consists of data sets, and a data set of cells. In each round of a data set, every server starts in an empty directory. Its
// first cell loads every key once. The servers take turns cell by cell, and a server is paused between its turns.
//
// # CPU for an operation
//
// A store on disk defers much of the cost of a write to flushes and compactions. So a turn ends only when the server is idle, and all
// CPU time of the process until then counts. Throughput and latency cover only the time in which requests were under way.
//
// # Values
//
// A value is 8 random bytes, followed by a pseudo-random stream that depends on those bytes and on the key. So no two values are
// alike, no value can be compressed, and the client can check every byte of a GET reply without remembering what it wrote. The check
// does not notice an older value of the same key. In the run Compressible, the stream chooses the numbers and words of JSON records.
//
// The package needs Linux.
package disk
