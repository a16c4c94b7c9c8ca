// Package chaos runs clusters of real nodes, does to them what happens to
// machines and networks, and looks whether the cluster kept its word meanwhile.
//
// Workers write without pause and keep a Ledger. At QUORUM a key is written by one
// worker only, with numbers that grow, one operation at a time, so that it is known
// at any moment what a read may show:
//
//	acknowledged           the newest such number, or one above it
//	TIMEOUT, no answer     may show, now or later; set down with the key for good
//	UNAVAILABLE            may never show
//
// Workers read their own keys and each other's. A read that begins after an
// acknowledgement, or after another read, must not show less: that would be stale.
// Counters lie between the increments acknowledged and those sent. Every command is
// answered within AnswerWithin, unless its node was made unable to. On slow links it gets the time of a recovery.
//
//	moving    through the forwarding ports, to another node when one fails, as a
//	          client library with several addresses does; the longest time
//	          without a success is the gap
//	routed    through the cluster ports, following MOVED
//	staying   with one node, to see what it says when it is cut off
//	loose     with one node, at ANY and ONE, each key once
//
// After each fault has healed the workers rest, and every key is read from every
// node: at QUORUM, at ALL, and at ONE, which by then shows the same everywhere. What
// was acknowledged at ANY or ONE must be there at ALL. What is missing is lost.
//
// The network: the test moves into namespaces of its own and is the router between
// one network namespace a node. A cut is a rule there that drops what one node sends
// to another, silently and in one direction; a slow link is a rule that hands it to a
// Relay instead. The clients still reach all nodes. A node's disk is a small file
// system in memory. Namespaces and mounts end with their processes and leave nothing
// behind. Where they cannot be made (it takes root) all nodes are on loopback and
// what needs them is left out, visibly; REQUIRE_TOOLS=1 makes that a failure.
//
// A node whose clock is wrong runs a binary built with tag clockoffset, which takes
// CLOCK_OFFSET from its environment.
//
// TestDatacenters has two datacenters with relays between them, 60 ms apart, measures what each level costs from each, cuts them
// off from each other, has both write at LOCAL_QUORUM, and looks that they agree once they hear each other.
//
// TestSecondDatacenter follows the recipes of docs/datacenters.md under load, and checks every acknowledged write after each of them.
//
// TestSplit has two sides of a split write to the same hashes and sets at ONE. The History of each element says what it may show afterwards:
// what its newest write made, or either of two that crossed.
//
// TestCarts has two sides of a split add items to the same carts at sloppy quorum. Keys that keep siblings must lose no item, and keys where the
// last write wins must lose some.
//
// TestDocumentsMerge has two sides of a split edit the same JSON documents and Bloom filters, and checks the result on every replica.
//
// TestTracking reads through the caches of go-redis and rueidis at every node. A copy may be out of date for as long as a node takes to notice that
// it has lost others. Clients whose own node does not answer cannot be told anything until it does.
//
// TestLinear records histories at LINEAR during faults and ring changes, and package linear checks them. TestQuorumIsNotLinear does the same at QUORUM
// with plain-transactions, and must find a violation. TestFailoverGap measures how long LINEAR writes stop when their primary fails.
//
// TestTransactions runs transfers and list appends over several slots during faults, and package serial checks them. TestMultiBySlotIsNotAtomic must find
// violations with the same checks. TestLockedAfterKill measures how long keys stay locked. TestHotKeys has 50 clients on ten keys.
//
// TestEndurance runs BullMQ, a cache, transfers, a stream, documents and reads of cold data at once, on five nodes with a tier, through
// faults and backups. No acknowledged write may be lost, and the nodes' use of resources must not grow in the second half.
//
// TestOnceThroughKills and TestOnceOverCutLink run INCR, LPUSH and BRPOP at QUORUM. No command may fail, get lost or run twice.
//
//	KILLS         kills in TestOnceThroughKills (30; 2 with -short)
//	CUT_ROUNDS    rounds of 20 commands for each client in TestOnceOverCutLink (100; 5 with -short)
//	CHAOS         all faults in turn for so long instead of once, "30m"
//	CHAOS_NODES   sizes of the clusters (3,5; 3 with -short)
//	CHAOS_ONLY    only these faults, "kill,cut"
//	HINTS         keys of TestHints (100000; 4000 with -short)
//	DCS_CALLS     calls of a kind in TestDatacenters (200; 15 with -short)
//	LINEAR        how long TestLinear runs, "30m"; without it the three tests of LINEAR are skipped
//	TRANSACTIONS  how long TestTransactions runs, "30m"; without it TestMultiBySlotIsNotAtomic and TestLockedAfterKill are skipped too
//	ENDURANCE     how long TestEndurance runs, "1h"; without it that test is skipped
//	HOT_TRANSFERS transfers of each client in TestHotKeys (100; 10 with -short)
//	GAP_TRIALS    trials of each fault in TestFailoverGap and TestLockedAfterKill (5)
//	SPLIT         seconds of TestSplit (60; 10 with -short) and of TestCarts (60)
//	TRACKING      how long TestTracking goes on, "10m" (each fault once)
//	SENTINEL_TRIALS trials of each fault in TestSentinel; without it that test is skipped
//	SEED          of the random choices; printed
package chaos
