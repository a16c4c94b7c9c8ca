package whole

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"math/rand/v2"
	"net"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/ledger"
	"github.com/rondokv/rondo/test/whole/network"
)

const (
	dialLimit = time.Second
	// replyLimit is longer than any deadline of a node, so a client sees the node's own errors.
	replyLimit = 10 * time.Second
	// mustTries and mustPause limit how long Must repeats a command.
	mustTries, mustPause = 20, 500 * time.Millisecond
)

// Dial connects a client to a port of the machine, with TLS if the cluster has it. Any goroutine may call it.
func (m *Machine) Dial(port uint16) (net.Conn, error) {
	c := m.cluster
	ctx, cancel := context.WithTimeout(c.ctx, dialLimit)
	defer cancel()
	conn, err := c.outside.Dial(ctx, m.Addr(port))
	config := c.trust.config(m)
	if err != nil || config == nil {
		return conn, err
	}
	secure := tls.Client(conn, config)
	if err := secure.HandshakeContext(ctx); err != nil {
		return nil, errors.Join(err, conn.Close())
	}
	return secure, nil
}

// Client is a plain Redis client, which adds its commands to the history. It belongs to one goroutine. After an error it closes its
// connection, and the next command connects to any of its nodes.
type Client struct {
	// Rand is for the client's goroutine.
	Rand *rand.Rand
	// Port is ForwardPort at first.
	Port uint16
	// ReplyLimit is how long the client waits for a reply; 0: without a limit. It applies from the next connection.
	ReplyLimit time.Duration
	// Wrap may put a filter before each new connection.
	Wrap func(net.Conn) net.Conn

	cluster *Cluster
	name    string
	nodes   []*Machine
	node    *Machine // of the latest connection
	socket  net.Conn
	conn    redis.Conn
}

// NewClient returns a client of some nodes. Without nodes it uses all machines, including later ones.
func (c *Cluster) NewClient(name string, nodes ...*Machine) *Client {
	return &Client{Rand: rand.New(rand.NewPCG(c.Rand.Uint64(), 0)), Port: ForwardPort, ReplyLimit: replyLimit, cluster: c, name: name, nodes: nodes}
}

// Node returns the machine that the client has last tried to connect to.
func (c *Client) Node() *Machine { return c.node }

// Conn returns the client's connection, for pipelines and pushes. It connects if necessary.
func (c *Client) Conn() (redis.Conn, error) {
	if c.conn != nil {
		return c.conn, nil
	}
	nodes := c.nodes
	if nodes == nil {
		nodes = c.cluster.Nodes()
	}
	c.node = nodes[c.Rand.IntN(len(nodes))]
	conn, err := c.node.Dial(c.Port)
	if err != nil {
		return nil, err
	}
	c.socket = conn
	if c.Wrap != nil {
		conn = c.Wrap(conn)
	}
	c.conn = redis.NewConn(conn, c.ReplyLimit, c.ReplyLimit)
	return c.conn, nil
}

// Close closes the connection, if there is one. The client can go on.
func (c *Client) Close() {
	if c.conn != nil {
		_ = c.conn.Close() // it may be broken
		c.conn = nil
	}
}

// CloseWrite closes the sending side of the connection. A node cannot tell that from a close, but its replies still arrive.
// Another goroutine may call it while Do waits. REQUIRES: the client is connected.
func (c *Client) CloseWrite() {
	socket := c.socket
	if secure, ok := socket.(*tls.Conn); ok {
		socket = secure.NetConn()
	}
	_ = socket.(*network.Conn).CloseWrite() // it cannot fail
}

// Do sends a command once. The story fails at an error that no fault explains.
func (c *Client) Do(command string, args ...any) (reply any, outcome ledger.Outcome) {
	return c.exchange(command, args, func(conn redis.Conn) (any, error) { return conn.Do(command, args...) })
}

// Multi is like Do, for a transaction. Each command begins with its name. The reply is that of EXEC.
func (c *Client) Multi(commands ...[]any) (reply any, outcome ledger.Outcome) {
	return c.exchange("MULTI", fmt.Sprint(commands), func(conn redis.Conn) (any, error) {
		err := conn.Send("MULTI")
		for _, command := range commands {
			err = errors.Join(err, conn.Send(Text(command[0]), command[1:]...))
		}
		if err != nil {
			return nil, err
		}
		return conn.Do("EXEC")
	})
}

// exchange runs send on the connection, and adds the result to the history.
func (c *Client) exchange(command string, args any, send func(redis.Conn) (any, error)) (reply any, outcome ledger.Outcome) {
	conn, err := c.Conn()
	began := time.Now()
	if err == nil {
		reply, err = send(conn)
	}
	refusal, replied := errors.AsType[redis.Error](err)
	switch {
	case conn == nil:
		outcome = ledger.Unreached
	case replied:
		outcome = ledger.OutcomeOf("-" + string(refusal))
	case err != nil:
		outcome = ledger.Silent
	}
	shown := Text(reply)
	if err != nil {
		shown = err.Error()
		c.Close()
	}
	line := fmt.Sprintf("%s at %s: %s %.100s -> %s after %s: %.200s", c.name, c.node, command, Text(args), outcome, time.Since(began), shown)
	if outcome == ledger.Other {
		c.cluster.Failf("%s", line)
	} else {
		c.cluster.Recordf("%s", line)
	}
	return reply, outcome
}

// Must repeats a command until it succeeds, and ends the story after ten seconds. Only the story's own goroutine may call it.
func (c *Client) Must(command string, args ...any) any {
	for try := 1; ; try++ {
		reply, outcome := c.Do(command, args...)
		if outcome == ledger.OK {
			return reply
		}
		if try == mustTries {
			c.cluster.Fatalf("%s %s has failed %d times: %s", command, Text(args), try, outcome)
		}
		time.Sleep(mustPause)
	}
}

// Text formats a reply. A string has no quotes, and an array is in brackets.
func Text(reply any) string {
	switch r := reply.(type) {
	case []byte:
		return string(r)
	case []any:
		texts := make([]string, len(r))
		for i, element := range r {
			texts[i] = Text(element)
		}
		return fmt.Sprint(texts)
	}
	return fmt.Sprint(reply)
}

// Number returns the integer in a reply, or 0 if it has none.
func Number(reply any) int {
	n, _ := redis.Int(reply, nil)
	return n
}
