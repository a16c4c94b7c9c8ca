// Package paxos decides the ring document of an epoch with single-decree Paxos: one write-once register for each epoch. It is pure,
// and imports nothing of the module.
//
// The document of epoch e names at most seven voters. They alone decide the document of epoch e+1, which names the voters of e+2. A
// value is opaque bytes, 1..MaxValue of them. Any node that knows the document of e may propose for e+1, voter or not. There is no
// leader and no log.
//
// # One decision
//
//	proposer (voter A)             voter B                voter C
//	   | store: promised 1.A          |                      |
//	   | Prepare 1.A ---------------->|                      |
//	   | Prepare 1.A --------------------------------------->|
//	   |                              | store: promised 1.A  |
//	   |<------------- Promise 1.A ---|                      |
//	   | A and B: a majority. None of them has accepted any, so it is A's own value, v
//	   | store: accepted 1.A v        |                      |
//	   | Accept 1.A v --------------->|                      |
//	   | Accept 1.A v -------------------------------------->|
//	   |                              |     store: accepted 1.A v
//	   |<------------------------------------ Accepted 1.A --|
//	   | A and C: a majority has accepted 1.A, so v is decided
//	   | store: decided v             |                      |
//	   | Decided v ------------------>|                      |
//	   | Decided v ----------------------------------------->|
//
// A voter that has promised a later ballot answers Reject with that ballot. The proposer waits a while and begins one above it. If
// B's promise had named an accepted value, A would have had to propose that value instead of its own. A decision costs two round
// trips and five syncs one after the other; in a ring of one, a single sync. Operations on data wait for none of this.
//
// # The driver
//
//	r, err := paxos.New(cfg, restored)       // for the epoch after the last one known; then do(r.Ready())
//	loop:
//	    a message for this epoch   r.Receive(now, m)
//	    r.NextTimer() has come     r.Tick(now)
//	    there is a change to make  r.Propose(now, document)
//	    after each of these        do(r.Ready())
//
//	do(rd):  if rd.State != nil   { store AppendState(nil, *rd.State), wait until it is durable }
//	         if rd.Messages       { send them }
//	         if rd.Fetch != 0     { fetch documents up to FetchTo from it }
//	         if rd.Decided != nil { store the document, open the register of the next epoch }
//
// The driver keeps these rules:
//
//  1. A State is durable before the messages of its Ready leave, and before its Decided is reported or acted on.
//  2. The effects of a Ready come after the State of every Ready before it. Steps may go on while a State is being stored, but
//     Readies queue up: one that has nothing to store does not overtake, and an older State never replaces a newer one.
//  3. Voters are read from the decided document of the previous epoch, never from a proposed one or from gossip. Parent is that
//     document's hash.
//  4. A node's id and its states belong together, in one directory. A directory without an id gets a new one. So a node that lost
//     its disk is a new member, which votes once a decided document names its new id. A node that cannot read a state that it had
//     stored stops voting under its id. A restored backup contains neither id nor states.
//  5. Messages for other epochs do not reach the register (see below). No node answers for a register that is not open.
//  6. States of decided epochs may be deleted once the decided document is durable, which then answers for them.
//
// # Other epochs
//
// A node has one open register: that of the epoch after the last document that it knows. Judge says where a message belongs:
//
//	Here     the register's: Receive
//	Past     the sender is behind: answer Tell, with the document, or Refuse, with the last epoch known
//	Future   this node is behind: answer Refuse, fetch documents from the sender, take no part until then
//
// Refuse's answer is an Elsewhere message. If it comes from a node that is ahead, the register says so in Ready.Fetch. A fetched
// document may be given to the register as a Decided message, and later documents to the registers after it. Every message also
// names Parent, so a register accepts none of another lineage, even with its own epoch number.
//
// A node that has accepted a value and heard no more of it keeps it as Unfinished. If its proposer died, the value may be decided
// without any node knowing. So a voter that has waited long enough proposes it again.
//
// # Invariants
//
//	one value a ballot       a ballot is its proposer's alone, has one value, and no life uses one of an earlier life
//	promises are kept        after Promise b nothing below b is accepted there, after a restart neither
//	what may be decided is   a ballot asks to accept the value of the greatest ballot that a majority of promises names,
//	asked for again          so what a majority has accepted under b is what every ballot after b asks for
//	nothing is learned twice a register that is decided stays so, and answers everything with its value
//
// Why a ballot is never used twice: a proposer, voter or not, first promises its own ballot, in the State that is durable before
// its first Prepare leaves, and begins each ballot with a round above the promised one. So after a restart it knows of every ballot
// that it has sent. No incarnation is needed.
//
// Why a proposer may count itself before its own State is durable: the consequences of the count are in the same Ready or a later
// one, which wait for that State.
//
// # Ends
//
// A proposer's wait starts at Config.Retry, doubles up to Config.RetryMax, and is drawn from half to one and a half of that. Then
// the same ballot asks the silent voters again, since a lost message needs no new ballot. Only a ballot that was outbid is followed
// by a later one. Paxos cannot guarantee that it ends (Fischer, Lynch and Paterson). But once messages arrive, growing waits soon
// leave one proposer without competition. Nothing is decided while no majority of voters can talk.
//
// Everything is bounded: voters by 7, values by MaxValue, rounds by MaxRound, and messages that wait for Ready by a count; more are
// dropped and counted.
//
// # A majority of voters gone for good
//
// Then nothing can be decided, and no survivor can know what the others had decided. An operator ends this with a new lineage,
// whose first document is decided by no voters: a new cluster with another id, to which the nodes of the old one do not talk. See
// ring.Recover and package epoch, which drops the States.
//
// # Bytes
//
// Integers are big-endian. A ballot is round u64 | node u64; a value fills what is left.
//
//	message   version u8 =1 | kind u8 | epoch u64 | parent [32] | from u64 | to u64 | ballot | of the kind
//	  Promise    accepted ballot | value, if anything was accepted
//	  Reject     promised ballot
//	  Elsewhere  known u64
//	  Accept, Decided  value
//	state     version u8 =1 | flags u8: 1 decided | epoch u64 | parent [32] | promised ballot | accepted ballot | value | crc32c u32
//
// One value has one encoding; decoders refuse every other, and allocate nothing from a declared length. A new field means a new
// version. The files under testdata hold the bytes.
//
// # Proof
//
// TestSchedules plays random schedules: chains of epochs whose voters change, 3 to 9 nodes, up to four proposers, lost and repeated
// messages, packets that are seconds late, cuts, and crashes between a store and the send after it; then a quiet time. It requires
// that an epoch has one value, that no ballot is used for two values or in two lives, and that every node knows the whole chain
// soon after the faults stop. TestSabotage breaks the driver's rules one at a time, and requires that this is noticed. To run more
// schedules than usual:
//
//	go test ./cluster/ring/paxos -run 'TestSchedules$' -v -schedules 100000 -seed 1
//
// # Sources
//
// Lamport, "Paxos Made Simple" (2001): phases 1 and 2 of section 2.2, learners of 2.3, the two durable facts of an acceptor of
// section 2.5. Lamport, Malkhi and Zhou, "Reconfiguring a State Machine" (2010): configurations that are decided by those before.
// That an acceptor that forgot must not come back under its name: Chandra, Griesemer and Redstone, "Paxos Made Live" (PODC 2007),
// section 5.1, where they let it listen for a while instead; here it is another member.
//
// # What this package is not
//
// It is not Multi-Paxos, a log, a lease or a failure detector. It does not look into the ring document, and has no transport,
// storage or catch-up. It trusts the nodes of its cluster: a lying acceptor can break every promise here.
package paxos
