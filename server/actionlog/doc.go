// Package actionlog writes the action log: one line in the node's log for each command that an operator may later want to trace to a person.
//
//	level=INFO msg=action user=ann client=10.0.0.7:51234 action=flushdb outcome=ok details="database 3"
//
// Programs read these lines, so the message, the names of the attributes and the outcomes never change. The package limits the length and
// the rate of the lines. The callers decide which commands count, and keep passwords and stored values out of an Entry.
package actionlog
