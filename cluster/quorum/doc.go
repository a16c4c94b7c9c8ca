// Package quorum says whether enough replicas have answered an operation. It defines the consistency levels and their spelling,
// what a level needs of a preference list, and a Tally of the answers of one operation. It is pure and imports nothing of the
// module.
//
// # Levels
//
//	ANY                       writes: one ack, even of a hint. Reads: as ONE
//	ONE TWO THREE 4 ... 16    as many replicas
//	QUORUM                    a majority of the replicas
//	ALL                       all replicas
//	LOCAL_ONE LOCAL_QUORUM    one, a majority, of the replicas in the coordinator's datacenter
//	EACH_QUORUM               a majority of the replicas in every datacenter
//	LINEAR                    a majority of the replicas, never sloppy; package dynamo adds the consensus
//
// N is the length of the preference list that is handed in, not a setting. So a ring smaller than the configured N has majorities
// of what it has. A level that asks for more replicas than there are is refused, never lowered.
//
// Quorums are strict: only replicas count. With /SLOPPY fallbacks count too, in their own datacenter and for the list whose owner
// they stand in for. A fallback that was read and holds no hint for the key does not count: the caller reports it with Fail.
//
// # The life of a Tally
//
//	var t quorum.Tally                                    // a field of the operation; no allocation, ever
//	if err := t.Start(req); err != nil { refuse: ERR }    // *LevelError: never possible on this ring
//	for each node known to be down { t.Fail(i) }
//	if err := t.Check(); err != nil { refuse: UNAVAILABLE } // *UnavailableError: nothing has been sent
//	send
//	on an answer: switch t.Ack(i) or t.Fail(i) {
//	case quorum.Won:  reply
//	case quorum.Lost: TIMEOUT with t.Acks(), or UNAVAILABLE if nothing can have been stored
//	}
//	at the deadline: TIMEOUT with t.Acks()
//
// Nodes are named by their index in Requirement.Nodes. The first answer of a node stands: later ones change nothing. So Won and
// Lost are final until Restart. Lost is reported as soon as the nodes that have not failed would not be enough together.
//
// # Transitions
//
// While a partition moves, a write needs its level among the old owners AND among the new owners. Nodes say on which lists they
// are, and a node on both counts in both. Each list has its own N. ANY is the exception: one ack in all.
//
//	node          a        b             c             d
//	Of            Before   Before|After  Before|After  After
//	QUORUM: 2 of {a b c} and 2 of {b c d}, so b and c are enough, a and b are not
//
// A read needs its level on both lists while rows are copied, and on the new one alone afterwards: its caller then leaves the other
// list out of Nodes.
//
// # What holds, and what does not
//
// These share a replica: any two strict QUORUMs of one list; W and R replicas when W+R > N; an EACH_QUORUM and a LOCAL_QUORUM of
// any datacenter; a QUORUM write in a transition and a QUORUM read of either list. Sloppy quorums need not share any. Sharing a
// replica is not linearizability: it says nothing of operations that overlap in time.
//
// The sloppy quorum and hints are those of the Dynamo paper (DeCandia et al., SOSP 2007, sections 4.5 and 4.6). This package does
// not know which nodes are alive, has no timer, and does not decide what late answers are used for.
package quorum
