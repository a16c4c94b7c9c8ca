// Package sim runs whole clusters in one goroutine, in virtual time, from one seed. It injects faults and checks what the clients
// saw. So it tests cluster/dynamo and cluster/ring/epoch without sockets or disks, and a seed that fails once fails always.
//
//	           clients (closed loop, a level for each operation)
//	              │ operation.Machine            ▲ result
//	┌─────────────▼──────────────┐   ┌───────────┴────────────────┐
//	│ node: dynamo.Partition ... │   │ node: dynamo.Partition ... │     the product's own code: cluster/dynamo, ring,
//	│  epoch.Machine             │   │  epoch.Machine             │     epoch, quorum, span, wire, hlc, datatype/object
//	│  hlc.Clock  memstore.Store │   │  hlc.Clock  memstore.Store │     and route, operation, recovery, home
//	└──────┬──────────────▲──────┘   └──────▲──────────────┬──────┘
//	       └── network: delays, loss, cuts, repeats; messages as values or as frames of bytes
//
// # One run
//
//  1. The plan: everything that differs between seeds (ring, racks, clients, keys, weights of operations and levels, delays, rates
//     of faults) is drawn from the seed.
//  2. Chaos: clients work while faults come and go.
//  3. Heal: every fault ends, nodes start, clocks meet. Wait until no operation and no hint is under way, every plan has ended, and
//     who is gone was removed.
//  4. Each key is read at ALL from one of its replicas, which repairs the others; wait again.
//  5. There is a last deletion round, in half of the runs before step 4: then it alone brings the replicas level.
//  6. The final checks.
//
// A seed may have an emphasis: two primaries with clocks apart, shadowed writes, crashes before syncs, hints, two writers at one
// instant, keys with short lives, moves. Without it, events that need several conditions at once would hardly ever happen.
//
// There are three profiles. Chaos has all faults. Stable has only loss, delays, repeated messages and slow disks, with every node
// up and seen to be up; so the operations on a key must have the results of a single Redis. Calm has no faults, and nothing may
// fail.
//
// About half of the stable runs are handovers: the primaries change all the time, though nothing is lost, because nodes are held down by
// others that hear them, are sick or judged late, or because the ring changes by plan. The operations on a key must have the results of a single Redis there
// too.
//
// # Strict keys
//
// Every run without lazy disks has two strict keys: a string, and a hash, set, sorted set or stream. They get only real commands at QUORUM, which are
// routed and recovered as with default settings. In each of six rounds, four clients at several nodes mix blind SETs, transactions and reads on
// one of these keys. Most rounds begin with a race, such as several ZREMs of one member, or SET XX beside DEL. In the profile chaos, some rounds cut the
// link between the first two replicas.
//
// I10 holds for these keys in every profile, with no exception for two primaries. It compares the clients' replies with those of one Redis, including
// counts, expiry times and stream ids. The expiries never pass. A stream gets its ids from the clock only if no ring changes and the feature clocks is off.
//
// # Hiccups
//
// With the feature hiccups, a round on a strict key may pause a replica after any of its next steps, for 30 to 400 ms. The peers soon judge it late. When
// it resumes, the messages that have waited arrive in any order.
//
// If such a run is stable, and has neither sick nodes nor changes of the ring, its plan says only-hiccups. Its only faults are one pause at a time and
// verdicts of lateness, and its timeout is the default of 800 ms. No command may fail then: see I68.
//
// # Features
//
// Each seed draws each feature from a random stream that is derived from the seed and the feature's name. No feature takes another away, so
// every pair of features meets in some seed. Only the profile limits them: a stable or calm run has none of the faults that its checks rule out.
// Some features turn others on, as power does with lazy and spans. Result.Plan lists the features of a run, and Config can force some.
//
//	spans      the keys of each group lie in several slots
//	mixed      transactions over several slots use the clients' ordinary keys
//	homes      transactions on hot keys run in batches at their homes
//	flush      clients flush the database; the keys of groups, streams, documents, filters and recipes then lie in a second database
//	scripts    operations name one key and go on to others of its slot, or do not, depending on what they see
//	tallies    the fields of some hashes count, expire and are deleted
//	pipelines, workers, stream, document, filter, roster, feed   see their sections
//	backups    backups are taken one after the other
//	audits     audits begin, and journals are dropped, at any time
//	nearest    the cluster has eight or more members, and uses the nearest fallbacks
//	changes    an operator changes the ring
//	losses     nodes are lost for good, or are removed while they only seem dead
//	labels     an operator changes racks and datacenters
//	sick       nodes announce a full disk, a slow disk or a starved processor
//	late       nodes judge their peers late, at random. Some of these peers pause briefly
//	hiccups    see its section
//	deferred   overwrites leave their former rows unread, and are settled later
//	streaks    calm sequences of transactions over several slots, which use multi-steps and end in an ambush
//	duels, lazy, power, disks, tier, clocks, recovery   see their sections
//	staged     one recipe changes the ring whenever the ring is at rest: laggard, outdate, halfway, shrink, strand or linger
//	bury, handback, rollback   the recipes of these names
//	participants   a round purges while members that take no part in it are down, or keep hints
//
// The recipes of recovery, staged, bury, handback, rollback and participants seldom get to their last step among other faults. So a run with
// one of them holds all other faults back for its first half. In the second half, the storm, the recipes go on among these faults.
//
// # Commands
//
// A verb becomes the arguments of a real command, which server/command parses and evaluates. A MULTI, a batch and a renewal are the real
// operations too. A script is a real Program, with a Go function in place of Lua. Forwarded operations and their replies travel in the real
// encodings. The simulator's own model says which reply and which changes each evaluation must have: see I65.
//
// The simulator has its own versions of these operations: flushes, commands on several keys, blind writes of a field, commands on one page or
// on one element of a key with mixed types, large trims, writes of the document, and all commands on the roster.
//
// # Pipelines
//
// With the feature pipelines, clients send up to eight commands together, with any value of pipeline-order. Package order divides them into
// stages, and command.NewPipeline runs each shared stage. The simulator takes the place of the server's executor: it describes the
// commands, and waits between the stages and between the commands of one slot. Most reads of several slots run as snapshots of package multiread.
//
// # Workers
//
// The feature workers adds a list and a sorted set on which no client acts but workers: they push and pop at both ends, wait where there is nothing, in
// queues of package turn, and give points to members and ask for their ranks.
//
// # Streams
//
// The stream has a consumer group. Four clients add, delete, trim and read for the group, at all levels.
// Now and then they split two replicas and add on both sides.
//
// # Documents
//
// Three clients set, delete and read the members of a JSON document, at all levels.
// Now and then they split two replicas, and replace an object on one side while the other side changes its members.
// Some of these conflicts get an object of their own, so that their result lasts until the final read.
//
// # Filters
//
// Three clients add and look up the items of a Bloom filter at all levels, also on both sides of a split.
// Now and then they delete the filter or let it expire, and create it again with other options.
//
// # Rosters
//
// One client fills, reads and empties a collection at QUORUM, element by element and with changing types. Now and then it cuts off each replica in turn.
//
// # The change feed
//
// With the feature feed, each node has an outbox, and runs the product's relay and sink with small pages. The feed covers some keys and classes, and
// has up to three real streams, which meet the same faults as other keys. In a few runs the outboxes fill up.
//
// Each evaluation of a command or a sweep names its event after itself, so the checks can tell an aborted evaluation from the stored one.
// Only flushes have their real events. Eviction, retention and changes of the feed's settings are not simulated.
//
// # The register
//
// As in a real cluster, MULTIs, scripts and all writes except a blind SET are transactions at QUORUM and above. A client's node
// recovers most transactions that time out. Every run also has one or two groups of up to four
// strings, counters, hashes and lists in one slot. All writes of a group use the register: those of the first group at LINEAR, with short
// leases that nodes sweep, and those of the second at QUORUM.
//
// Duels disturb the leader of a group in the middle of a transaction.
//
// Lazy disks are those of "durability everysec": a batch counts as durable before it is synced, unless the core asks for
// a sync. A crash may then lose acknowledged writes, so only the answers on the LINEAR group are checked.
//
// # Several slots
//
// With the feature spans, the keys of each group lie in several slots, some of them in one partition.
// An operation on keys of several slots runs through package span, between the operations of one slot on the same keys. Scripts
// declare some keys, and load other keys and elements as they run. A few transactions have limits that they exceed. The fields of some
// hashes are counters.
//
// A coordinator, and the resolver of an entry in doubt, is a coroutine. It stands still while its node is paused, and ends when its node
// crashes. Without the feature homes, transactions take keys from each other more often.
//
// I35 has one exception in these groups. A plain read at QUORUM takes no lock. If a transaction is about to write the read's slot and has only
// read another slot, the read may come before that transaction, although a write that follows the transaction has been answered.
//
// # Mixed runs
//
// In a mixed run, transactions over several slots
// use the clients' ordinary keys, beside flushes, expiry, paged strings, siblings and writes at all levels. In a calm mixed run the links keep
// the order of messages as links without lanes do: only short messages overtake long ones.
//
// # Routing and recovery
//
// Package route chooses between quorums, the register and two-phase commit for each operation. Every call in one slot, also a step of
// two-phase commit, runs through operation.Machine in a coroutine. The machine decides the deadline, the restarts and the recovery. The
// simulator supplies only its I/O, and questions for receipts take time and may be lost.
//
// While a node's disk is slow, some tries meet the clock's ceiling, and more clients have short deadlines. If the disk is late, the client
// gets TIMEOUT and the core keeps its copy of the request. I12 times the machine and the core
// separately, so that TIMEOUT cannot hide a core that answers late or never.
//
// The feature recovery adds a duel in which a primary crashes, pauses or is cut off during a write, sometimes with a second replica.
// These runs also recover reads, blind SETs and pops below QUORUM, and send bursts of transactions to their homes. Totals.WriteTo prints how
// often each decision of the recovery and the homes was taken.
//
// In a quarter of the duels, an Accept reaches only one follower. The leader or that follower then crashes, the leader serves a read,
// or another owner takes a ballot first.
//
// # Power cuts
//
// A power run has lazy disks and two ledgers: groups of counters between
// which transactions at QUORUM move money, in one slot and in several. All nodes lose power at once during a transfer.
// Each node loses its own number of unsynced batches, and some nodes return late. In seven runs of ten, other faults are rarer than drawn.
//
// # Full disks, damaged registers and failed reads
//
// With the feature disks, several disks fill up at once, and
// accept only the batches that may use the reserve. Peers learn of that late. Half of the crashes damage the node's registers.
//
// With the feature tier, some or all reads of keys and elements fail for a while, on one node or on all.
//
// # Wrong clocks
//
// With the feature clocks, the nodes steer their clocks and poll each other through package timekeeper. The wall clocks of one node, a minority or
// all nodes step by a fraction of a second to days, in both directions, also during a crash. A minority may lose its clocks. Nodes found, join and
// reboot with wrong clocks, in any order. Some runs begin in a high era, or with a store that is ahead. Healing only makes the wall clocks right.
//
// While a member is down, the wall clock and the monotonic clock of another node may jump ahead or stand still together, or the other nodes
// restart with skewed clocks. All clocks may step back by a few seconds. Some scripts reserve more readings than a narrow era has in 500 ms.
//
// Without the feature no clock is ever corrected, so skew lasts, and healing moves all wall clocks on to the fastest node.
//
// # Rings that change
//
// With the feature changes an operator, or the nodes by themselves, change the ring meanwhile. One to three nodes join; members leave, or are
// replaced or removed, dead or only thought dead; N and weights change; plans are aborted; nodes are lost for good with their
// disks. Documents and promises are saved on virtual disks. Partitions switch one after the other, perhaps with pauses, copies go
// at a drawn pace, and requests of newer epochs are parked or not. Times are shorter than in a real cluster.
//
// What replicas are known to hold (see floor) counts until the key's owners first change; from then on only majorities count.
//
// # Determinism
//
// Events are ordered by (virtual time, number). Each concern (plan, network, disks, clocks, each fault, each client) has its own
// random generator, seeded by the run's seed and its own name. So without one fault the draws of the others stay the same. No map
// is iterated. The trace has a line for each event and is hashed in every run.
//
// # Faults
//
//	loss        a share of messages, always or in bursts             pause       a node stops; then all that waited happens at once
//	repeat      a message comes twice (never a Forward, due to TCP)  slow disk   syncs take up to seconds
//	tail        a message is late, and overtaken                     full        the store refuses batches
//	cut         one direction of one link                            clock step  a wall clock jumps, either way
//	rift        two nodes do not hear each other, others hear both   skew        clocks begin apart, and drift
//	split       the nodes fall into two groups                       suspicion   a node takes another for dead
//	isolate     a node is cut off                                    detectors   differ by node: slow, late to confirm
//	crash       a node stops at once, a drawn prefix of its          blackout    all nodes crash
//	            unsynced batches survives; it starts again later
//	snatch      a recipe: a node crashes with unsynced data right after a client was shown it
//	brink       a recipe: a key is read when it expires by a clock that is ahead, and then all crash
//	stray       a recipe: hints are added to while they are being delivered
//	aim         a recipe: a node crashes while it proposes, has promised, adopts, copies, is copied from, has copied, or clears
//	laggard     a recipe: a primary stays in an old epoch while others take it for dead, and goes on writing when reads have left it
//	deaf        nodes learn of new rings only from the epochs of operations
//	rival       a recipe: two voters both act as the conductor, and propose different documents
//	outdate     a recipe: one replica misses a write, or alone has it, and then the ring changes
//	halfway     a recipe: a write reaches only the old or only the new list, after a copy and before the next stage; or is read before it
//	shrink      a recipe: replicas are taken away one by one, over one that has missed a write
//	strand      a recipe: only hints hold a write, for nodes that stop being owners
//	linger      a recipe: a plan begins, and is aborted, while an answered write still waits for a replica
//	bury        a recipe: a key is deleted and forgotten while an older write, a hint or the deletion itself is late
//	handback    a recipe: a node hands over a tombstone that the owners have purged, by the clock (a cache key) or before the node joined
//	rollback    a recipe: a node starts from a copy of its disk from before a purge, or loses power during the purge
//	duel        a recipe: two nodes lead a register, its leader dies in a transaction, rows are withheld, the owners lose power,
//	            or the coordinator or a primary is killed, paused or cut off at one step of a transaction over several slots
//	usurp       a recipe: the second node of the list writes without having heard from the first, whose clock is far ahead
//
// Skew goes up to and beyond the drift that clocks accept.
//
// # Checks
//
// The checks use the clients' histories, the stamps that operations were evaluated at, and the rows in the stores, but never the
// core's state.
//
//	I1  acked       a write acknowledged at QUORUM or above is in the final rows, or something with a greater stamp is
//	I2  equal       at the end all replicas hold the same bytes, and no hints are left; digests are equal exactly where rows are
//	I3  revived     nothing shows that an acknowledged DEL or SET had cleared
//	I4  monotonic   a QUORUM read shows no less than an earlier one did
//	I5  counter     a counter is the acknowledged increments, give or take unknown ones
//	I6  siblings    every acknowledged value shows until it expires or a write that saw it replaces it, and then never again
//	I7  unique      no stamp, counter name or dot stands for two things
//	I8  refused     a write that was answered "nothing was stored" is in no row
//	I9  fresh       a read that shares a replica with every write of some level sees those acknowledged before it began
//	I10 linear      one order of the operations on a key explains all answers: under all faults for strict keys, and outside chaos for the other keys
//	I11 weak        writes acknowledged below QUORUM are in the final rows too, or something with a greater stamp is
//	I12 answers     every operation is answered in time, with an error that may be; without faults none fails on a group of several slots
//	I13 frozen      a message does not change after it was sent
//	I14 expiry      nothing shows after it expired
//	I15 place       an operation that reads before it writes runs on a replica, unless it has keys of several slots
//	I16 primary     operations of one node keep the order in which it evaluated them
//	I17 home        without crashes and changes of owners every write reaches every replica, perhaps by hints; a hint goes only once
//	                its replica has what it says
//	I18 epochs      each epoch has one body, which a majority of the voters before it has accepted, durably; nodes never go back
//	I19 stages      barriers hold in fact: live nodes and majorities of both lists have adopted; new owners have copied
//	I20 cleared     a node that has left, or owns nothing, stores nothing
//	I21 ends        without faults plans end in time
//	I22 life        a key lives as long as it was told to, by true time, even if processes are killed
//	I23 counts      the number of elements that a key row gives is what a walk finds
//	I24 fields      a field that counts is the acknowledged increments, and shows nothing after it was deleted or has expired
//	I25 index       the index of a sorted set by score has its living members as they are
//	I26 queue       what was pushed is in the list until a client has got it, or may have, and does not come back; I10 goes for lists, too
//	I27 ranks       the members below a score and those from there on are all members
//	I28 turns       where nothing is lost and nothing fails, nobody waits beside an element for which nobody was woken
//	I29 forgets     what is removed after a deletion round was dead, nothing that it had covered shows again, and at the end nothing dead is left
//	I30 level       after a round without faults all replicas hold the same, though nobody has read it
//	I31 rollback    no member takes a message from a node whose disk is older than a purge, and no other node is taken for such a node
//	I32 ids         no id of a stream names two entries
//	I33 entries     an acknowledged entry is in the stream at the end, unless it was trimmed or deleted
//	I34 group       at the end the group has delivered every entry of the stream at least once
//	I35 serial      under all faults, one order of the operations on a group explains all answers, also those of reads at QUORUM
//	I36 whole       outside groups, whoever sees one write of a transaction at QUORUM sees the others too, and so do later reads
//	I37 recovery    a write never shows if its recovery says that it stored nothing, and does if it has a receipt: see I8 and I1
//	I38 empty       at the end each group takes a transaction, no register has an entry, no key is locked, and only owners have a register
//	I39 totals      a counter does not get a total for each transaction
//	I40 backup      a backup has a state that each group had while the backup was taken
//	I41 gaps        over ordered links, a stream shows no entry without the earlier entries, whatever their size
//	I42 once        only one evaluation of a write is ever stored, and the client gets its reply
//	I44 ledger      a power cut leaves each transfer whole or absent: the balances of a ledger always add up to zero
//	I50 participants only participants store rows or hints of a partition that is purged, and no other member delays the purge
//	I51 audit       an audit brings back a row that was removed from one store
//	I52 no loss     an audit reports no other row as lost
//	I53 totals      the stored counts equal a scan of the rows, also after crashes, flushes and interrupted rebuilds
//	I54 due         every row with an expiry has an entry in the expiry index
//	I55 proof       a journal entry proves that its node has merged that version
//	I56 offer       an audited owner has a journal entry for each of its versions that another owner lacks
//	I57 loaded      loaded rows have no Own, fit their key rows, and have the versions that the journal names
//	I58 loading     a load begins in an empty partition, no round runs beside it, and only a complete load is compared
//	I60 document    at the end a document has each acknowledged member that no later edit has removed, and no removed member
//	I61 filter      at the end a filter has each acknowledged item that is later than every DEL and expiry, and only added items
//	I62 overwrite   a SET whose primary had stopped gets no error, whatever others write to its key, if nothing else has failed
//	I63 detached    a key has a string row exactly if its key row says so, and both have the same value
//	I64 type        a command at QUORUM finds its key with the existence, type and length that the acknowledged writes have left
//	I65 command     each evaluation of a real command has the reply and the changes that the model expects for the same rows
//	I66 forward     each forwarded operation can be parsed, and its reply arrives as it was sent
//	I67 pipeline    the commands of a pipeline keep the order and the levels that docs/transactions.md promises
//	I68 hiccup      if hiccups and verdicts of lateness are the only faults, no command fails at QUORUM with default settings
//	I70 time        soon after the wall clocks are right, all members have the right time in one era, and take clients
//	I71 minority    a minority's wrong clocks do not move the time of a confirmed node, and its guesses move it by the accepted drift at most
//	I72 confirmed   a node's time counts as confirmed, and so may delete data, only after half of the clocks have reached it
//	I73 speed       a confirmed time does not stand still
//	I74 small step  after some corrections, members whose times agree use no era for a step back of a few seconds
//	I75 skew        a majority whose wall clocks are a few seconds apart confirms a time
//	I76 carry       the readings that an operation reserves move the time by 100 ms at most
//	I80 fed         each acknowledged write of a covered key is in the feed, unless as many outboxes were lost as its level has copies
//	I81 phantom     the feed has no event of a refused write, of a discarded evaluation, or of a key that it does not cover
//	I82 sequence    without faults, each event appears once, and the events of a key have the order of their writes; on strict keys also beside hiccups
//	I83 early       without faults, an event is delivered only when a majority has its write
//	I84 drained     all outboxes end empty, and no node leaves with a record
//	I85 chain       the field prev of each entry of the feed names the entry before it
//	I86 deferred    each deferred row is indexed, and is later than the rows that it hides; settling it changes nothing for readers;
//	                no writer resets a counter without a read
//
// The reasoning of each check is with its code. Not simulated are new lineages after a majority of voters is lost, FLUSHALL, lost or corrupt
// disks, restores, operations that are split by slot, the joint operations of a standalone node, the machine's waits for busy nodes, its
// operation.Obstacles, and the effects of a real kernel on sockets.
package sim
