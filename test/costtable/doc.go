// Package costtable reads tables of keys and commands, for the tests that measure each command. The main table is
// server/test/command/testdata/cost/commands.yaml, which also explains the format.
package costtable
