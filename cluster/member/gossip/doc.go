// Package gossip tells a node which other nodes are alive, where they are, and at which epoch of the ring. It wraps
// hashicorp/memberlist, which is SWIM (Das, Gupta, Motivala 2002) with the Lifeguard extensions (Dadgar, Phillips, Currey 2018).
//
//	memberlist ── probes, suspicion, refutation, push/pull ──> up / down, meta bytes
//	own pings ─── does it answer this node? ────────────────┐
//	ReportLink ── health of the peer links, from outside ───┤
//	meta ──────── whom the others cannot talk to ───────────┼─> table ─> judge ─┬─> Alive(id)   wait-free
//	HoldDown ──── how often it failed recently ─────────────┘                   ├─> View, OnChange
//	                                                                            └─> own meta
//
// The table and its method judge are the failure detector (detector.go). A member is in one of four states:
//
//	Alive    memberlist has it up and no source objects: the data path may use it
//	Suspect  memberlist has it up, but there is a Doubt: the data path does not use it
//	Dead     memberlist found it dead: no node gets an answer from it
//	Left     it said goodbye
//
// Alive(id) is State == Alive. memberlist's own suspicion changes no state until it ends in death, because memberlist does not
// report it. memberlist's verdict of death is put off while the member's link is up: for 10 seconds, and then while the link is busy.
//
// Invariant: the votes of other datacenters take no member of this datacenter out of Alive. See Member.CutOff.
//
// Invariant: a source can only take a member out of Alive. A member is alive when memberlist has it up AND it has answered this
// node since it came up AND its link is not down AND no majority of the others fails to hear it AND it is not held down. So packets
// that a node sends do not revive it if it cannot hear: memberlist alone would bring it back with each of its messages.
//
// Invariant: a listener sees each member as a sequence of lives. View.Since gives Down and then Up for a restart, and for a failure
// and recovery between two views. So a slow listener misses views, but no Down or Up.
//
// Meta bytes, at most 512 (memberlist's bound); integers are big-endian:
//
//	version u8 = 1 | flags u8: 1 leaving, 2 settled, 4 waiting, 8 * sickness, 64 disk full | incarnation u64 | epoch u64 | ring hash u64 | load u32 | weight u32
//	client, forward, peer: each  n u8 | host (n bytes) | port u16     n = 0: the host before; n = 255: none, no port
//	rack, dc:              each  n u8 | text
//	reserved:              n u8 (at most 2) | n x u32                 sent empty, and skipped
//	unheard:               n u8 (at most 16) | n x node u64           up in memberlist, but the sender cannot talk to them
//	lineage u64                                                       may be absent: none
//	one-slot databases u16                                            the same
//	name, version:         each  n u8 | text                          the same; these three fields end where the space ends
//	admin:                       an address as above
//	replaces, with the flag 128: length u8 | text
//	replica:                     an address as above                  n = 0: the host of client; absent if it is empty and last
//	options u8                                                        1: no cluster commands; absent if it is 0 and last
//	placement u8                                                      absent if 0
//	what follows is of a later version, and is skipped
//
// With long addresses, a node that has any field after admin first leaves fields of the description empty. If that is
// not enough, the text of replaces is "#" and the first 8 bytes of its SHA-256 in hex. Last of all, the list of unheard nodes is cut.
//
// An ack carries version u8 = 1 | incarnation u64, a goodbye version u8 = 1 | kind u8 = 1 | node u64 | incarnation u64. missing.go and
// echo.go have the other packets.
//
// Settings, what they cost and how long detection takes are argued in docs/design/network.md#gossip.
//
// This package never decides who owns a partition: the epoch and hash that it carries only say that there is a newer ring to fetch.
// Nor does it detect failed operations: those have deadlines of their own.
package gossip
