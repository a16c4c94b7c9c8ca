// Package streamcmd has the commands on streams and consumer groups, and the operation that appends to the change feed.
//
// stream_table.go lists the commands. Package datatype/stream has the rows of a stream. The tests are in package command.
package streamcmd
