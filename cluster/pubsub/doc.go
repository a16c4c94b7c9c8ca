// Package pubsub carries published messages between the nodes of a ring. Nodes tell each other how many of their clients have subscribed to
// which names, so a message goes only where somebody listens.
//
// # Notices
//
// Everything travels in wire.Notices. Those from one node to another form a stream: they are numbered (Header.ID), and Header.Asker is the
// incarnation of the sender. The receiver takes only the next number, or a begin. The sender repeats what a status does not confirm. So a
// message arrives once and in order, also while the route changes. Statuses have no number.
//
//	what       body
//	1 interest flags u8 | (topic u8 | uvarint clients | uvarint whole | uvarint length | name)*
//	           flags: 1 the list or the change ends here, and the receiver shall send a status
//	           the name of topic 4 is the sender's notify-keyspace-events,
//	           and the name of topic 5 is its scope: 2,048 bytes, in which slot s is bit s%8 of byte s/8
//	2 begin    (topic u8 | uvarint number | uvarint length | name)*: the latest dropped message of each subscription; topic 0: of any
//	           the sender's whole list follows
//	3 status   flags u8 | sent | last | attempt | life | received | echo | ignored, all uvarints: see type status
//	           flags: 1 a probe, 2 a gap
//	4 message  flags u8 | topic u8 | uvarint length | name | [id u64] | [hlc u64] | payload to the end
//	           flags: 1 a keyspace event, 2 it has an id, 4 a Spare, 8 a Substitute
//	           16 it has the hlc of its write, 32 that write is contested, 64 it is spanning
//	5 piece    flags u8 | the next bytes of a long message
//	           flags: 1 the message begins, 2 it ends
//	6 question u64: the id of a round
//	7 answer   u64: that id
//	8 relay    receiver u64 | incarnation u64 | number u64 | what u8 | body: a notice that a third node shall pass on
//	9 relayed  sender u64 | the same: that notice, from the third node
//
// A change of the list is sent at once. A node that lacks a peer's list sends that peer every message.
//
// # Subscribing
//
// A client is told that it has subscribed when all reachable nodes that follow the name know (Told.Wait).
// So it gets what is published anywhere after that. A client that unsubscribes waits likewise, and gets its messages meanwhile.
//
// # Order
//
// A publisher's node asks for a confirmation that its messages have arrived, by a probe (Delivery). A subscriber's node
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
// Publish never waits. A node drops its queue for a peer that is unreachable for long, or far behind. Invariant: a subscription that may have
// missed a message is passed to User.Missed. docs/design/fanout.md#lost-messages lists the cases, and the one exception.
//
// The User may send a message from two nodes under one ID, and must then deliver only one of them.
//
// Messages above 128 KiB travel in pieces, since a link lets short frames overtake long frames.
package pubsub
