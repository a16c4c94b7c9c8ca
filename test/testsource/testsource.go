package testsource

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"io"
	"net"
	"strings"
	"sync"
	"testing"

	"github.com/rondokv/rondo/resp/aof"
	"github.com/rondokv/rondo/resp/rdb"
)

// Unknown is the reply to a command that a server lacks.
const Unknown = "-ERR unknown command\r\n"

// Answer returns the bytes of the reply to a command, whose name is in upper case. last closes the connection after the reply.
// Connections call it concurrently.
type Answer func(args []string) (reply string, last bool)

// Start serves on loopback until the test ends, and returns the address.
func Start(t *testing.T, answer Answer) string {
	t.Helper()
	listener, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var running sync.WaitGroup
	context.AfterFunc(t.Context(), func() { _ = listener.Close() })
	t.Cleanup(running.Wait)
	running.Go(func() {
		for {
			conn, err := listener.Accept()
			if err != nil {
				return
			}
			context.AfterFunc(t.Context(), func() { _ = conn.Close() })
			running.Go(func() { serve(conn, answer) })
		}
	})
	return listener.Addr().String()
}

func serve(conn net.Conn, answer Answer) {
	defer conn.Close()
	commands := aof.NewReaderAt(bufio.NewReader(conn), 0)
	for {
		raw, err := commands.Next()
		if err != nil {
			return
		}
		args := []string{strings.ToUpper(string(raw[0]))}
		for _, arg := range raw[1:] {
			args = append(args, string(arg))
		}
		reply, last := answer(args)
		if _, err := io.WriteString(conn, reply); err != nil || last {
			return
		}
	}
}

func bulk(text string) string { return fmt.Sprintf("$%d\r\n%s\r\n", len(text), text) }

// WithSets starts a Redis of some version with the sets plain, expiring and forbidden. The member of the second set has a TTL, and the
// third set cannot be dumped.
func WithSets(t *testing.T, version string) string {
	t.Helper()
	dump := func(value string) string { return bulk(string(rdb.AppendFooter([]byte(value), 0, 17))) }
	dumps := map[string]string{
		"plain":     dump("\x02\x01\x01a"),
		"expiring":  dump("\x23\x00\x00\x00\x00\x00\x04\x00\x00\x01\x01\x01a"),
		"forbidden": "-NOPERM no access\r\n",
	}
	return Start(t, func(args []string) (string, bool) {
		payload, exists := dumps[args[len(args)-1]]
		switch {
		case args[0] == "INFO":
			return bulk("redis_version:" + version), false
		case args[0] == "TYPE" && !exists:
			return "+none\r\n", false
		case !exists:
			return Unknown, false
		}
		return cmp.Or(map[string]string{"TYPE": "+set\r\n", "DUMP": payload, "SCARD": ":1\r\n", "PTTL": ":-1\r\n"}[args[0]], Unknown), false
	})
}
