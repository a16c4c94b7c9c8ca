// Package admission decides when a node of a cluster begins a client's command. It limits the running operations by the delay that they
// meet. Other commands wait, and their connections read nothing further meanwhile.
//
//	Enter ──> a lane for each kind of client ──> running: places and bytes ──┬──> Leave: the delay corrects the limit
//	                                                                         └──> stuck: only the bytes still count
//
// An operation takes one place for each of its keys or commands, and further places for its bytes. See docs/design/admission.md.
//
// The package knows no commands and no other nodes. It does not limit the requests of other nodes, which have admitted that work already.
//
// # Lanes and limits
//
// Commands that arrive together wait in the lane Single with 1 place, Few with 2 to 15 places, and Many with more. A command with 64 KiB of
// arguments waits in Bulk. A connection whose last operation was stuck waits in Delayed.
//
// The goal is a delay of 50 ms, or a sixteenth of operation-timeout if that is less.
//
// The limit begins at 64 places, and returns there after an idle time. The node corrects it once in the time that an operation takes, and
// at most every 10 ms. After a raise, it waits for operations that began under the new limit.
//
// Three rules handle delays that fewer places cannot cure:
//
//   - Distant replicas and slow disks. A delay that misses the goal three times at the lowest limit becomes the base. Only the delay above
//     the base counts, and the goal is at least 1.5 times the base. The base falls with lower delays, and by 1% whenever the goal is
//     missed, since other nodes' load may have caused it. The goal stays below a quarter of operation-timeout plus six round trips to the
//     most distant member, and below half of that timeout. Operations that are slower without any load need a longer timeout.
//   - Dead nodes and locks. Stuck operations lower the limit only if they succeed and are the majority. A stuck operation that fails only
//     ends any limit above 64.
//   - A pause. The limit grows to at most twice the places that finished operations have used. Otherwise one client's quick reads would
//     admit everything while a replica pauses.
package admission
