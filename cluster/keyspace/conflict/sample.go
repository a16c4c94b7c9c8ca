package conflict

import (
	"fmt"
	"log/slog"
	"unicode/utf8"

	"github.com/rondokv/rondo/datatype/object"
)

// maxNameBytes is how much of a key, field or member is logged.
const maxNameBytes = 128

// sample is a discarded write that waits to be logged.
type sample struct {
	keyspace *keyspace
	attrs    []slog.Attr
	skipped  uint64 // discarded writes of the keyspace between the previous sample and this sample
}

// describe returns the attributes of a log line. They share no memory with the arguments.
func describe(keyspace string, key object.KeyRef, loss *object.Loss) []slog.Attr {
	attrs := []slog.Attr{slog.String("keyspace", keyspace), slog.Int("db", int(key.DB)), slog.String("key", shorten(key.Name))}
	if len(loss.Sub) > 0 {
		attrs = append(attrs, element(loss.Sub))
	}
	attrs = append(attrs, slog.String("discarded", loss.Kind.String()), slog.String("winner_stamp", loss.Winner.String()))
	if loss.Kind != object.LostExpiry {
		attrs = append(attrs, writer("winner_node", loss.Winner))
	}
	return append(attrs, slog.String("loser_stamp", loss.Loser.String()), writer("loser_node", loss.Loser), slog.Int("loser_bytes", loss.Bytes))
}

func writer(attr string, s object.Stamp) slog.Attr {
	return slog.String(attr, fmt.Sprintf("%016x", uint64(s.Node)))
}

// element names the element with this sub.
func element(sub []byte) slog.Attr {
	switch name := sub[1:]; sub[0] {
	case object.SubHashField:
		return slog.String("field", shorten(name))
	case object.SubSetMember, object.SubZSetMember:
		return slog.String("member", shorten(name))
	default: // an element of a list has no name
		return slog.String("position", fmt.Sprintf("%.*x", maxNameBytes, name))
	}
}

// shorten is escape for names of any length. It cuts a long name between two characters, and appends the full length.
func shorten(name []byte) string {
	if len(name) <= maxNameBytes {
		return escape(name)
	}
	end := maxNameBytes
	for end > maxNameBytes-utf8.UTFMax+1 && !utf8.RuneStart(name[end]) {
		end--
	}
	return fmt.Sprintf("%s... (%d bytes)", escape(name[:end]), len(name))
}

// escape returns bytes as valid UTF-8, which labels of metrics and logs in JSON need. Text stays as it is. Other bytes and ASCII
// control characters become \xNN, and a backslash is doubled, so different inputs give different results.
func escape(b []byte) string {
	out := make([]byte, 0, len(b))
	for len(b) > 0 {
		r, n := utf8.DecodeRune(b)
		switch {
		case r == '\\':
			out = append(out, `\\`...)
		case r < ' ' || r == 0x7f || r == utf8.RuneError && n == 1:
			out = fmt.Appendf(out, `\x%02x`, b[0])
		default:
			out = append(out, b[:n]...)
		}
		b = b[n:]
	}
	return string(out)
}
