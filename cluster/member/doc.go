// Package member makes a node a member of its ring and keeps it one. It connects gossip, the links, the ring documents and the
// node:
//
//	links ── Up, Down ──> gossip.ReportLink ──> Alive? ─┬─> core.PeerUp, PeerDown
//	gossip ── OnChange ─────────────────────────────────┼─> links.SetPeers
//	                                                    ├─> Tell: where clients find the members
//	                                                    └─> keeper.View
//	links ── Receive ──> core ── Send ──> links
//	keeper ── Adopt ──> core.SwitchRing, then links, clients and gossip again
//
// A State is the node before it serves. Its directory says whether the node is alone, is a founder, waits for admission, is a
// member, or has left the ring. A Membership is the node from then on. The start goes through these steps:
//
//	s, err := Open(settings, store)       read the directory, check the settings against it
//	s.Begin(ctx, addresses)               start gossip
//	s.Form(ctx, ...)                      founders only: wait until there is a ring
//	m, err := New(s, options)             start to follow changes of the ring
//	m.Connect(links)                      connect to the other nodes
//	m.Verify(ctx)                         members only: check with another member that the directory is no old copy
//	m.Await(ctx, s, ...)                  joining nodes only: wait for admission
//	m.Serve(core, epoch)                  take part in operations
//
// Invariant: the ring document is durable before the node announces it or works by it.
//
// This package has the goroutines, sockets and store. It decides little itself: packages founding, ring and epoch do, and they are
// pure.
//
// docs/design/membership.md#restarts explains how a start detects a copied or emptied directory.
package member
