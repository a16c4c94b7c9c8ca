package server

import (
	"errors"
	"math/rand/v2"
	"net"
	"os"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/engine/testseed"
	"github.com/rondokv/rondo/resp"
)

// TestStreamsAsRedisTakesThem sends the same byte streams, valid and invalid, to this server and to a real Redis. Both must give
// the same replies, and both must close the connection or both keep it.
func TestStreamsAsRedisTakesThem(t *testing.T) {
	redis := realRedis(t, false).conn.RemoteAddr().String()

	rng := rand.New(rand.NewPCG(testseed.First()+7, 7))
	streams := []string{
		"*-2147483649\r\n", "*2147483648\r\n", "$5\r\nhellx\r\n", "*1\r\n$536870913\r\n", "*3\r\n:1\r\n", "*1\r\n\r\n",
		"ECHO \"\\x4a\\x4\\q\"\r\n", "ECHO 'a\\\\b\\'c\\n'\r\n", "ECHO a\"b c\"\r\n", "ECHO a'b c' d\r\n", "ECHO \"a\"\t'b'\r\n",
		"ECHO \va\f\r\n", "ECHO a\vb\r\n", " \t \r\nPING\r\n", "ECHO \"\"\r\n", "ECHO '\r\n", "\"PI\"NG\r\n",
		"*1\r\n$4\r\nPING\r\n*1\r\n$4\r\nPING\r\n*1\r\n$x\r\n",
	}
	pieces := []string{"*1\r\n$4\r\nPING\r\n", "*2\r\n$4\r\nECHO\r\n$3\r\na\r\n\r\n", "*0\r\n", "*-1\r\n", "\r\n", "PING\r\n", "ECHO 'x y'\n",
		"*1\r\n", "$4\r\nPING\r\n", "$-1\r\n", "*x\r\n", "ECHO \"\r\n", "*2\r\n$4\r\nECHO\r\n$6000\r\n" + strings.Repeat("e", 6000) + "\r\n",
		"*01\r\n", "* 1\r\n", "*\r\n", "$\r\n", "ECHO \\\"\r\n", "nosuch 1 2\r\n"}
	for range 150 {
		var b strings.Builder
		for range 1 + rng.IntN(4) {
			b.WriteString(pieces[rng.IntN(len(pieces))])
		}
		streams = append(streams, b.String())
	}
	var theirs []string
	for _, in := range streams {
		c := sendStream(t, redis, in)
		// A timeout cannot tell a server that waits from a slow server. So Redis gets the end of the stream, and closes in any case.
		_ = c.conn.(*net.TCPConn).CloseWrite() // it fails if Redis has closed first
		got := answers(c)
		if !strings.Contains(got, "-ERR Protocol error") { // only then would Redis have closed by itself
			got = strings.Replace(got, "closed", "waits", 1)
		}
		theirs = append(theirs, got)
	}
	synctest.Test(t, func(t *testing.T) {
		r := newRig(t, func(o *Options) { o.Settings.MaxBulk = 512 << 20 })
		for i, in := range streams {
			c := sendStream(t, r.forward, in)
			_ = c.conn.SetReadDeadline(time.Now().Add(150 * time.Millisecond))
			if ours := answers(c); theirs[i] != ours {
				t.Errorf("%.300q\nredis: %.300s\nrondo: %.300s", in, theirs[i], ours)
			}
		}
	})
}

// sendStream sends a stream and then an ECHO, on a new connection.
func sendStream(t *testing.T, addr, in string) *client {
	c := (&rig{t: t}).dial(addr)
	_, _ = c.conn.Write(append([]byte(in), encode("ECHO", "the end")...))
	return c
}

// answers returns the replies up to that of the ECHO, or how the connection ended. A stream that ends inside a command gets no further reply.
func answers(c *client) string {
	defer func() { _ = c.conn.Close() }()
	var got []string
	for {
		v, err := c.read()
		switch {
		case errors.Is(err, os.ErrDeadlineExceeded):
			return strings.Join(append(got, "waits"), " ")
		case err != nil:
			return strings.Join(append(got, "closed"), " ")
		case v.Kind == resp.KindBulk && v.Str == "the end":
			return strings.Join(append(got, "goes on"), " ")
		}
		got = append(got, show(v))
	}
}
