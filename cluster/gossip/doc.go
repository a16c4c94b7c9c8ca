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
// A member is in one of four states:
//
//	Alive    memberlist has it up and no source objects: the data path may use it
//	Suspect  memberlist has it up, but there is a Doubt: the data path does not use it
//	Dead     memberlist found it dead: no node gets an answer from it
//	Left     it said goodbye
//
// Alive(id) is State == Alive. memberlist's own suspicion changes no state until it ends in death, because memberlist does not
// report it. memberlist's verdict of death is put off while the member's link is up and busy: see SpareBusy.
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
//	keys:                  n u8 (at most 2) | n x fingerprint u32     sent empty, and ignored
//	unheard:               n u8 (at most 16) | n x node u64           up in memberlist, but the sender cannot talk to them
//	lineage u64                                                       absent from older versions: none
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
// An ack carries version u8 = 1 | incarnation u64, a goodbye version u8 = 1 | kind u8 = 1 | node u64 | incarnation u64.
//
// Settings, what they cost and how long detection takes are argued in docs/design/network.md#gossip.
//
// This package never decides who owns a partition: the epoch and hash that it carries only say that there is a newer ring to fetch.
// Nor does it detect failed operations: those have deadlines of their own.
//
// # Doubts and long addresses
//
// A member is silent if it has missed three packets and has no link. It is unheard if most other nodes, and at least two, list it as
// unreachable.
//
// Each node lists up to 16 unreachable members. A list is ignored if it names most peers or comes from a foreign node.
//
// A node announces itself in 512 bytes, which have space for a long DNS name only once. A node with the setting replace first omits its
// admin address, version and name. If that is not enough, it announces a digest of the setting. If addresses, rack and datacenter together
// exceed about 330 bytes, the node lists fewer unreachable members, but at least four.
// A ring document stores addresses of up to 255 bytes. For a longer address it has the member's IP address, which is used only until gossip
// has the name.
//
// # Hold-down
//
// An operation uses a member that is held down if its level needs that member, as ALL does. A leader also answers the member's reminders,
// so the member can drop its finished transactions.
//
// Only one member is held down, and only while all other members are up and healthy. Two unused members could be a partition's majority.
// For the same reason, a cluster with one or two replicas has no hold-down. Nodes that have left or wait for admission are ignored. Planned
// stops do not count as failures. Neither does losing most peers within 10 seconds, which means that this node was cut off.
//
// Nodes begin and end a hold-down at different times. That is harmless, because writes need the permission of the other replicas.
//
// # Finding the other nodes
//
// A node that finds its id at another address pings that address, and makes no links meanwhile. Otherwise a copied node could make peers
// refuse the original. If both are alive, a node that has never joined a peer stops. If both or neither have joined, the node that started
// later stops.
//
// Seeds are retried at least every 5 seconds until a member answers. Afterwards, unused seeds and dead members are tried at least every 30
// seconds, so the halves of a long split reunite. Dead members stay in the view for 72 hours.
//
// A stopping node sends a goodbye to every member, because memberlist reports departures and deaths alike.
//
// # Settings
//
// A probe runs every 500 ms with a timeout of 250 ms, which leaves time for three indirect probes and TCP. With up to 10 nodes, a suspicion
// lasts 2 s, or 8 s without confirmations. So a live node has time to object, and a minority still reaches a verdict. A split takes longer
// to detect, because fewer nodes confirm each suspicion.
//
// Gossip goes to 3 nodes every 100 ms, so six rounds reach 300 nodes. A full exchange every 15 s repairs missed updates. A dead node's name
// may be reused after 1 ms, so that a node can restart at another address.
//
// A node announces changed metadata at most five times a second, and its load every 10 seconds. Above 30 members, the whole cluster sends
// three load updates a second.
package gossip
