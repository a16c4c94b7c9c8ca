package server

import (
	"net"
	"strings"
	"testing"
)

// A client that sends its commands and closes its side at once gets its replies, and the connection ends. This must hold even if
// commands and end arrive together, which the poller reports only once.
func TestEndRightBehindCommands(t *testing.T) {
	r := newRig(t)
	var all []*client
	for range 200 {
		c := r.dialCluster()
		c.send(encode("PING"))
		if err := c.conn.(*net.TCPConn).CloseWrite(); err != nil {
			t.Fatal(err)
		}
		all = append(all, c)
	}
	for _, c := range all {
		c.next("PONG")
		c.wantEnd()
	}
	eventually(t, "the connections are gone", func() bool { return len(r.clients()) == 0 })
}

// However the bytes of commands arrive, and whatever is in the socket when the server looks, every command is answered: the
// reader must not wait before it has read all bytes.
func TestNoCommandIsSleptOver(t *testing.T) {
	r := newRig(t)
	c := r.dialCluster()
	value := strings.Repeat("v", 5000) // longer than the buffer of a first read
	stream := append(append(encode("SET", "k", value), encode("GET", "k")...), encode("PING")...)
	for cut := 1; cut < len(stream); cut += 1 + cut/7 {
		c.send(stream[:cut])
		c.send(stream[cut:])
		c.next("OK")
		c.next(`"` + value + `"`)
		c.next("PONG")
	}
	whole := encode("SET", "k", strings.Repeat("v", 4096-len("*3\r\n$3\r\nSET\r\n$1\r\nk\r\n$4062\r\n\r\n")))
	if len(whole) != 4096 {
		t.Fatalf("%d bytes, want those of a first read", len(whole))
	}
	for range 20 {
		c.send(whole)
		c.next("OK")
	}
}
