// Package wire defines the messages between nodes and their bytes. It is pure: no I/O, no clock; compression is a function of the
// bytes.
//
// # Requests
//
//	request   sent by                                         sent to
//	Read      the coordinator of a read, or of a write that   replicas of the slot; with Hints, fallbacks
//	          reads first, to gather their rows
//	Write     the coordinator, with the whole rows that it    all replicas at once; with For, a fallback
//	          stored; later write-back, repair, hints          that keeps them as hints for that replica
//	Forward   a node that does not run a client's operation   a replica for reads, the primary for writes
//	Ask       a node that counts or scans keys                every node, about many slots
//	Compare   a new owner that copies a partition, or an old  an old owner, a new one: their hash trees of the
//	          one before it deletes its rows                  partition
//	Fetch     a new owner that copies                         an old owner: the rows of ranges that differ
//	Prepare   the leader of a register, or a new owner        the owners: see package register
//	Accept    the leader of a register                        the owners
//	MultiRead the node of a client that reads many slots      replicas of these slots
//	MultiStep the coordinator of a transaction over slots     replicas of these slots
//	Recall    the leader of a register, or a new owner        the owners: their receipts
//
// ReadReply, WriteReply, ForwardReply, Answer, Compared, Fetched, Promise, Accepted, MultiReadReply, MultiStepReply and Recalled answer them.
// Remind has no reply. Ring carries messages about the ring itself, and
// Notice those of package pubsub, and that replies will be late (package dynamo); they have no reply.
// A request is answered at most once. The network may repeat, delay, reorder and lose requests and replies. So a
// missing reply says nothing, and a repeated Write does no harm, since rows merge.
//
// A reply repeats the request's Partition, ID and Asker. ID names the request at the asking node, and Asker is that node's
// incarnation. A restarted node begins its IDs anew, and recognizes replies to its earlier life by the incarnation.
//
//	coordinator (primary)          replica            replica that is behind
//	   | Read Compare, digest 7a --->|                            |
//	   | Read Compare, digest 7a -------------------------------->|
//	   |<--- ReadReply Same {1} -----|                            |
//	   |<--- ReadReply Rows {its older row} ----------------------|
//	   | merge, evaluate, stamp, store                            |
//	   | Write client, rows -------->|                            |
//	   | Write client, rows ------------------------------------->|
//	   |<--- WriteReply OK ----------|   the level is met: reply to the client
//	   |<--- WriteReply OK ---------------------------------------|
//
// # What a reply means
//
//	status       to         means
//	OK           Compare    Body is the comparison with what the replica has, as durable as the policy says
//	             Fetch      Rows are all that the replica has in the range, up to Next
//	             Read       Same and Rows are all that the replica has of the keys, as durable as the policy says
//	             Write      an ack: the rows, or greater ones, are as durable there as the policy says
//	             Forward    Body is the reply for the client; the rows that it shows meet the requested level
//	Shadowed     Write      stored, but no ack: Rows hold a greater stamp of another writer
//	Unable       Read Write a row that it needs cannot be read: this replica has failed for these keys
//	Epoch        all        the request's epoch is older than the partition's stage allows, or newer than the replica
//	                        knows; the reply's Epoch says which. The older of the two fetches the ring and asks again
//	NotReplica   all        by its ring the node is no replica of the partition
//	Overloaded   all        not begun: the queues are full
//	Expired      all        not begun: Budget was used up while it waited, or the Limit of a Forward has passed
//	Drift        Write      HLC is further ahead of the receiver's clock than it accepts; nothing was stored
//	             Forward    the same
//	Full         Write      nothing was stored: no room, or no more hints are taken
//	NoHint       Read       the fallback holds no hint of the keys, so its answer counts for nothing
//	NotCopied    Read       a new owner that has not begun to copy the partition: it will hold what the old owners hold
//	Locked       Read Write the rows do not count, because of a transaction or a higher ballot; those of a Write are stored,
//	                        unless it is tentative
//	Unreachable  Read Forward Ask: like Unable, because the storage tier does not answer
//	Unavailable  Forward    nothing was stored anywhere; Count says how many replicas there were of how many needed
//	Timeout      Forward    the outcome is unknown; Count says how many had acknowledged
//	Level Error  Forward    refused, nothing was stored; Body is the text of the error
//
// Every status but OK is a failure of that replica, never an answer about the data. With Shadowed the replica has stored the rows,
// with Timeout it may have.
//
// Every message carries the sender's epoch and clock, which the receiver checks first:
//
//   - It refuses an epoch that its stage of the partition does not allow, except in a Ring message, which takes nodes to another
//     epoch. A newer epoch tells it to fetch the ring.
//   - It moves its own clock up to HLC, or refuses the message if HLC is beyond the accepted drift.
//
// Budget counts from the arrival of the request, so that a receiver does no work for requests that have timed out.
//
// # Frames
//
// Big-endian. A connection is a sequence of frames; Next splits it.
//
//	 0          4         5      6       7          8
//	+------------+---------+------+-------+----------+
//	| length u32 | version | kind | flags | reserved |   length: of all that follows it
//	|            |    1    |      |       |    0     |   flags: 1 the body is packed
//	+------------+---------+------+-------+----------+
//	 8           16        24       32          40           44              46
//	+-----------+---------+--------+-----------+------------+---------------+--------+-------------+
//	| epoch u64 | hlc u64 | id u64 | asker u64 | budget u32 | partition u16 | body   | crc32c u32  |
//	|           |         |        |           |     ms     |               |        | of all that |
//	+-----------+---------+--------+-----------+------------+---------------+--------+-------------+
//
// Bodies, where n is a uvarint, "bytes" is n and as many bytes, and ? says that a flag tells whether it is there:
//
//	Read        slot u16 | flags u8 | ballot ? | n keys
//	  flags     1 compare, 2 hints, 4 few, 8 and 16 the guard, 32 each key begins with sum u64 and witness bytes
//	  key       shape u8 | db u8 | name bytes | digest u64 ? | rest u64 ? | string stamp ? | n subs, each bytes ? | n ranges ?
//	  shape     1 whole, 2 subs follow, 4 digest follows, 8 count, 16 ranges follow, 32 they have low and high, 64 rest follows,
//	            128 string follows
//	  range     from bytes | to bytes | low bytes ? | high bytes ?
//	ReadReply   status u8 | same bytes | n rows | n dissents ?
//	  status    plus 128 if dissents follow
//	  dissent   index of the key n | empty u8 | witness bytes
//	Write       slot u16 | reason u8 | flags u8 | last hlc u64 | stamp | for u64 ? |
//	            born hlc u64 ? | receipt ? | commit ? | n rows | record ?
//	  reason    plus 128 if it relies on the permission to write, plus 64 if it is tentative and born follows
//	  flags     1 tell when shadowed, 2 for follows, 4 the level counts this hint, 8 receipt follows, 16 commit follows, 32 guarded,
//	            64 it adds no data
//	  commit    linear u8 | n receipts
//	  receipt   origin | reply bytes
//	  origin    node u64 | incarnation u64 | id u64
//	  stamp     hlc u64 | node u64 | incarnation u64
//	WriteReply  status u8 | n rows
//	Forward     slot u16 | flags u8 | read level u8 | write level u8 | sloppy u8 | limit hlc u64 ? | origin ? | try ? | body to the end
//	  flags     1 write, 2 limit follows, 4 origin follows, 8 run it as a transaction, 16 try follows, 32 relay
//	  try       born hlc u64 | number u32
//	ForwardReply  status u8 | flags u8 | count ? | body to the end
//	  flags     1 count follows
//	  count     have u8 | need u8 | of u8 | length of dc u8 | dc
//	Ask         what u8 | body to the end
//	Answer      status u8 | body to the end
//	Notice      what u8 | body to the end
//	Ring        reserved u8, 0 | body to the end
//	Compare     reserved u8, 0 | body to the end
//	Compared    status u8 | body to the end
//	Fetch       from bytes | to bytes | limit u32
//	Fetched     status u8 | next bytes | n rows in all, by runs of one slot
//	  run       slot u16 | n rows, not 0. The next run is of another slot
//	Prepare     ballot
//	  ballot    counter u64 | node u64 | incarnation u64
//	Promise     status u8 | linear u8 | ballot | version | n entries
//	  version   ballot | number u64
//	  entry     stamp | last hlc u64 | slot u16 | span ? | commit | n keys, each db u8 and name bytes | n rows | record ?
//	  span      id stamp | prepared u8 | home slot u16 | until hlc u64 | n slots, each u16. Bit 15 of the entry's slot announces it
//	  record    see Record. Bit 14 of the slot of a Write or an entry announces it
//	Accept      flags u8 (1 sync, 2 decisive, 4 fenced) | version | n stamps | n entries | if decisive: n (asker u64 | id u64 | bytes)
//	Accepted    status u8 | ballot | number u64 (highest bit: stored)
//	Remind      reserved u8, 0
//	MultiRead   guarded u8 | n slots, each: slot u16 | flags u8 (1 states, 2 elements) | n keys, each db u8 and name bytes
//	            | with elements: bytes for each key
//	MultiReadReply  status u8 | n slots, each digest u64 and states bytes
//	MultiStep   flags u8 (1 last) | home slot u16 ? | attempt stamp | patience, lasts, delay: each ms u32 | n steps | n drops, each stamp and slot u16
//	  step      kind u8 (1 lock, 2 compare, 7 overwrite) | slot u16 | n keys, as in a Step | for kind 2: a digest u64 of each key
//	  step      kind u8 (3 apply, 4 check, 5 propose, 6 vote, 8 clock) | slot u16 | peer u64 | has entry u8 | entry ?
//	            | for kinds 4 and 5: token u64, and a note of each key as in a Step | for kind 6: carried
//	  carried   hlc u64 | version | n kept stamps | n entries
//	MultiStepReply  status u8 | n results
//	  result    flags u8 (1 done, 2 first, 4 crowded, 8 has carried) | carried ? | n
//	            | if n is not 0: token u64 | lender stamp | disowned hlc u64 | n digests u64 | n lent keys, each bytes
//	Recall      origin | born hlc u64
//	Recalled    status u8 | found u8 | horizon hlc u64 | body to the end
//	row         shape u8 | db u8 | name bytes ? | sub bytes ? | row bytes
//	  shape     1 a database row: no name and no sub, 2 sub follows
//	  row       as package object encodes it, with its own checksum; empty for none
//
// A Step of a transaction over several slots (package span) is the body of a Forward, and its StepReply is the body of the ForwardReply:
//
//	Step        0x00 0xfe | kind u8 | flags u8 | id stamp | token u64 | lock, for kind 1 | change, for kinds 3 and 4
//	  kind      1 lock, 2 check, 3 prepare, 4 commit, 5 outcome, 6 finish, 7 release, 8 forget
//	  flags     1 last, 2 the transaction may write
//	  lock      age stamp | patience ms u32 | lasts ms u32 | max bytes u32 | n keys, each db u8, name bytes and refs bytes
//	  change    delay ms u32 | entry, with a span | for each key of the entry: leftovers u8 | n owns, each sub bytes and a stamp
//	StepReply   verdict u8 | flags u8 | n | if n is not 0: token u64 | lender stamp | disowned hlc u64 | n lent keys, each bytes
//	  verdict   1 done, 2 settled, 3 lost, 4 running, 5 large, 6 alone
//	  flags     1 enough, 2 first
//
// Package object encodes refs and lent keys: see object.AppendRef and object.AppendLent.
//
// A body longer than 4 KiB is packed, as an S2 block, when that saves at least an eighth of it. The checksum is of the packed
// bytes. A packed body of n bytes may hold 256 KiB + 256 n bytes, and never more than MaxFrame; this is checked before memory is
// taken for it. What packs even better is sent as it is.
//
// Invariant: one message has one unpacked frame of its own. Decode refuses every other: lengths and counts that are not in their shortest
// form, flags that announce something empty, bytes left over.
//
// Invariant: no memory is allocated because of a declared length alone. Every count is checked against the remaining bytes (and
// MaxRows, MaxKeys or MaxElements), every length of a packed body against the length of its packed bytes. FrameLen returns the
// declared length of a frame; readers take memory as bytes arrive.
//
// # Batches
//
// A frame of kind 0x3f is a batch. It has items in place of the header and the body, is never packed, and is at most 8 KiB long:
//
//	batch  length u32 | version | 0x3f | 0 | 0 | items | crc32c u32
//	item   kind u8 | length of the body u16 | header: bytes 8 to 45 of a frame | body
//
// An item is a Read, a Write, a Forward or a reply to one of these. A Batcher makes a batch when a second such message of at most 1 KiB follows
// the first. A batch declares no counts: a Decoder counts the items of each kind, and then allocates their messages together.
//
// # What the receiver may trust
//
// Decode verifies every row: its format and checksum by object.CheckRow, that it decodes as the declared kind of row, and that it
// has no local fields. So the receiver's own decoding cannot fail. The receiver checks what depends on the ring (partition against
// slot, levels, epochs), and that rows are of keys that it asked for. A decoded message owns the frame's bytes.
//
// # Errors
//
// ErrVersion, ErrCorrupt and ErrTooLarge mean that the position in the stream is lost: close the connection. ErrUnknown and
// ErrMalformed mean that the peer does not follow the protocol: close the connection and log why. ErrRow means that a row was
// damaged before it was sent. The stream is intact, so drop and count the message; otherwise one bad row would close the link again
// and again. The asking node gets no reply.
//
// # How the format may change
//
// Kinds, statuses, reasons, flags and versions are permanent: new ones are appended, and none changes its meaning or is reused. The
// first five bytes of a frame, length and version, are the same in all versions.
//
// An addition does not change Version, which has always been 1. A receiver closes the connection on a kind, flag or status that it does
// not know (ErrUnknown). So each addition belongs to a FeatureLevel, and is sent only to peers that announce at least that
// level. Version is for a change of the frame itself.
//
// To add a message, write its type with Kind, bodySize, appendBody and a decode function, and give it a number and a row in kind.go.
// The row says whether it is a request, how it is refused, and whether it expires: epoch checks, parking and the dropping of late
// requests follow from that. Package peer knows no kind of message. Then add its handler to dynamo.Partition.Receive if it concerns
// a partition, or else to the node, and an example to the golden test.
//
// Kinds from 0x40 on are reserved for the transport: handshakes and pings. They are no Messages: Decode refuses them, and Control
// decodes their frames, whose header is zero. The byte after the flags is reserved and 0.
//
// The files under testdata hold the bytes of every kind, so tests notice any change.
//
// # What this package is not
//
// It is not the transport (package peer). It does not know the commands in Forward.Body, nor the bytes of rows (package object).
package wire
