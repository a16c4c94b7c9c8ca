// Package resp holds what the Redis protocol fixes: reply values and their
// bytes, error texts, the way arguments are read as numbers and patterns, and
// the table of commands. It is pure: no I/O, clock, goroutine or lock.
//
// # Replies
//
// A [Value] is one reply, independent of the protocol version; AppendTo writes
// it as RESP2 or RESP3:
//
//	kind       RESP2              RESP3
//	Nil        $-1                _
//	NilArray   *-1                _
//	Simple     +text              +text
//	Error      -text              -text
//	Int        :n                 :n
//	Bulk       $len bytes         $len bytes
//	Array      *n elems           *n elems
//	Map        *2n k v k v        %n k v k v
//	Set        *n elems           ~n elems
//	Push       *n elems           >n elems
//	Double     $len text          ,text
//	Bool       :1 :0              #t #f
//	BigNumber  $len digits        (digits
//	Verbatim   $len bytes         =len+4 txt:bytes
//	None       (nothing)          (nothing)
//	Encoded    as it is           as it is
//
// The zero Value is not a reply: it is written as an error that says so, since
// a client that waits for a reply that never comes is harder to understand.
//
// Between nodes a reply travels in neither: AppendCompact writes it and
// ParseCompact reads it back, the same Value whatever the client speaks.
//
// # Errors
//
// An [Error] is the text of an error reply, code first and without the leading
// '-'. It is a Go error too, so parsers return it and the front door turns it
// into a reply. All texts are made in errors*.go, word for word as Redis 7.0.15
// has them where Redis has one: clients parse them.
//
// # Arguments
//
// [ParseInt], [ParseFloat], [ParseLongDouble] and [Match] accept what
// Redis accepts and nothing else.
//
// # Commands
//
// [Lookup] finds the facts of a [Command]: arity, flags, key positions,
// arguments. Those of Redis's commands, served by Rondo or not, are in
// table_gen.go, printed by tool/tablegen from a running redis-server 7.0.15.
// Those of later versions and of Rondo's own commands are written by hand in
// later.go and rondo.go. The sentences of COMMAND DOCS and HELP are Rondo's own,
// in texts.txt. Which commands are served is said by the tables of packages
// server and server/command.
//
// [Framer] finds the commands in a request stream and checks their limits;
// [SplitArgs] and [CutInline] return their arguments.
// [Decode] reads replies and is there for tests and tools.
package resp
