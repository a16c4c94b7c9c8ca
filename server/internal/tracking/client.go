package tracking

import (
	"cmp"
	"strings"
	"sync/atomic"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/internal/push"
)

// Client is a connection that has tracking on. A nil *Client is a connection that has it off, and all exported methods
// accept that. Only the connection's goroutine calls them, except RedirectID and AppendFlags.
type Client struct {
	Options // never change: Enable replaces the Client
	tracker *Tracker
	outbox  *push.Outbox
	cache   *clientCache // its fields are guarded by Tracker.mu
	broken  atomic.Bool  // the connection of REDIRECT has ended
	caching bool         // CLIENT CACHING applies to the next command or transaction
}

// Enable runs CLIENT TRACKING ON, and returns the Client that replaces current. The keys of current stay tracked. The
// caller is the owner of outbox.
func (t *Tracker) Enable(current *Client, outbox *push.Outbox, o Options) (*Client, resp.Error) {
	c := &Client{Options: o, tracker: t, outbox: outbox, cache: new(clientCache)}
	var previous *Options
	if current != nil {
		previous, c.cache, c.caching = &current.Options, current.cache, current.caching
	}
	if bad := c.merge(previous); bad != "" {
		return nil, bad
	}
	if c.bcast && c.ClusterWide && !t.topology.Topology().HoldsAll() {
		return nil, errBcastPart
	}
	outbox.Open()
	if c.redirect != nil && !c.redirect.RequestOpen() {
		return nil, errRedirBusy
	}
	t.add(c)
	return c, ""
}

// Disable runs CLIENT TRACKING OFF. The Client must not be used afterwards.
func (c *Client) Disable() {
	if c != nil {
		c.tracker.remove(c.cache)
	}
}

// NoLoop reports whether the client wants no invalidations for its own writes.
func (c *Client) NoLoop() bool { return c != nil && c.noLoop }

// RedirectID returns the reply to CLIENT GETREDIR: -1 if tracking is off, and 0 without REDIRECT.
func (c *Client) RedirectID() int64 {
	if c == nil {
		return -1
	}
	return c.redirectID
}

// AppendFlags appends the flags that CLIENT LIST shows for tracking.
func (c *Client) AppendFlags(flags []byte) []byte {
	if c == nil {
		return flags
	}
	flags = append(flags, 't')
	if c.broken.Load() {
		flags = append(flags, 'R')
	}
	if c.bcast {
		flags = append(flags, 'B')
	}
	return flags
}

// Caching runs CLIENT CACHING.
func (c *Client) Caching(choice []byte) resp.Value {
	yes := resp.EqualFold(choice, "yes")
	switch {
	case c == nil:
		return errNotTracking.Value()
	case !yes && !resp.EqualFold(choice, "no"):
		return resp.ErrSyntax.Value()
	case yes && !c.optIn:
		return errCachingYes.Value()
	case !yes && !c.optOut:
		return errCachingNo.Value()
	}
	c.caching = true
	return resp.OK()
}

// Info returns the reply to CLIENT TRACKINGINFO.
func (c *Client) Info() resp.Value {
	flags, prefixes := []resp.Value{resp.BulkString("off")}, []resp.Value{}
	if c != nil {
		flags[0] = resp.BulkString("on")
		for _, f := range []struct {
			on   bool
			name string
		}{
			{c.bcast, "bcast"}, {c.optIn, "optin"}, {c.optIn && c.caching, "caching-yes"},
			{c.optOut, "optout"}, {c.optOut && c.caching, "caching-no"},
			{c.noLoop, "noloop"}, {c.broken.Load(), "broken_redirect"},
		} {
			if f.on {
				flags = append(flags, resp.BulkString(f.name))
			}
		}
		prefixes = resp.BulkStrings(c.prefixes)
	}
	return resp.Map(
		resp.BulkString("flags"), resp.Set(flags...),
		resp.BulkString("redirect"), resp.Int(c.RedirectID()),
		resp.BulkString("prefixes"), resp.Array(prefixes...))
}

// Track records the keys that an operation will read, and returns the operation to run in its place.
func (c *Client) Track(cmd *resp.Command, op command.Op) command.Op {
	if c == nil || op == nil || c.bcast || c.optIn && !c.caching || c.optOut && c.caching {
		return op
	}
	tracker := c.tracker
	if script, ok := command.Inner(op).(*command.Program); ok {
		script.Track(tracker.lateRecorder(c.cache), tracker.expires)
		return op
	}
	if !cmd.Is(resp.ReadOnly) {
		return op
	}
	for _, key := range op.Reads().Keys {
		tracker.record(c.cache, key)
	}
	return &command.Tracked{Op: op, Expires: tracker.expires}
}

// Done takes an operation from Track that has finished. If it was forwarded, or ran in a spanning transaction, other
// nodes have read its keys. This node may not see their changes, so Done invalidates them at once.
func (c *Client) Done(op command.Op, spanned bool) {
	if c == nil {
		return
	}
	_, tracked := op.(*command.Tracked)
	if command.TrackedElsewhere(op) || spanned && tracked {
		for _, key := range op.Reads().Keys {
			c.invalidate(key.Name)
		}
	}
}

// EndCommand ends the effect of CLIENT CACHING after a command or transaction. cmd is nil for an unknown command.
func (c *Client) EndCommand(cmd *resp.Command, inMulti bool) {
	if c != nil && c.caching && !inMulti && (cmd == nil || !strings.HasPrefix(cmd.Name, "client|")) {
		c.caching = false
	}
}

// broadcast invalidates the keys that have a prefix of the client. It sends one message for each prefix, as Redis does.
func (c *Client) broadcast(keys [][]byte) {
	for _, prefix := range c.prefixes {
		var names []resp.Value
		for _, key := range keys {
			if len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix {
				names = append(names, resp.Bulk(key))
			}
		}
		if len(names) > 0 {
			c.send(resp.Array(names...))
		}
	}
}

// invalidationChannel is what RESP2 clients subscribe to for the invalidations of other connections.
const invalidationChannel = "__redis__:invalidate"

// invalidate invalidates a key, or all keys if key is nil.
func (c *Client) invalidate(key []byte) {
	if key == nil {
		c.send(resp.Nil())
	} else {
		c.send(resp.Array(resp.Bulk(key)))
	}
}

// send queues one invalidation, and never waits. In RESP2 only a subscribed connection of REDIRECT can receive it.
func (c *Client) send(keys resp.Value) {
	to, redirected := cmp.Or(c.redirect, c.outbox), c.redirect != nil
	switch {
	case redirected && to.Ended():
		c.broken.Store(true)
		if c.outbox.Protocol() == 3 {
			c.outbox.Put(resp.Push(resp.BulkString("tracking-redir-broken"), resp.Int(c.redirectID)).AppendTo(nil, 3))
		}
	case to.Protocol() == 3:
		to.Put(resp.Push(resp.BulkString("invalidate"), keys).AppendTo(nil, 3))
	case redirected && to.Subscribed():
		to.Put(resp.Push(resp.BulkString("message"), resp.BulkString(invalidationChannel), keys).AppendTo(nil, 2))
	}
}
