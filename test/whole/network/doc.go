// Package network is a network in memory for a bubble of testing/synctest. It carries streams as TCP does, and packets as UDP does.
//
// A Host is the network stack of one run of a process. Its faults differ as they do on real machines:
//
//	fault       open streams                            new streams   packets
//	Kill        end                                     refused       lost
//	CutPower    silent; reset once the machine is back  no answer     lost
//	Freeze      held, and delivered after the thaw      accepted      lost
//	Cut         held, and delivered after the repair    no answer     lost
//
// Invariant: one mutex guards the whole network, and no goroutine waits while it holds that mutex. So virtual time can pass.
//
// The network has delays, but no limit on its bandwidth.
package network
