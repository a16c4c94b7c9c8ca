package resp

import (
	"bytes"
	"strings"
	"testing"
)

func TestHeaderAgreesWithParseInt(t *testing.T) {
	for _, s := range []string{"0", "1", "9", "10", "-1", "-0", "00", "01", "", "-", "+1", " 1", "1 ", "123456789012345678",
		"1234567890123456789012", "12a", "\x00"} {
		want, ok := ParseInt([]byte(s))
		n, w, got := parseHeader([]byte("*" + s + "\r\n"))
		if got != ok || ok && (int64(n) != want || w != len(s)+3) {
			t.Errorf("%q: %d %d %v, want %d %v", s, n, w, got, want, ok)
		}
	}
}

// BenchmarkFramer measures the Framer alone, with 16 SETs of 100 bytes.
func BenchmarkFramer(b *testing.B) {
	in := bytes.Repeat([]byte("*3\r\n$3\r\nSET\r\n$9\r\nkey:12345\r\n$100\r\n"+strings.Repeat("x", 100)+"\r\n"), 16)
	lim := RequestLimits(64<<20, true)
	var f Framer
	for i := 0; i < b.N; i += 16 {
		f.Reset()
		if end, _ := f.Scan(in, &lim); end != len(in) {
			b.Fatal(end)
		}
	}
}
