package endpoint

import (
	"context"
	"time"

	"github.com/redis/go-redis/v9"
)

// Client is a client of go-redis whose type is hidden.
//
// redis.Client has a weak pointer to its own type. For that generic type, the compiler generates the 1,470 methods of the client again in
// each package that can reach redis.Client, redis.Conn, redis.Tx or redis.Options. That takes three seconds for each package.
// So no exported type of this package contains these types, and no exported function that uses them may be inlined.
type Client struct{ Conn }

// Conn is the commands of a Client or of one of its connections.
type Conn interface {
	redis.Cmdable
	Process(context.Context, redis.Cmder) error
}

// Do runs any command.
func (c *Client) Do(ctx context.Context, args ...any) *redis.Cmd {
	command := redis.NewCmd(ctx, args...)
	_ = c.Process(ctx, command) // the command has the error
	return command
}

// Watch calls work with a connection that watches the keys.
//
//go:noinline
func (c *Client) Watch(ctx context.Context, work func(Conn) error, keys ...string) error {
	return unwrap(c).Watch(ctx, func(tx *redis.Tx) error { return work(tx) }, keys...)
}

// WithTimeout returns a client that shares the connections of c, and has another timeout for reads and writes.
//
//go:noinline
func (c *Client) WithTimeout(d time.Duration) *Client { return &Client{unwrap(c).WithTimeout(d)} }

// Close closes the connections.
//
//go:noinline
func (c *Client) Close() error { return unwrap(c).Close() }

func newClient(o *redis.Options) *Client { return &Client{redis.NewClient(o)} }

func unwrap(c *Client) *redis.Client { return c.Conn.(*redis.Client) }
