// Package stress runs clients against a harness.Ring, and checks their replies with package ledger. A whole test can be this short:
//
//	ring := harness.StartRing(t, 3, harness.Options{})
//	l := stress.New(t, ring)
//	keys := stress.NewKeys(l)
//	l.Go(stress.Spec{Route: stress.Failover, Pace: time.Millisecond}, keys.Writer(10, 2))
//	ring.Nodes[0].Kill()
//	l.AwaitProgress(100)
//	ring.Revive()
//	l.Audit()
//
// A Load runs workers. Each Worker repeats a step at its pace, and sends the commands along its Route. The load counts the outcomes by
// phase, group, kind and node. An error reply that no fault explains fails the test.
//
// A workload makes steps, checks each reply that it can, and adds an audit, which reads everything while the workers rest:
//
//	Keys       overwrites and increments at QUORUM: no lost write, stale read or refused write that shows
//	Scribbles  writes at ANY and ONE, which must arrive
//	Once       INCR, LPUSH and BRPOP, each of which takes effect once
//	Queue      a reliable queue with BLMOVE, which loses no job
//
// Any workloads can share a load. Bulk writes or reads many keys in pipelines, and Client is a single connection.
package stress
