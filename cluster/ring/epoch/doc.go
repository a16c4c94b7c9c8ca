// Package epoch is one node's part in changing the ring, as a state machine: the agreement on the next document (package paxos),
// its adoption (package ring), fetching missed documents, reports of members about themselves, and the conductor. It is pure: no
// I/O, clock, goroutine or randomness of its own.
//
// # The driver
//
//	m, err := epoch.New(now, epoch.Options{...})   // then do(m.Ready())
//	loop:
//	    a wire.Ring came                     m.Receive(now, from, body)
//	    a peer or gossip shows a newer epoch m.Newer(now, from, epoch)
//	    gossip has news, and each second     m.View(now, view)
//	    copying or clearing advanced         m.Progress(now, progress)
//	    an operator gives a command          id := m.Command(now, command)
//	    NextTimer has come                   m.Tick(now)
//	    after each of these                  do(m.Ready())
//
//	do(rd):  if rd.Save != nil  { store it in one batch, wait until it is durable }
//	         send rd.Messages
//	         if rd.Adopt != nil { switch all partitions to it; then m.Adopted(now, rd.Adopt.Epoch) and do(m.Ready()) }
//	         hand out rd.Outcomes, log rd.Events; on EventConflict stop the node, on EventRemoved after a while
//
// The driver keeps these rules:
//
//  1. The messages, adoption, outcomes and events of a Ready wait until its Save is durable, and the Saves of all earlier Readies.
//     Steps may go on meanwhile, but Readies queue up: none overtakes another, and no older Save replaces a newer one.
//  2. Save.Document and Save.Register are one batch. Register is complete: it replaces what was stored before or, when it is empty,
//     deletes it. Id, document and register belong together: a node that lost one of them, or cannot read it, is another node and
//     needs another id. Backups keep none of them.
//  3. On a start all partitions work by the stored document before anything is served. That document counts as adopted; no Adopt
//     comes for it. If it does not name the node, New says EventRemoved at once, and nothing is served.
//  4. Call Adopted when every partition works by the document, not before. A second Adopt may come before the first is done; the
//     first may then be skipped.
//  5. Progress.Epoch names the ring by which its numbers were counted, for all partitions. Progress.Copied names an epoch only when
//     all copies of that epoch are durable. Once Progress.Empty names an epoch, the node takes no more rows and hints while it
//     works by that document.
//  6. A View describes one instant. It is kept until the next one, so its func must not change its answers.
//  7. Messages may be lost, repeated, late and reordered. The sender must be certain: links authenticate nodes.
//  8. Links to survivors stay open while Status.HandOut names them (see below), although their cluster id is another.
//
// # One epoch
//
//	conductor (voter)              other voters             other members, and admitted nodes
//	  ring.Next gives a document
//	  | Prepare, Accept of it -------->|
//	  |<------------------ Accepted ---|
//	  | decided: Save, Adopt
//	  | Decided ---------------------->| Save, Adopt
//	  | heard: I know epoch e ---------------------------------->|
//	  |<------------------------------------- want document e ---|
//	  | document e --------------------------------------------->| Save, Adopt
//	  |<------- report: adopted e -----|                         |
//	  |<--------------------------------- report: adopted e -----|
//	  ring.Next gives the following one, as soon as its barrier holds
//
// Members report to all voters each second, and at once when they have adopted, copied or cleared. So the next conductor knows
// within a second what the last one knew. Adopted and Copied never go back. Of Empty and the numbers the newest report counts, by
// incarnation and a running number. What a node has to copy or clear in an epoch is known from the first report whose
// Progress.Epoch is that epoch, which may come after the report that it was adopted. Between plans, most voters get only one in ten
// of the reports that have no news.
//
// # Invariants
//
//	one document an epoch    a document comes from the register that was opened by the one before it, or from a member that has it
//	it follows               the same cluster, a greater epoch and, where it is the next, our hash as its parent. A value that
//	                         does not is never accepted, whichever node proposes it
//	epochs ascend            a node never goes back, over restarts too
//	votes are for e+1 only   the register of e+1 opens when e is stored, and its state is dropped with the Save of e+1. A node that
//	                         asks about an earlier epoch gets the document; one that asks about a later epoch is asked for it
//	barriers                 a proposed document has passed the barrier of ring.Next, by the reports of members (the first document
//	                         of a plan passes ring.Barrier; an abort needs none)
//
// # The conductor
//
// The conductor proposes documents. It is the live voter with the least id, as each node sees it. When views differ there may be
// two. Paxos then decides between their proposals, and their growing retry pauses let one get through. A proposal that is not
// decided within ProposeTimeout is withdrawn, but may still be decided. A voter that accepted a value and hears no more of it
// proposes it again after a while, conductor or not: its proposer may be dead and the value decided.
//
// A node makes one proposal at a time. Commands come before what ring.Next suggests.
//
// With Auto the conductor makes plans by itself, once the nodes that wait (View.Waiting), that want to leave (View.Leaving) and
// that were given up have been the same for StableFor.
//
//   - If no plan is possible for all changes, the changes that make it impossible are left out, and tried again later.
//   - A replacement of a dead member (View.Replacements) begins at once, or after StableFor if it interrupts a plan.
//   - A plan that waits for a copy by a node that is dead for GiveUp is aborted.
//   - A plan that waits for a full node for StableFor is interrupted, if a node waits or the plan has only changes that continue.
//   - A member that was leaving and is dead for GiveUp is removed. Other dead members are removed only by a command.
//
// # Dead and full nodes
//
// No plan begins that would wait for a dead node, or give a partition to a full node. A running plan that waits for such a node is stuck.
// A removal or replacement interrupts the wait for a dead node, and the admission of a further node interrupts the wait for a full node:
//
//  1. The conductor computes the end of the stuck plan and the plan after it. If that plan is refused, nothing changes.
//  2. It aborts the stuck plan. At stage Reading it finishes the plan instead, if the command accepts loss.
//  3. It proposes the command's changes, together with the joins, removals and replacements of an aborted plan.
//
// Only the conductor's memory connects steps 2 and 3. If it dies between them, the result is that of CommandAbort.
//
// # Commands
//
// Any member takes a command and forwards it to the conductor, again each second, until it is answered or twice ProposeTimeout has
// passed. The conductor remembers the last commands by name, so a repeated one is carried out once. If the conductor dies, the next
// one may get the command again: changes that are under way count as done. CommandPlan only shows a plan
// and stages it at the node that was asked. CommandCommit there proposes it, if the ring is still of that epoch.
//
// Leaves share one plan if each arrives within ReportEvery of the last, for up to half of ProposeTimeout. If that plan is impossible, only
// the leaves that cannot join the earlier leaves are refused.
//
// # A new lineage
//
// CommandRecover is for a majority of voters that is lost for good. The node asks all survivors for what they know and takes the
// newest document; if one is silent, the command fails. Then the node stores ring.Recover's document, which has another cluster id,
// and sends it to the other survivors each second until they confirm it. They accept it because it names them and the cluster that
// it continues. A restart of that node ends the sending: a survivor that was not reached by then must join anew. A node that was
// given up and returns belongs to another cluster, and its messages are ignored.
//
// # A node that waits to be admitted
//
// It has no document, does not vote and reports nothing. Its request is View.Waiting at the other nodes, which gossip fills. It
// asks every node that it hears of by Newer for the document. A document that does not name it only shows in Status.Seen; the first
// that does is the admission.
//
// # Removed
//
// A removed voter takes part in the decision that removes it, and may be the only live node that knows the result. If it stopped at
// once and for good, the remaining voters might be unable to decide anything. So it sends the document to the new voters, tells the
// others that there is one, repeats that at every tick, and answers questions. Its driver serves no clients any more, but carries
// messages (Receive, Tick, Ready) for some seconds, and as long again after a restart.
//
// # Bytes
//
// Integers are big-endian; a cluster id is its length u8 and its text; what is last fills the body. The version is never 0.
//
//	body      version u8 =1, of a report =2 | kind u8 | of the kind
//	 1 paxos     a message as package paxos draws it
//	 2 want      cluster, empty: none yet | epoch u64, the least that helps
//	 3 document  as ring.Document encodes it
//	 4 report    cluster | epoch u64 | hash [32] | adopted u64 | incarnation u64 | number u64 | copied u64 | empty u64 |
//	             partitions done u32, left u32 | bytes done u64, left u64 | epoch that these are about u64: not in version 1
//	 5 heard     cluster, empty: none yet | epoch u64 | hash [32]
//	 6 command   incarnation u64 | id u64 | Command in JSON
//	 7 answer    incarnation u64 | id u64, of the command | Outcome in JSON
//	 8 lineage   cluster of before | document
//
// Everything is bounded: bodies by MaxBody, members by ring.MaxNodes; by counts the commands of a node, the names of answered
// commands, the nodes known to be ahead, and messages that wait for Ready. Unknown kinds, versions and fields are refused. The
// files under testdata hold the bytes.
//
// This package is not gossip or a failure detector (see View), does not copy rows, and is no transport or storage. It trusts the
// nodes of its cluster.
package epoch
