// Package manual runs the examples of docs/conflicts.md and docs/queues.md against real nodes. The settings, the commands, the Go program and
// their output all come from the page, so that the page cannot drift from the product. So do the metrics of transactions in docs/monitoring.md.
// So do the commands of docs/dynamodb.md.
// The four guides and the change of a password run under load, with directories and shell functions in place of other machines: see TestGuides.
// So do the cluster of docs/install.md, the recipe that grows a node, the HAProxy example, and the restore to a time in docs/backup.md.
// The commands of the README run against rondo dev, in a network namespace.
// The programs of docs/feed.md run too, and its rules are checked on a standalone node and on a cluster.
//
// The language of a fenced block says what the block is:
//
//	yaml     the node's configuration file
//	sh       commands that must succeed
//	console  lines that start with "$ " run in one shell, and the other lines are their output; "..." stands for a context
//	go       a whole program
//	text     the output of that program
//	python   a whole program
package manual
