// Package peer is the links between nodes: it carries the messages of package wire over TCP, and reports which peers can be
// reached.
//
// # Connections
//
// Each direction has its own connection. A node dials every peer for what it sends, requests and replies alike, and accepts what
// peers dial. After the handshake the accepting side writes only progress reports: single zero bytes, beneath TLS.
//
//	node 1                                                      node 2
//	sender ──> queue ──> writer ──[ out: dialed by 1 ]──> reader ──> Handler.Receive
//	Handler.Receive <── reader <──[ in: dialed by 2 ]── writer <── queue <── sender
//
// So each node decides alone when to dial, two nodes that dial at once do not conflict, and a link that works in one direction only
// is not taken for a working one.
//
// Many requests are under way at once. The core matches replies to requests.
//
// Invariant: a message is delivered at most once. Messages that waited when a connection broke are dropped, never written to the
// next one: a forwarded operation must not run twice.
//
// Short messages over one connection keep their order, and so do long ones, but short ones overtake long ones. Across connections
// there is no order, and neither is there across the lanes of a large node.
//
// # Sending
//
// Send appends the frame to the link's buffer, under the link's mutex, and wakes the writer if it sleeps. The writer first lets
// other goroutines run, which usually send more. Then it swaps the buffer for an empty one and writes all of it with one call,
// while the next buffer fills. So the busier a link is, the more messages share a call, and no message is delayed for it. The
// writer encodes and packs frames above 4 KiB itself, since senders may hold a lock. Frames above 256 KiB have a queue of their own
// and are sent in pieces, a few after each write of other messages.
//
// A short message may join the buffer's last frame: see wire.Batcher. The writer computes the checksums.
//
// The buffer is bounded in bytes; beyond the bound Send drops the message and says so. It is bounded in time too: the time that a
// request waits is taken off its budget, and a request without budget left is dropped.
//
// # Receiving
//
// A connection's goroutine hands over all messages of one read together, so that they can be stored together and wait for one sync.
// There is no queue in between: what the node does not take waits in the kernel, then at the sender. Frames are bounded by wire,
// buffers grow only as bytes arrive, and an idle connection keeps 4 KiB. Long messages are handed over on a goroutine of their own,
// one at a time for each connection. Those that wait for it are bounded in bytes; more are dropped.
//
// On a large node, the connection's goroutine only decodes, and several lanes call the handler: see lane.go.
//
// The handler can detach a call that takes long. The connection then continues on a new goroutine.
//
// ErrRow costs the message, every other error of wire the connection.
//
// # Who is up
//
// A link is up when a ping that was written to the present outgoing connection came back as a pong from the present incoming one.
// Nothing else counts. A peer that cannot hear this node never sees the ping; a peer that cannot be heard never gets its pong
// through. Both are down, as seen from both sides.
//
//	         pong                 a connection broke            pong, within DownAfter/4
//	down ───────────> up ─────────────────────────> broken ──────────────────────────────> up
//	 ^                 │                              │
//	 │   no pong for   │     cannot connect, or not   │
//	 └──── DownAfter ──┴──── within DownAfter/4 ──────┘
//
// A peer found down by silence is dialed anew, since TCP itself would take long to notice the end of a cut. A peer that connects
// with another incarnation counts as having gone down and up, even if no node noticed.
//
// At most one ping is under way. The next one goes DownAfter/4 after the last with traffic, and IdlePing after it without. After
// half of IdlePing it goes along with a pong, so an idle link needs three writes for its two pings.
// One watch serves all links. Reads and writes have no deadlines, since a stuck writer shows in a ping without an answer.
//
// Load must not look like a failure, so a late pong is excused in these cases:
//
//   - The peer sends progress reports: it is working through the messages in front of the ping, or the pong is in its queue.
//   - This node is working through the messages in front of the pong, has stood still, or is slow to run its goroutines.
//   - The peer's last answers were slow too, or bytes are moving in front of the ping or the pong. This lasts ten times DownAfter at most.
//
// Latency is averaged over pings, and so includes the time in queues.
//
// # Handshake
//
//	0x40 hello    lowest u8 | highest u8 | cluster 16 bytes | from u64 | to u64 | incarnation u64 | 0xffff | status | level u16
//	0x41 welcome  version u8 | node u64 | incarnation u64 | 0xffff | status | level u16
//	0x44 refusal  reason u8 | status ?          the status comes with RefusedRollback
//	0x46 status   status                        before each ping
//	0x47 age      generation u64                before a ping, if it has changed
//	0x48 required level u64                     once the sender requires a higher level than in its hello
//	0x42 ping     number u64
//	0x43 pong     number u64, that of the ping
//	0x45 piece    left u32 | flags u8 | data    of the frame of a long message: left bytes of it follow in later pieces
//	  flags       1 data is an S2 block
//	  status      of package rollback. In a hello or welcome, its members follow the level
//	  level       wire.FeatureLevel, after the status. The welcome has the lower level of the two sides
//	  required    u16, after the members: the level below which the sender refuses peers; 0 if it is absent
//	  claim       proof u64 | generation u64, after required. Both are 0 if they are absent
//	  passwords   length u8 | a proof for each password, after the claim of a node that waits for admission
//	  holds       u8, after the passwords: 1 if the sender holds the upgrade, plus 2 and 4 for its Protection; 0 if it is absent
//	  proof       the first bytes of HMAC-SHA-256(key, "rondo link <node> <incarnation>"), with the sender's numbers in 16 hex digits
//
// These are control frames of wire: its length, version, kind and checksum around an otherwise empty header. The dialing side says
// which versions of wire's frames it can write, the accepting side chooses one. Hello, welcome and refusal stay in version 1 for
// ever and may get longer: receivers ignore fields that they do not know.
//
// These connections are refused, counted and logged:
//
//   - of another cluster, or of this cluster before a recovery that the dialing node did not survive;
//   - with this node's own id, an id other than the intended one (addresses change hands), or an id that is no member;
//   - without a common version, or with a peer of an earlier release (ErrOldRelease; the dialing side checks this too);
//   - if the Guard finds that either node runs from an old copy of its data directory;
//   - without a common key, or of a node that waits for admission and does not meet Options.Demand;
//   - of another life of a peer whose link works, or of a new life whose generation is below one that the peer has sent.
//
// A connection of the same life replaces the existing one, of which its dialer no longer knows. Another life also ends this node's own
// connection to the life before it.
//
// # TLS
//
// With TLS, 1.3 or later, both sides show certificates signed by Options.TLS.RootCAs (for dialing nodes by ClientCAs, if given).
// The dialing side checks the certificate against the node that it wants to reach, the accepting side against the node in the hello.
// A certificate with a URI rondo://node/<id in 16 hex digits> belongs to that id alone. Any other certificate must be for servers,
// and must be valid for the host of the node's peer address, or have Options.SharedName. docs/design/network.md#links gives the reasons.
// Without TLS the handshake protects from mistakes only.
//
// # What this package is not
//
// It does not know what messages mean, which nodes should be members, or what to do about a peer that is down. It does not decide
// alone which nodes are alive: the node combines its reports with gossip.
package peer
