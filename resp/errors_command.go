package resp

import "strings"

// quotedMax is how much of a client's bytes Redis repeats in an error.
const quotedMax = 128

// WrongArity refuses a command for its number of arguments; name as in
// Command.Name ("get", "client|kill").
func WrongArity(name string) Error {
	return Error("ERR wrong number of arguments for '" + name + "' command")
}

// UnknownCommand is the reply to args when args[0] names no command.
//
// Each argument is cut at a NUL byte and to what is left of 128 bytes, counting
// the quotes and spaces of those before it.
//
// REQUIRES: len(args) > 0.
func UnknownCommand(args [][]byte) Error {
	var tail strings.Builder
	for _, a := range args[1:] {
		if tail.Len() >= quotedMax {
			break
		}
		tail.WriteByte('\'')
		tail.WriteString(cStringMax(a, quotedMax-tail.Len()+1))
		tail.WriteString("' ")
	}
	return Error("ERR unknown command '" + cStringMax(args[0], quotedMax) +
		"', with args beginning with: " + tail.String())
}

// UnknownSubcommand is the reply when the container command exists and its
// subcommand does not; both as the client wrote them.
func UnknownSubcommand(container, sub []byte) Error {
	return Error("ERR unknown subcommand '" + cStringMax(sub, quotedMax) +
		"'. Try " + upper(container) + " HELP.")
}

// SubcommandSyntax is the reply to a known subcommand whose arguments fit none
// of its forms; both as the client wrote them.
func SubcommandSyntax(container, sub []byte) Error {
	return Error("ERR unknown subcommand or wrong number of arguments for '" +
		cStringMax(sub, quotedMax) + "'. Try " + upper(container) + " HELP.")
}

// NotSupported refuses a command that Rondo knows by name and does not serve; why says what serves instead. The name is as in
// Command.Name.
func NotSupported(name, why string) Error {
	return Error("ERR " + strings.ToUpper(strings.ReplaceAll(name, "|", " ")) + " is not supported by Rondo: " + why)
}

func upper(b []byte) string { return strings.ToUpper(cString(b)) }

// cString is b as C's %s prints it, up to a NUL, with line breaks made spaces as
// Redis does in every error.
func cString(b []byte) string { return cStringMax(b, len(b)) }

func cStringMax(b []byte, n int) string {
	return lineBreaks.Replace(string(untilNUL(b[:min(len(b), n)])))
}

var lineBreaks = strings.NewReplacer("\r", " ", "\n", " ")

// Confined is the error for a command that a RESP2 client with subscriptions
// sends: it could not tell the reply from a message.
func Confined(name string) Error {
	return Error("ERR Can't execute '" + name + "': only (P|S)SUBSCRIBE / (P|S)UNSUBSCRIBE / PING / QUIT / RESET are allowed in this context")
}

// Errors after which the connection is closed, since the next request cannot be
// found in its bytes.
const (
	ErrProtoInlineTooBig   Error = "ERR Protocol error: too big inline request"
	ErrProtoQuotes         Error = "ERR Protocol error: unbalanced quotes in request"
	ErrProtoMultibulkLen   Error = "ERR Protocol error: invalid multibulk length"
	ErrProtoMultibulkNoPwd Error = "ERR Protocol error: unauthenticated multibulk length"
	ErrProtoBulkLen        Error = "ERR Protocol error: invalid bulk length"
	ErrProtoBulkNoPwd      Error = "ERR Protocol error: unauthenticated bulk length"
)

// ProtoExpectedBulk is the reply to a request whose next argument begins with
// got instead of '$'.
func ProtoExpectedBulk(got byte) Error {
	return Error("ERR Protocol error: expected '$', got '" + cString([]byte{got}) + "'")
}
