// Package sickness decides whether a node is sick: reachable, but so much worse off than its peers that the cluster works better without it.
// Each node judges only itself, and announces its State. See docs/design/network.md#sick-nodes.
//
//	Healthy ── a lasting symptom that most peers lack ──> DiskFull, DiskSlow, DiskHanging, CPUStarved, TierUnreachable
//	   ^                                                         │ no symptom for a while
//	   └────── no peer has hints for it ────── CatchingUp <──────┘
//
// The package is pure: measurements are arguments, and time is the number of samples.
package sickness
