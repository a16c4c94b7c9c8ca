//go:build blackbox

package kubernetes

import (
	"crypto/tls"
	"errors"
	"fmt"
	"strings"
	"sync/atomic"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/ledger"
)

// dialer connects to one release.
type dialer struct {
	service, password string
	tls               atomic.Pointer[tls.Config] // nil: no TLS
}

func (d *dialer) forwardPort() string  { return d.service + ":7379" }
func (d *dialer) clusterPort() string  { return d.service + ":6379" }
func (d *dialer) sentinelPort() string { return d.service + ":26379" }

func (d *dialer) dial(addr string, options ...redis.DialOption) (redis.Conn, error) {
	config := d.tls.Load()
	return redis.Dial("tcp", addr, append([]redis.DialOption{
		redis.DialPassword(d.password), redis.DialUseTLS(config != nil), redis.DialTLSConfig(config),
		redis.DialConnectTimeout(time.Second), redis.DialReadTimeout(10 * time.Second), redis.DialWriteTimeout(10 * time.Second),
	}, options...)...)
}

// ask sends a command on a new connection.
func (d *dialer) ask(addr, command string, options ...redis.DialOption) (any, error) {
	conn, err := d.dial(addr, options...)
	if err != nil {
		return nil, err
	}
	defer conn.Close()
	words := strings.Fields(command)
	return conn.Do(words[0], redis.Args{}.AddFlat(words[1:])...)
}

var errUnreached = errors.New("no connection")

// client keeps its connections, and follows a redirect. It never repeats a command that may have run.
type client struct {
	dialer *dialer
	addr   string
	conns  map[string]redis.Conn
}

func (d *dialer) client(addr string) *client { return &client{d, addr, map[string]redis.Conn{}} }

func (c *client) do(command string, args ...any) (any, error) {
	reply, err := c.doAt(c.addr, command, args)
	if outcomeOf(err) == ledger.Moved {
		return c.doAt(strings.Fields(err.Error())[2], command, args)
	}
	return reply, err
}

func (c *client) doAt(addr, command string, args []any) (any, error) {
	if c.conns[addr] == nil || c.conns[addr].Err() != nil { // a broken connection has closed itself
		conn, err := c.dialer.dial(addr)
		if err != nil {
			return nil, fmt.Errorf("%w: %w", errUnreached, err)
		}
		c.conns[addr] = conn
	}
	return c.conns[addr].Do(command, args...)
}

// disconnect closes all connections. The next command connects again.
func (c *client) disconnect() {
	for _, conn := range c.conns {
		_ = conn.Close() // no command is under way
	}
	clear(c.conns)
}

func outcomeOf(err error) ledger.Outcome {
	var reply redis.Error
	switch {
	case err == nil:
		return ledger.OK
	case errors.Is(err, errUnreached):
		return ledger.Unreached
	case errors.As(err, &reply):
		return ledger.OutcomeOf("-" + string(reply))
	}
	return ledger.Silent
}
