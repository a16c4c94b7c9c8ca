// Package check says what would change if the applications of a running Redis or Valkey moved to Rondo.
//
// Run first gathers facts from each master (source.go, sample.go, follow.go), and then judges them without further I/O. It sends no
// command that writes, or whose time grows with the data. A command that the source refuses becomes a finding of its own, and the
// check goes on.
//
// The commands that Rondo lacks or refuses come from server.Commands, and the settings from package redisconf. Only the differences
// in behaviour are listed here (differences.go), each with its place in the manual.
package check
