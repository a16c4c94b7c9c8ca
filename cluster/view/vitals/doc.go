// Package vitals measures a node's disk, processor and storage tier, fetches the same figures from some peers, and drives the node's sickness.Detector.
// A node without a symptom sends no message and writes nothing for this. See docs/design/network.md#sick-nodes.
package vitals
