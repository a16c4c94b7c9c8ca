// Package dial separates the lookup of a name from the time limit of a connection.
//
// A resolver waits 5 s for a dead name server before it asks the next one. A shorter limit around lookup and connection would fail every time.
package dial
