package stress

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/ledger"
)

// Reply is how a command ended.
type Reply struct {
	Text    string // in RESP; empty if no reply came
	Outcome ledger.Outcome
}

// OK reports whether the command succeeded.
func (r Reply) OK() bool { return r.Outcome == ledger.OK }

// Null reports whether the reply is a missing value.
func (r Reply) Null() bool { return r.Text == "$-1\r\n" || r.Text == "*-1\r\n" }

func (r Reply) String() string { return fmt.Sprintf("%s %.300q", r.Outcome, r.Text) }

// Err returns an error unless the command succeeded.
func (r Reply) Err() error { return harness.Unless(r.OK(), "%s", r) }

// Value returns the last value in a reply, which must have no line break. It is empty for a missing value and for a failure.
func (r Reply) Value() string {
	if !r.OK() || r.endsWithNull() {
		return ""
	}
	text := strings.TrimSuffix(r.Text, "\r\n")
	if i := strings.LastIndexByte(text, '\n'); i >= 0 {
		return text[i+1:]
	}
	return text[1:]
}

func (r Reply) endsWithNull() bool { return r.Null() || strings.HasSuffix(r.Text, "\n$-1\r\n") }

// Number returns Value as a number. It is 0 for a missing value, and -1 for any other text, which no ledger accepts.
func (r Reply) Number() int {
	n, err := strconv.Atoi(r.Value())
	if err != nil && !r.endsWithNull() {
		return -1
	}
	return n
}

// Client is a connection that is made for the first command, and again after it broke. It repeats no command.
type Client struct {
	Addr     string
	Level    string        // for CONSISTENCY; empty for the default
	Patience time.Duration // for each reply; 0 for the default of harness.Conn

	conn *harness.Conn
	// abandon takes over a connection on which a reply did not come. It may be nil.
	abandon func(*harness.Conn, error)
}

// Do sends one command.
func (c *Client) Do(args ...string) Reply { return c.Run(args) }

// Run sends commands as a pipeline, and returns the last reply. If that is EXECABORT, it returns the first error instead.
func (c *Client) Run(commands ...[]string) Reply {
	replies := c.Pipeline(commands...)
	last := replies[len(replies)-1]
	if strings.HasPrefix(last.Text, "-EXECABORT") {
		return replies[slices.IndexFunc(replies, func(r Reply) bool { return !r.OK() })]
	}
	return last
}

// Pipeline sends commands together, and returns a reply for each command.
func (c *Client) Pipeline(commands ...[]string) []Reply {
	if c.conn == nil && !c.connect() {
		return slices.Repeat([]Reply{{Outcome: ledger.Unreached}}, len(commands))
	}
	var request []byte
	for _, command := range commands {
		request = harness.AppendCommand(request, command...)
	}
	replies := slices.Repeat([]Reply{{Outcome: ledger.Silent}}, len(commands))
	err := c.conn.Send(request)
	for i := 0; i < len(commands) && err == nil; i++ {
		var reply []byte
		if reply, err = c.conn.Receive(); err == nil {
			text := string(reply)
			replies[i] = Reply{text, ledger.OutcomeOf(text)}
		}
	}
	if err != nil {
		if c.abandon != nil {
			c.abandon(c.conn, err)
			c.conn = nil
		}
		c.Close()
	}
	return replies
}

func (c *Client) connect() bool {
	conn, err := harness.Connect(c.Addr)
	if err != nil {
		return false
	}
	c.conn, conn.Timeout = conn, cmp.Or(c.Patience, conn.Timeout)
	if c.Level != "" && !c.Do("CONSISTENCY", c.Level).OK() {
		c.Close()
	}
	return c.conn != nil
}

// Close drops the connection, if there is one. The client may be used again.
func (c *Client) Close() {
	if c.conn != nil {
		_ = c.conn.Close() // no reply is due
		c.conn = nil
	}
}

// Ask sends one command on a connection of its own.
func Ask(addr string, args ...string) Reply {
	c := Client{Addr: addr}
	defer c.Close()
	return c.Do(args...)
}

// Clients returns a client for the forwarding port of each node. They are closed at the end of the test.
func Clients(t testing.TB, nodes []*harness.Node) (all []*Client) {
	for _, n := range nodes {
		c := &Client{Addr: n.Forward}
		t.Cleanup(c.Close)
		all = append(all, c)
	}
	return all
}

// Multi wraps commands in MULTI and EXEC.
func Multi(commands ...[]string) [][]string {
	return slices.Concat([][]string{{"MULTI"}}, commands, [][]string{{"EXEC"}})
}

// Pick returns a random element.
func Pick[T any](rng *rand.Rand, from ...T) T { return from[rng.IntN(len(from))] }
