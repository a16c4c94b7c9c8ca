// Package server serves clients. It accepts connections, reads commands, runs operations on keys through the cluster's node and all
// other commands through handlers, and writes the replies in the order of the commands.
//
//	conn.Group (accepts connections, reads commands, enforces limits) -> Server.admit (maxclients, protected mode)
//	   -> session.Serve (one call for each batch: all commands that one read brought)
//	      -> parse -> executor.Run ... executor.Settle -> emit -> one write
//
// # Ports and modes
//
// A connection is served in one of two modes. In cluster mode the server acts as a node of a Redis Cluster, in plain mode as a single
// Redis. Connections to the forwarding port are in plain mode. Connections to the cluster port are in cluster mode if the ring has
// several nodes and the client has not selected a database other than 0, otherwise in plain mode (session.turn). CLUSTER is
// answered on the cluster port in both modes. With Options.NoClusterCommands, that port is served like the forwarding port, and refuses CLUSTER.
//
// # Operations on keys
//
// A session parses a command on keys, checks its rights and its slot, and hands it to the connection's executor (server/executor).
// The executor chooses the path with cluster/route, and starts the operation at the node. The session keeps the order of the replies,
// counts the commands, and does the waiting of blocking commands.
//
// # Levels
//
// Each operation has a consistency level for reads and one for writes. The first of these that sets a level counts: CONSISTENCY on the
// connection, the user, the rule for the key's prefix, the server's default. AT sets a level for one command. That command runs as if
// the client had sent it alone, so statistics, MONITOR and the slow log show it without AT.
//
// # A ring of several nodes
//
// A topology.Topology says which keys this node serves and what clients are told of the ring. It is immutable, and a batch of
// commands uses only one.
//
//   - In cluster mode, a command on one slot of which this node is no replica is answered with MOVED. Clients with an old map also get a
//     MOVED now and then for keys that this node could serve (package redirect).
//   - The node forwards all other operations that another node must run: in plain mode those on keys of which this node is no replica,
//     and in both modes writes of keys whose primary is another node. The step encodes the operation (request.ForwardedOp), and
//     ForwardedParser decodes it at the other node.
//
// # One row for each command
//
// A command on keys has its row in the table of package command. Every other command, and each that is refused, has its row in
// table.go. The command's facts (arity, flags, positions of keys, documentation) come from package resp and are found by its name. New
// joins both tables into the one that dispatch uses. It returns an error that names the command if there are no facts, two rows, or a
// row that neither runs nor refuses the command.
//
// Commands that are not on keys are run by handlers:
//
//	type handler func(s *session, c *resp.Command, args [][]byte) resp.Value
//
// c has the facts of the command or subcommand ("client|kill"), and args all arguments, whose number has been checked. A handler
//   - runs on the connection's own goroutine. All earlier commands of the connection have been answered (unless its row says free),
//     and no later one has begun. It may block; then the connection waits;
//   - owns args and may keep them, since nobody changes them later;
//   - returns exactly one reply. resp.None() sends nothing. Failures are resp.Err values;
//   - may call s.closeAfterReply() and the other methods of session listed there.
//
// # Order and waiting
//
// A batch runs in order. Each operation goes as far as it can without waiting for the disk. The operations of a chunk (the batch, or
// 512 commands or about 1 MB of replies of it) then wait together. No reply is encoded before node.Finish has returned for every call
// that was started before it.
//
// In a cluster an operation may still be pending when the next one starts. The next one on the same slot then waits for it,
// unless both are reads. So a connection's commands take effect in order.
//
// # Pushes
//
// Three packages send clients messages that are not replies: push (Pub/Sub and keyspace notifications), tracking
// (CLIENT TRACKING) and monitor (MONITOR). Each session has a push.Outbox, which keeps these messages and the replies apart.
//
// # Reports
//
// Commands add to the counts of package stats. Package info turns them into INFO and the Prometheus metrics.
//
// # Limits
//
// Package conn limits requests. Replies are written as they are encoded, 256 KB at a time. A write waits for a slow reader.
// If a client keeps sending and does not read, its commands run on and their replies are queued, up to the output buffer limit and the
// memory limit of all clients. A client is disconnected beyond these limits, or if it takes no byte for the write timeout.
//
// # Failures
//
// A panic ends its connection, never the process. The command gets an error, and the earlier ones of the batch get their replies.
// Shutdown closes the listeners, lets every connection run and answer the batch that it has read, and then closes it.
package server
