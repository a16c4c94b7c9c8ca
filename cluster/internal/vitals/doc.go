// Package vitals measures a node's disk, processor and storage tier, fetches the same figures from some peers, and drives the node's sickness.Detector.
// A node without a symptom sends no message and writes nothing for this. See docs/design/network.md#sick-nodes.
//
// # Symptoms that count
//
// A full or hanging disk needs 2 consecutive samples, and an outage of the tier needs 5. A slow disk or a starved process needs 4 of 5
// samples.
//
// An outage of the tier counts only if most peers reach their tiers. The node asks them to check, because an idle peer would notice a
// shared outage up to a minute later.
//
// Delays during large operations do not count, but delays during a write stall do. A saturated node sees its syncs end late, so a sync must
// also take 30 times as long as a goroutine waits to run.
package vitals
