package monitor

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// Redacted replaces an argument that must not be shown.
const Redacted = "(redacted)"

// Redact returns the arguments of a command for the slow log and MONITOR, with passwords replaced.
func Redact(cmd *resp.Command, args [][]byte) [][]byte {
	out := slices.Clone(args)
	hide := func(from, to int) {
		for i := from; i < min(to, len(out)); i++ {
			out[i] = []byte(Redacted)
		}
	}
	switch cmd.Name {
	case "auth":
		hide(1, len(args))
	case "hello":
		for i := 2; i < len(args); i++ {
			if resp.EqualFold(args[i], "auth") {
				hide(i+1, i+3)
				i += 2
			}
		}
	case "migrate":
		for i := 6; i < len(args) && !resp.IsKeyword(args[i], "keys"); i++ {
			switch {
			case resp.IsKeyword(args[i], "auth"):
				hide(i+1, i+2)
				i++
			case resp.IsKeyword(args[i], "auth2"):
				hide(i+1, i+3)
				i += 2
			}
		}
	case "config|set":
		for i := 2; i+1 < len(args); i += 2 {
			if isSecretSetting(resp.Lower(args[i])) {
				hide(i+1, i+2)
			}
		}
	case "acl|setuser":
		hide(2, len(args))
	case "acl|dryrun": // the arguments of its command may be passwords
		hide(4, len(args))
	}
	return out
}

// isSecretSetting reports whether the value of a setting may be a credential. It goes by the name, because a refused CONFIG SET is
// logged too, with settings that only Redis or Valkey has.
func isSecretSetting(name string) bool {
	ends := []string{"pass", "password", "auth", "secret", "-key", "user", "users", "endpoint"}
	return slices.ContainsFunc(ends, func(end string) bool { return strings.HasSuffix(name, end) })
}

// formatLine formats a command as MONITOR shows it, without the leading "+":
//
// 1700000000.123456 [0 127.0.0.1:1234] "set" "a" "b"
func formatLine(now time.Time, db int, addr string, args [][]byte) []byte {
	b := make([]byte, 0, 64+len(addr)+command.SizeOf(args)+3*len(args))
	b = fmt.Appendf(b, "%d.%06d [%d %s]", now.Unix(), now.Nanosecond()/1000, db, addr)
	for _, a := range args {
		b = append(b, ' ')
		b = appendQuoted(b, a)
	}
	return b
}

// appendQuoted quotes s as Redis does: with C escapes, and \xhh for other bytes that are not printable ASCII.
func appendQuoted(dst, s []byte) []byte {
	const digits = "0123456789abcdef"
	dst = append(dst, '"')
	for _, c := range s {
		switch escape := strings.IndexByte("\\\"\n\r\t\a\b", c); {
		case escape >= 0:
			dst = append(dst, '\\', `\"nrtab`[escape])
		case c >= 0x20 && c < 0x7f:
			dst = append(dst, c)
		default:
			dst = append(dst, '\\', 'x', digits[c>>4], digits[c&15])
		}
	}
	return append(dst, '"')
}
