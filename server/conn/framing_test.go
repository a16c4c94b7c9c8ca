package conn

import (
	"bytes"
	"io"
	"math/rand/v2"
	"net"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
)

// scriptConn is a connection whose reads return given pieces.
type scriptConn struct {
	net.Conn
	pieces [][]byte
	wrote  bytes.Buffer
}

func (c *scriptConn) Read(p []byte) (int, error) {
	for len(c.pieces) > 0 && len(c.pieces[0]) == 0 {
		c.pieces = c.pieces[1:]
	}
	if len(c.pieces) == 0 {
		return 0, io.EOF
	}
	n := copy(p, c.pieces[0])
	c.pieces[0] = c.pieces[0][n:]
	return n, nil
}
func (c *scriptConn) Write(p []byte) (int, error)      { return c.wrote.Write(p) }
func (c *scriptConn) Close() error                     { return nil }
func (c *scriptConn) SetReadDeadline(time.Time) error  { return nil }
func (c *scriptConn) SetWriteDeadline(time.Time) error { return nil }
func (c *scriptConn) RemoteAddr() net.Addr             { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }
func (c *scriptConn) LocalAddr() net.Addr              { return &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)} }

// recorder is a Handler that keeps the commands.
type recorder struct {
	room []byte // the read buffer
	cmds [][]string
}

func (r *recorder) Serve(batch [][][]byte, _ int64) Outcome {
	clear(r.room) // arguments must not point into the read buffer
	for _, args := range batch {
		var words []string
		for _, a := range args {
			words = append(words, string(a))
		}
		r.cmds = append(r.cmds, words)
	}
	return Continue
}

func (*recorder) Woken()                       {}
func (*recorder) Passive() bool                { return false }
func (*recorder) Panicked(cause any, _ []byte) { panic(cause) }
func (*recorder) Closed(error)                 {}

// decodeStream sends a stream through a Conn. It returns the commands, and the error reply at the end.
func decodeStream(set Limits, authed bool, pieces ...[]byte) (cmds [][]string, reply string) {
	g := NewGroup(nil, nil)
	g.SetLimits(set)
	script, r := &scriptConn{pieces: pieces}, &recorder{room: make([]byte, ReadBufferSize)}
	c := g.Wrap(script)
	c.handler = r
	c.SetAuthenticated(authed)
	if n, err := c.Read(r.room); n != 0 || err == nil {
		panic("Read returned bytes")
	}
	return r.cmds, script.wrote.String()
}

func smallLimits() Limits {
	return Limits{MaxBulk: 20000, QueryBuffer: 60000, CommandTimeout: time.Minute, WriteTimeout: time.Minute}
}

// encode returns a command as a RESP array.
func encode(words ...string) []byte {
	b := []byte("*" + strconv.Itoa(len(words)) + "\r\n")
	for _, w := range words {
		b = append(b, "$"+strconv.Itoa(len(w))+"\r\n"+w+"\r\n"...)
	}
	return b
}

func TestFraming(t *testing.T) {
	long := strings.Repeat("x", 9000)
	for _, c := range []struct {
		name, in string
		cmds     [][]string
		reply    string
		noAuth   bool
	}{
		{name: "array", in: "*2\r\n$3\r\nGET\r\n$1\r\nk\r\n", cmds: [][]string{{"GET", "k"}}},
		{name: "empty argument", in: "*2\r\n$3\r\nGET\r\n$0\r\n\r\n", cmds: [][]string{{"GET", ""}}},
		{name: "empty arrays", in: "*0\r\n*-1\r\n*-7\r\n\r\n\n*1\r\n$4\r\nPING\r\n*0\r\n", cmds: [][]string{{"PING"}}},
		{name: "inline", in: "PING\r\nset  k \"a\\x41\\n\\\"\" 'it\\'s'\nget k\r\n",
			cmds: [][]string{{"PING"}, {"set", "k", "aA\n\"", "it's"}, {"get", "k"}}},
		{name: "inline before and after arrays", in: "PING\r\n*1\r\n$1\r\na\r\nPING\r\n",
			cmds: [][]string{{"PING"}, {"a"}, {"PING"}}},
		{name: "long argument", in: "*2\r\n$1\r\na\r\n$9000\r\n" + long + "\r\n*1\r\n$1\r\nb\r\n",
			cmds: [][]string{{"a", long}, {"b"}}},
		{name: "unbalanced", in: "set k \"a\r\n", reply: "-ERR Protocol error: unbalanced quotes in request\r\n"},
		{name: "text after quote", in: "set k \"a\"b\r\n", reply: "-ERR Protocol error: unbalanced quotes in request\r\n"},
		{name: "bad count", in: "*1\r\n$1\r\na\r\n*x\r\n", cmds: [][]string{{"a"}},
			reply: "-ERR Protocol error: invalid multibulk length\r\n"},
		{name: "huge count", in: "*2147483648\r\n", reply: "-ERR Protocol error: invalid multibulk length\r\n"},
		{name: "overflowing count", in: "*99999999999999999999999999\r\n", reply: "-ERR Protocol error: invalid multibulk length\r\n"},
		{name: "leading zero", in: "*01\r\n", reply: "-ERR Protocol error: invalid multibulk length\r\n"},
		{name: "no dollar", in: "*1\r\n+1\r\n", reply: "-ERR Protocol error: expected '$', got '+'\r\n"},
		{name: "negative bulk", in: "*1\r\n$-1\r\n", reply: "-ERR Protocol error: invalid bulk length\r\n"},
		{name: "bulk over limit", in: "*1\r\n$20001\r\n", reply: "-ERR Protocol error: invalid bulk length\r\n"},
		{name: "overflowing bulk", in: "*1\r\n$9223372036854775807\r\n", reply: "-ERR Protocol error: invalid bulk length\r\n"},
		{name: "no end of bulk", in: "*1\r\n$1\r\naXX*1\r\n", reply: "-ERR Protocol error: invalid bulk length\r\n"},
		{name: "inline too long", in: strings.Repeat("y", resp.MaxInline+1), reply: "-ERR Protocol error: too big inline request\r\n"},
		{name: "command over query limit", in: "*9\r\n" + strings.Repeat("$19000\r\n"+strings.Repeat("z", 19000)+"\r\n", 4),
			reply: "-" + string(errOverQueryBuffer) + "\r\n"},
		{name: "short arguments over query limit", in: "*2000000\r\n" + strings.Repeat("$0\r\n\r\n", 3000),
			reply: "-" + string(errOverQueryBuffer) + "\r\n"},
		{name: "too many arguments before AUTH", noAuth: true, in: "*1\r\n$1\r\na\r\n*11\r\n", cmds: [][]string{{"a"}},
			reply: "-ERR Protocol error: unauthenticated multibulk length\r\n"},
		{name: "too long argument before AUTH", noAuth: true, in: "*1\r\n$16385\r\n",
			reply: "-ERR Protocol error: unauthenticated bulk length\r\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			check := func(how string, pieces ...[]byte) {
				cmds, reply := decodeStream(smallLimits(), !c.noAuth, pieces...)
				if !reflect.DeepEqual(cmds, c.cmds) || reply != c.reply {
					t.Errorf("%s: got %.200q, %q; want %.200q, %q", how, cmds, reply, c.cmds, c.reply)
				}
			}
			check("whole", []byte(c.in))
			if len(c.in) < 300 {
				for i := range len(c.in) {
					check("cut at "+strconv.Itoa(i), []byte(c.in[:i]), []byte(c.in[i:]))
				}
			}
			var bytewise [][]byte
			for i := range len(c.in) {
				bytewise = append(bytewise, []byte{c.in[i]})
			}
			check("byte by byte", bytewise...)
		})
	}
}

// FuzzFramer: however a stream is cut into reads, the result is the same commands and the same error reply at the end, and the
// commands are within the limits.
func FuzzFramer(f *testing.F) {
	f.Add([]byte("*2\r\n$3\r\nGET\r\n$1\r\nk\r\nPING\r\n*0\r\n"), uint64(1), true)
	f.Add([]byte("*11\r\n"), uint64(2), false)
	f.Add([]byte("*1\r\n$5000\r\n"+strings.Repeat("a", 5000)+"\r\nset 'a\\'b' \"\\x00\"\r\n"), uint64(3), true)
	f.Add(bytes.Repeat(encode("SET", "key", strings.Repeat("v", 100)), 90), uint64(4), true)
	f.Add([]byte("*1\r\n$9223372036854775807\r\n*99999999999999999999\r\n"), uint64(5), true)
	f.Fuzz(func(t *testing.T, stream []byte, seed uint64, authed bool) {
		set := smallLimits()
		whole, reply := decodeStream(set, authed, bytes.Clone(stream))
		rng := rand.New(rand.NewPCG(seed, 0))
		var pieces [][]byte
		for rest := bytes.Clone(stream); len(rest) > 0; {
			n := 1 + rng.IntN(min(len(rest), 1+rng.IntN(5000)))
			pieces = append(pieces, rest[:n])
			rest = rest[n:]
		}
		cut, cutReply := decodeStream(set, authed, pieces...)
		if !reflect.DeepEqual(whole, cut) || reply != cutReply {
			t.Fatalf("whole: %.300q %q\ncut: %.300q %q", whole, reply, cut, cutReply)
		}
		for _, words := range whole {
			if len(words) == 0 || len(words) > resp.MaxArgs {
				t.Fatalf("a command of %d arguments", len(words))
			}
			for _, w := range words {
				if len(w) > max(int(set.MaxBulk), resp.MaxInline) {
					t.Fatalf("an argument of %d bytes", len(w))
				}
			}
		}
		if reply != "" && !strings.HasPrefix(reply, "-ERR Protocol error: ") {
			t.Fatalf("answered %q", reply)
		}
	})
}
