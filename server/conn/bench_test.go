package conn

import (
	"bytes"
	"io"
	"net"
	"strconv"
	"testing"

	"github.com/tidwall/redcon"
)

// BenchmarkRedconPing is the baseline for BenchmarkLoopback in package server: plain redcon makes the same system calls and does
// nothing else.
func BenchmarkRedconPing(b *testing.B) {
	for _, depth := range []int{1, 16} {
		b.Run(strconv.Itoa(depth), func(b *testing.B) {
			ln, err := net.Listen("tcp", "127.0.0.1:0")
			if err != nil {
				b.Fatal(err)
			}
			defer func() { _ = ln.Close() }()
			go func() {
				_ = redcon.Serve(ln, func(c redcon.Conn, _ redcon.Command) { c.WriteString("PONG") }, nil, nil)
			}()
			c, err := net.Dial("tcp", ln.Addr().String())
			if err != nil {
				b.Fatal(err)
			}
			defer func() { _ = c.Close() }()
			out, in := bytes.Repeat(encode("PING"), depth), make([]byte, depth*len("+PONG\r\n"))
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += depth {
				if _, err := c.Write(out); err != nil {
					b.Fatal(err)
				}
				if _, err := io.ReadFull(c, in); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
