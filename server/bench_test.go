package server

import (
	"bytes"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"testing"
)

// BenchmarkLoopback measures a client and the server in one process, with one connection over loopback.
// BenchmarkRedconPing in package conn is the baseline.
func BenchmarkLoopback(b *testing.B) {
	value := strings.Repeat("x", 100)
	for _, depth := range []int{1, 16} {
		for _, c := range []struct {
			name  string
			bytes func(i int) []byte
			reply int
		}{
			{"PING", func(int) []byte { return encode("PING") }, len("+PONG\r\n")},
			{"SET", func(i int) []byte { return encode("SET", "key:"+strconv.Itoa(i%1000), value) }, len("+OK\r\n")},
			{"GET", func(i int) []byte { return encode("GET", "key:"+strconv.Itoa(i%1000)) }, len("$100\r\n\r\n") + 100},
		} {
			b.Run(fmt.Sprintf("%s/%d", c.name, depth), func(b *testing.B) {
				r := newRig(b)
				fill := r.dialCluster()
				for i := range 1000 {
					fill.want("OK", "SET", "key:"+strconv.Itoa(i), value)
				}
				roundTrips(b, r.cluster, depth, c.bytes, c.reply)
			})
		}
	}
}

func roundTrips(b *testing.B, addr string, depth int, request func(i int) []byte, reply int) {
	conn, err := net.Dial("tcp", addr)
	if err != nil {
		b.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	var batches [][]byte
	for i := range 64 {
		var one bytes.Buffer
		for j := range depth {
			one.Write(request(i*depth + j))
		}
		batches = append(batches, one.Bytes())
	}
	in := make([]byte, reply*depth)
	b.ReportAllocs()
	b.ResetTimer()
	for i := 0; i < b.N; i += depth {
		if _, err := conn.Write(batches[i/depth%len(batches)]); err != nil {
			b.Fatal(err)
		}
		if _, err := io.ReadFull(conn, in); err != nil {
			b.Fatal(err)
		}
	}
}

// BenchmarkBatch measures a session without the network: 16 commands that were parsed already.
func BenchmarkBatch(b *testing.B) {
	for _, c := range []struct {
		name  string
		words []string
	}{
		{"PING", []string{"PING"}},
		{"GET", []string{"GET", "key"}},
		{"SET", []string{"SET", "key", strings.Repeat("x", 100)}},
	} {
		b.Run(c.name, func(b *testing.B) {
			r := newRig(b)
			s := r.srv.NewSession(ClusterMode)
			var cmds [][][]byte
			for range 16 {
				var args [][]byte
				for _, w := range c.words {
					args = append(args, []byte(w))
				}
				cmds = append(cmds, args)
			}
			b.ReportAllocs()
			b.ResetTimer()
			for i := 0; i < b.N; i += 16 {
				s.ServeNow(cmds)
			}
		})
	}
}
