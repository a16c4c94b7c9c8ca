package server

import (
	"strings"
	"testing"
)

// No text that a client chooses adds a line or a field to INFO or CLIENT LIST.
func TestClientTextStaysInItsField(t *testing.T) {
	r := newRig(t)
	c := r.dialForward()
	for _, text := range []string{"X\r\nrole:slave\r\nY z", "A:b#c d", "\xff\x01 e", "nospace", " f", strings.Repeat("g", 32) + " h"} {
		c.do("EVAL", "return {err=ARGV[1]}", "0", text)
	}
	want := "# Errorstats\r\nerrorstat_A_b_c:count=1\r\nerrorstat_ERR:count=3\r\nerrorstat_X:count=1\r\nerrorstat___:count=1\r\n"
	if got := c.do("INFO", "errorstats").Str; got != want {
		t.Errorf("INFO errorstats is %q, want %q", got, want)
	}

	const forged = "a\nid=9 b"
	for _, words := range [][]string{
		{"CLIENT", "SETNAME", forged}, {"HELLO", "2", "SETNAME", forged}, {"CLIENT", "SETINFO", "lib-name", forged},
		{"CLIENT", "SETINFO", "lib-ver", forged}, {"ACL", "SETUSER", forged}, {forged}, {"CLIENT", forged},
	} {
		if got := c.do(words...); !got.IsError() {
			t.Errorf("%q: %s", words, show(got))
		}
	}
	for _, words := range [][]string{{"CLIENT", "LIST"}, {"INFO", "everything"}} {
		if got := c.do(words...).Str; strings.Contains(got, "\nid=9") || strings.Contains(got, "role:slave") {
			t.Errorf("%q has a forged line: %q", words, got)
		}
	}
}
