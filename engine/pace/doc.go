// Package pace shares busy processors and disks between requests and work in the background.
//
// Go's scheduler has no priorities, and polls the network only when no goroutine can run, or every 10 ms. So a compaction that calls
// runtime.Gosched still keeps new requests waiting that long. A Worker waits in the poller instead, like a connection:
//
//	poll | requests, log, replies | workers | poll | requests, log, replies | workers | ...
//
// The workers together then run for a share of the time that they had to wait. While a processor is idle they hardly wait.
//
// The share grows as the write buffer or level 0 fills. See docs/design/storage.md#sharing-a-processor.
//
// # Rests
//
// While commands wait for a processor, a throttled worker sleeps between its turns. Its duty, the share of the time for which it runs, then
// falls to the least that its backlog needs. The same holds while the reads of commands wait for the disk: see DiskCongestion.
package pace
