// Package admission decides when a node of a cluster begins a client's command. It limits the running operations by the delay that they
// meet. Other commands wait, and their connections read nothing further meanwhile.
//
//	Enter ──> each user's queues, by work size ──> running: places and bytes ──┬──> Leave: the delay corrects the limit
//	                                                                           └──> stuck: only the bytes still count
//
// An operation takes one place for each of its keys or commands, and further places for its bytes. The active users get equal shares of the
// places. See docs/design/admission.md.
//
// The package knows no commands and no other nodes. It does not limit the requests of other nodes, which have admitted that work already.
package admission
