// Package pubsub carries published messages between the nodes of a ring. Nodes tell each other how many of their clients have subscribed to
// which names, so a message goes only where somebody listens.
//
// # Notices
//
// Everything travels in wire.Notices. Those from one node to another are numbered from 1 (Header.ID), in the order in which they are sent, and
// Header.Asker is the incarnation of the sender. The receiver drops what is older than the latest that it has seen. So a message arrives at most
// once, and in order, even while a connection is replaced by another.
//
//	what       body
//	1 interest flags u8 | (topic u8 | uvarint clients | uvarint whole | uvarint length | name)*
//	           flags: 1 this begins the list anew, 2 the list ends here, 4 the sender waits for word that this has arrived
//	           the name of topic 4 is the sender's notify-keyspace-events,
//	           and the name of topic 5 is its scope: 2,048 bytes, in which slot s is bit s%8 of byte s/8
//	2 again    nothing: the receiver shall send its whole list
//	3 heard    u64: the latest number that has arrived
//	4 message  flags u8 | topic u8 | uvarint length | name | [id u64] | [hlc u64] | payload to the end
//	           flags: 1 a keyspace event, 2 it has an id, 4 a Spare, 8 a Substitute
//	           16 it has the hlc of its write, 32 that write is contested, 64 it is spanning
//	5 piece    flags u8 | the next bytes of a long message
//	           flags: 1 the message begins, 2 it ends
//	6 question u64: the id of a round
//	7 answer   u64: that id
//
// A change of the list is sent at once. A gap in the numbers means that notices were lost: the receiver forgets what it knows
// and asks for the whole list. Losses at the end show no gap, so the sender repeats its list until it hears that the list has arrived.
//
// # Subscribing
//
// A client is told that it has subscribed when all reachable nodes that follow the name know (Told.Wait).
// So it gets what is published anywhere after that.
//
// # Order
//
// A publisher's node asks for a confirmation that its messages have arrived, by an empty change of its list (Delivery). A subscriber's node
// asks all nodes for the messages of their open writes (Exchange.BeginRound).
//
// # Shard channels
//
// A node's scope is the set of slots whose shard channels it follows. For other slots it is sent only the subscribers in Interest.Whole.
// The scope is usually the slots that the node holds. A node that uses any other shard channel follows all slots, until it has used none
// for five minutes. A list without a scope asks for all slots.
//
// Invariant: a publisher leaves a node out only if the slot is in the publisher's scope, and that node has confirmed the scope. So delivery
// does not depend on the nodes agreeing on the ring, or on which replicas are up.
//
// # Losses
//
// Nothing is sent again. A message is lost for a node to which there is no link or whose queue is crowded, and for one that does not know
// notices. Publish never waits. The User may send a message from two nodes under one ID, and must then deliver only one of them.
//
// Messages above 128 KiB travel in pieces, since long messages are overtaken by short ones. Those above 16 MiB are sent whole, because many
// pieces would fill the queue that operations need; later messages of the same publisher may overtake them.
package pubsub
