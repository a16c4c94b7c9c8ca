package servertest

import (
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/resp"
)

// Client is a raw client: it sends bytes and reads replies.
type Client struct {
	T    testing.TB
	Conn net.Conn
	Buf  []byte
}

// Dial connects a client to any server.
func Dial(t testing.TB, addr string) *Client {
	t.Helper()
	conn, err := Connect(addr)
	if err != nil {
		t.Fatal(err)
	}
	c := &Client{T: t, Conn: conn}
	t.Cleanup(func() { _ = conn.Close() })
	_ = conn.SetDeadline(time.Now().Add(HangLimit))
	return c
}

// Encode returns a command as a RESP array.
func Encode(words ...string) []byte {
	b := []byte("*" + strconv.Itoa(len(words)) + "\r\n")
	for _, w := range words {
		b = append(b, "$"+strconv.Itoa(len(w))+"\r\n"+w+"\r\n"...)
	}
	return b
}

// Send writes bytes, and reads no reply.
func (c *Client) Send(b []byte) {
	c.T.Helper()
	if _, err := c.Conn.Write(b); err != nil {
		c.T.Fatalf("send: %v", err)
	}
}

// Read returns the next reply, or the error that ended the connection.
func (c *Client) Read() (resp.Value, error) {
	for {
		if len(c.Buf) > 0 {
			v, n, err := resp.Decode(c.Buf)
			if err == nil {
				c.Buf = c.Buf[n:]
				return v, nil
			}
			if !errors.Is(err, resp.ErrIncomplete) {
				return v, err
			}
		}
		if cap(c.Buf)-len(c.Buf) < 1<<10 {
			c.Buf = slices.Grow(c.Buf, max(len(c.Buf), 4<<10))
		}
		n, err := c.Conn.Read(c.Buf[len(c.Buf):cap(c.Buf)])
		c.Buf = c.Buf[:len(c.Buf)+n]
		if n == 0 && err != nil {
			return resp.Value{}, err
		}
	}
}

// Do sends a command, and returns its reply.
func (c *Client) Do(words ...string) resp.Value {
	c.T.Helper()
	c.Send(Encode(words...))
	v, err := c.Read()
	if err != nil {
		c.T.Fatalf("%q: %v", words, err)
	}
	return v
}

// Want runs a command and compares its reply, in the form that Show returns.
func (c *Client) Want(reply string, words ...string) {
	c.T.Helper()
	if got := Show(c.Do(words...)); got != reply {
		c.T.Errorf("%q: got %s, want %s", words, got, reply)
	}
}

// Next compares the next reply.
func (c *Client) Next(reply string) {
	c.T.Helper()
	v, err := c.Read()
	if err != nil {
		c.T.Fatalf("want %s: %v", reply, err)
	}
	if got := Show(v); got != reply {
		c.T.Errorf("got %s, want %s", got, reply)
	}
}

// WantEnd expects the server to close the connection.
func (c *Client) WantEnd() {
	c.T.Helper()
	v, err := c.Read()
	if err == nil {
		c.T.Fatalf("got %s, want the end of the connection", Show(v))
	}
	var timeout net.Error
	if !errors.Is(err, io.EOF) && errors.As(err, &timeout) && timeout.Timeout() {
		c.T.Fatalf("the connection is still open")
	}
}

// Show formats a reply: OK, -ERR text, :1, "bulk", nil, [an array], {a map}, <a set>.
func Show(v resp.Value) string {
	switch v.Kind {
	case resp.KindSimple:
		return v.Str
	case resp.KindError:
		return "-" + v.Str
	case resp.KindInt:
		return ":" + strconv.FormatInt(v.Int, 10)
	case resp.KindNil:
		return "nil"
	case resp.KindNilArray:
		return "nilarray"
	case resp.KindBulk:
		return strconv.Quote(v.Str)
	case resp.KindArray, resp.KindMap, resp.KindSet, resp.KindPush:
		var parts []string
		for _, e := range v.Elems {
			parts = append(parts, Show(e))
		}
		open, end := "[", "]"
		switch v.Kind {
		case resp.KindMap:
			open, end = "{", "}"
		case resp.KindSet:
			open, end = "<", ">"
		}
		return open + strings.Join(parts, " ") + end
	}
	return fmt.Sprintf("kind %d %q", v.Kind, v.Str)
}

// InfoFields reads INFO as clients do.
func InfoFields(t testing.TB, text string) (sections []string, fields map[string]string) {
	t.Helper()
	fields = map[string]string{}
	for _, line := range strings.Split(text, "\r\n") {
		name, value, ok := strings.Cut(line, ":")
		switch {
		case line == "":
		case strings.HasPrefix(line, "# "):
			sections = append(sections, line[2:])
		case !ok:
			t.Errorf("no field: %q", line)
		default:
			if _, twice := fields[name]; twice && name != "module" { // as in Redis, each module has such a line
				t.Errorf("%s is there twice", name)
			}
			fields[name] = value
		}
	}
	return sections, fields
}

// WantPrefix sends a command and expects a reply that begins with prefix.
func (c *Client) WantPrefix(prefix string, words ...string) {
	c.T.Helper()
	if got := Show(c.Do(words...)); !strings.HasPrefix(got, prefix) {
		c.T.Errorf("%.200q: got %s, want %s...", words, got, prefix)
	}
}

// Queue opens a transaction and queues commands.
func (c *Client) Queue(commands ...[]string) {
	c.T.Helper()
	c.Want("OK", "MULTI")
	for _, words := range commands {
		c.Want("QUEUED", words...)
	}
}

// Exec runs lines in a MULTI, and returns the reply to EXEC.
func (c *Client) Exec(lines ...string) resp.Value {
	c.Do("MULTI")
	for _, line := range lines {
		c.Do(strings.Fields(line)...)
	}
	return c.Do("EXEC")
}

// WantLines runs lines of the form "command -> reply". It replaces each % in a command with prefix.
func WantLines(t *testing.T, c *Client, prefix, story string) {
	t.Helper()
	for line := range strings.Lines(strings.TrimSpace(story)) {
		words, want, _ := strings.Cut(strings.TrimSpace(line), " -> ")
		c.Want(want, strings.Fields(strings.ReplaceAll(words, "%", prefix))...)
	}
}

// NextEvents compares the next messages of a client that has subscribed to the pattern __key*. They are written "channel event".
func (c *Client) NextEvents(events ...string) {
	c.T.Helper()
	for _, e := range events {
		channel, payload, _ := strings.Cut(e, " ")
		c.Next(fmt.Sprintf("[%q %q %q %q]", "pmessage", "__key*", channel, payload))
	}
}

// Info returns one field of INFO.
func (c *Client) Info(name string) string {
	c.T.Helper()
	_, fields := InfoFields(c.T, c.Do("INFO", "everything").Str)
	return fields[name]
}

// SendAll sends commands, which are separated by "; ", in one write. It returns their number.
func (c *Client) SendAll(commands string) (n int) {
	var in []byte
	for line := range strings.SplitSeq(commands, "; ") {
		in, n = append(in, Encode(strings.Fields(line)...)...), n+1
	}
	c.Send(in)
	return n
}

// Pipelined is SendAll, and returns the replies in the same form.
func (c *Client) Pipelined(commands string) string {
	c.T.Helper()
	return c.NextReplies(c.SendAll(commands))
}

// NextReplies reads n replies, and joins them with "; ".
func (c *Client) NextReplies(n int) string {
	c.T.Helper()
	replies := make([]string, n)
	for i := range replies {
		v, err := c.Read()
		if err != nil {
			c.T.Fatal(err)
		}
		replies[i] = Show(v)
	}
	return strings.Join(replies, "; ")
}

// WantPipelined compares the replies of Pipelined.
func (c *Client) WantPipelined(want, commands string) {
	c.T.Helper()
	if got := c.Pipelined(commands); got != want {
		c.T.Errorf("%s\n got: %s\nwant: %s", commands, got, want)
	}
}

// Runner sends commands in some way, such as in a transaction, and returns their replies.
type Runner func(c *Client, commands ...[]string) []resp.Value

// Plainly is a Runner that sends each command alone.
func Plainly(c *Client, commands ...[]string) (replies []resp.Value) {
	for _, args := range commands {
		replies = append(replies, c.Do(args...))
	}
	return replies
}

// InMulti is a Runner that sends the commands in one transaction.
func InMulti(c *Client, commands ...[]string) []resp.Value {
	all := Encode("MULTI")
	for _, args := range commands {
		all = append(all, Encode(args...)...)
	}
	c.Send(all)
	c.Next("OK")
	for range commands {
		c.Next("QUEUED")
	}
	return RepliesOf(c, c.Do("EXEC"), len(commands))
}

// RepliesOf returns the elements of v, which must be the replies to n commands.
func RepliesOf(c *Client, v resp.Value, n int) []resp.Value {
	c.T.Helper()
	if len(v.Elems) != n {
		c.T.Fatalf("%d commands: %.200s", n, Show(v))
	}
	return v.Elems
}
