// Package health has a node's quick verdicts on itself and its peers, long before gossip declares a node down:
//
//	Lateness       which peers have stopped answering
//	Busy           which nodes run a large step, so that operations wait for them
//	OverloadGuard  refuses operations and requests of peers that could only time out, before any work is done for them
//	Monitor        measures the disk, the processor and the tier, for package sickness
package health
