package resp

import (
	"strings"
	"testing"
)

func TestDiscarderCountsCommands(t *testing.T) {
	long := strings.Repeat("x", 100_000)
	for text, want := range map[string]struct {
		commands int
		end      string
	}{
		"PING\r\n":                       {1, ""},
		"SET a b\nGET a\n":               {2, ""},
		"\r\n":                           {0, ""},
		"*2\r\n$3\r\nGET\r\n$1\r\nx\r\n": {1, ""},
		"*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$100000\r\n" + long + "\r\n*1\r\n$4\r\nPING\r\nPING\r\n": {3, ""},
		"*0\r\n*-1\r\n": {0, ""},
		"*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nquit\r\n": {1, "+OK\r\n"},
		"QUIT\r\n":               {0, "+OK\r\n"},
		"*x\r\n":                 {0, "-ERR Protocol error: invalid multibulk length\r\n"},
		"*1\r\n:3\r\n":           {0, "-ERR Protocol error: expected '$', got ':'\r\n"},
		"*1\r\n$99999999999\r\n": {0, "-ERR Protocol error: invalid bulk length\r\n"},
		long:                     {0, "-ERR Protocol error: too big inline request\r\n"},
		"*1\r\n$4\r\nQU":         {0, ""},
	} {
		for _, piece := range []int{1, 3, 7, 4096} {
			var r Discarder
			commands, end, held := 0, "", 0
			for left := text; left != "" && end == ""; {
				n := min(piece, len(left))
				more, e := r.Discard([]byte(left[:n]))
				commands, end, left = commands+more, e, left[n:]
				held = max(held, len(r.buf))
			}
			if commands != want.commands || end != want.end {
				t.Errorf("%.40q in pieces of %d: %d commands, then %q; want %d, %q", text, piece, commands, end, want.commands, want.end)
			}
			if held > MaxInline+discardKeeps+piece {
				t.Errorf("%.40q in pieces of %d: %d bytes were held", text, piece, held)
			}
		}
	}
}
