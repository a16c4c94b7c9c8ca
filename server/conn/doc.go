// Package conn accepts client connections, reads whole commands from them, writes to them, and enforces their limits and timeouts.
// It does not know what any command means: each batch goes to the connection's [Handler].
//
//	net.Listener -> listener (admission, TLS) -> redcon (accept loop, a goroutine for each connection) -> Conn -> Handler.Serve
//
// A [Group] holds what the connections of one server share: limits, counters and buffers.
//
// Memory grows with the bytes that a client has sent, not with the lengths that it declares. An unfinished command is limited by
// proto-max-bulk-len, client-query-buffer-limit, 64 KB for inline commands, and 10 arguments of 16 KB before AUTH. A connection
// with an account stops reading while the memory of all clients is full. After a refusal, a connection discards the remaining input, so
// that the client gets to read the error.
//
// A write waits for a slow reader, without a time limit. It is queued only for a client that sends and does not read, so that the
// connection can read on, and for a writer that holds a snapshot.
//
// A command that is unfinished for longer than the command timeout (60 s) must arrive at 1 KB/s or more, otherwise the connection is
// closed; Redis would wait for ever. Between commands only the setting timeout closes a connection. Deadlines are set rarely and checked
// when they pass, so they cost a command nothing.
package conn
