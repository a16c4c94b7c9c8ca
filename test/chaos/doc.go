// Package chaos runs clusters of real nodes under faults of machines and networks, and checks their promises meanwhile.
// Each node has a host and a disk of its own, so the tests need root: see harness.StartRingApart.
//
// A scene is a ring with a load. A workload adds its workers, audits and requirements to the scene, and faults_test.go lists the faults.
// So any workloads run together, under any faults:
//
//	s := newScene(t, 3)
//	startHistories(s, "LINEAR")
//	startQueue(s)
//	s.inject(faultsNamed("kill")[0], s.victim())
//	s.audit()
//	s.conclude(nil)
//
// TestGate runs each fault once on five nodes, under all workloads. It asserts no real time. With -short it has a kill, a split and a pause.
// The long forms run one workload harder, and check its promises about time:
//
//	TestChaos         stress.Keys and stress.Scribbles; each reply comes in time, and a client with all addresses waits at most 2 s
//	TestLinear        histories at LINEAR, which package linear checks; TestOneIsNotLinear must find a violation
//	TestTransactions  transfers and list appends over slots, which package serial checks; TestMultiBySlotIsNotAtomic must find violations
//	TestOnce...       stress.Once; no command may fail, although other nodes are killed or a link is cut
//	TestTracking      the caches of go-redis and rueidis; a copy may be out of date until its node notices that it has lost other nodes
//	TestCarts         siblings on both sides of a split lose no item, while keys where the last write wins must lose some
//	TestSentinel      five client libraries through Sentinel, beside Redis
//
// The other tests have workloads of their own:
//
//	TestSplit, TestDocumentsMerge          both sides of a split write the same hashes, sets, JSON documents and Bloom filters
//	TestHints, TestRepair                  a node catches up
//	TestSecondDatacenter                   the recipes of docs/datacenters.md
//	TestFarLink                            local levels over a distant, partial, congested, one-way or cut link; it needs /dev/net/tun
//	TestHotKeys, TestLongValues            50 clients on ten keys; small writes beside long values
//	TestFailoverGap, TestLockedAfterKill   print how long writes stop after a failure
//	TestEndurance                          applications, a tier and backups at half of the capacity; nothing is lost, and the use of resources does not grow
//
// Variables:
//
//	CHAOS             all faults of TestChaos in turn for so long instead of once, "30m"
//	CHAOS_NODES       sizes of the clusters of the long forms (3,5; 3 with -short)
//	CHAOS_ONLY        the faults of TestGate, TestChaos, TestLinear and TestTransactions, "kill,cut"
//	CHAOS_OFFSET_BIN  a rondo with the build tag clockoffset, in place of a new build
//	LINEAR            how long TestLinear runs, "30m"; without it TestOneIsNotLinear and TestFailoverGap are skipped too
//	TRANSACTIONS      how long TestTransactions runs, "30m"; without it TestMultiBySlotIsNotAtomic and TestLockedAfterKill are skipped too
//	ENDURANCE         how long TestEndurance runs, "1h"; without it that test is skipped
//	TRACKING          how long TestTracking runs, "10m" (each fault once)
//	SENTINEL_TRIALS   trials of each fault in TestSentinel; without it that test is skipped
//	KILLS             kills in TestOnceThroughKills (30; 2 with -short)
//	CUT_ROUNDS        rounds of 20 commands for each client in TestOnceOverCutLink (100; 5 with -short)
//	HINTS             keys of TestHints (100000; 4000 with -short)
//	FAR_SECONDS       seconds of each fault in TestFarLink (20; 6 with -short)
//	HOT_TRANSFERS     transfers of each client in TestHotKeys (100; 10 with -short)
//	GAP_TRIALS        trials of each fault in TestFailoverGap and TestLockedAfterKill (5)
//	SPLIT             seconds of TestSplit (60; 10 with -short) and of TestCarts (60)
//	SEED              of the random choices (1)
package chaos
