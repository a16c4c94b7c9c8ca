// Package consistency holds the pair of consistency levels, for reads and for writes, that a connection, a user, a key prefix or
// the server can choose. It parses and prints the pair. Package cluster defines the levels themselves.
package consistency
