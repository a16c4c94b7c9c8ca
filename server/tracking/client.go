package tracking

import (
	"cmp"
	"strings"
	"sync/atomic"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/push"
)

// Client is a connection that has tracking on. A nil *Client is a connection that has it off, and all exported methods
// accept that. Only the connection's goroutine calls them, except RedirectID and AppendFlags.
type Client struct {
	Options // never change: Enable replaces the Client
	tracker *Tracker
	outbox  *push.Outbox
	cache   *clientCache // its fields are guarded by Tracker.mu
	open    *unanswered
	broken  atomic.Bool // the connection of REDIRECT has ended
	caching bool        // CLIENT CACHING applies to the next command or transaction
}

// Enable runs CLIENT TRACKING ON, and returns the Client that replaces current. The keys of current stay tracked. The
// caller is the owner of outbox.
func (t *Tracker) Enable(current *Client, outbox *push.Outbox, o Options) (*Client, resp.Error) {
	c := &Client{Options: o, tracker: t, outbox: outbox, cache: new(clientCache), open: new(unanswered)}
	var previous *Options
	if current != nil {
		previous, c.cache, c.open, c.caching = &current.Options, current.cache, current.open, current.caching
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

// PrefixSizes returns the number of the client's prefixes, and their length together.
func (c *Client) PrefixSizes() (count, bytes int64) {
	if c == nil {
		return 0, 0
	}
	for _, p := range c.prefixes {
		bytes += int64(len(p))
	}
	return int64(len(c.prefixes)), bytes
}

// Broadcasts reports whether the client has chosen BCAST.
func (c *Client) Broadcasts() bool { return c != nil && c.bcast }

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

// Begin says which command of the present chunk the next calls are about, from 1 on.
func (c *Client) Begin(command int) {
	if c != nil {
		c.open.current = command
	}
}

// Track records the keys that an operation will read, and returns the operation to run in its place. Invalidations of the operation's keys
// wait for its reply. elsewhere says that another node may run the operation, even if this node is a replica of the keys.
func (c *Client) Track(cmd *resp.Command, op command.Op, elsewhere bool) command.Op {
	if c == nil || op == nil {
		return op
	}
	t, keys := c.tracker, op.Reads().Keys
	caches := !c.bcast && (!c.optIn || c.caching) && (!c.optOut || !c.caching)
	script, isScript := command.Inner(op).(*command.Program)
	t.mu.Lock()
	defer t.mu.Unlock()
	c.open.last = c.open.current
	for _, key := range keys {
		c.open.name(t.hash(key.Name), c.open.current)
	}
	switch {
	case isScript && c.bcast:
		c.open.anyKey = c.open.current
	case isScript && caches:
		if cmd.Is(resp.ReadOnly) && !t.topology.Topology().Standalone() { // a forwarded script does not report its reads
			t.recordLocked(c, keys, true)
		}
		script.Track(t.lateRecorderLocked(c), t.expires)
	case caches && cmd.Is(resp.ReadOnly):
		t.recordLocked(c, keys, elsewhere)
		return &command.Tracked{Op: op, Expires: t.expires}
	}
	return op
}

// Flushes makes all invalidations wait for the reply to the present command, which deletes all keys.
func (c *Client) Flushes() {
	if c != nil {
		c.tracker.mu.Lock()
		defer c.tracker.mu.Unlock()
		c.open.anyKey, c.open.last = c.open.current, c.open.current
	}
}

// Done takes an operation from Track that has finished. If it was forwarded, or ran in a spanning transaction, other replicas have read its
// keys. Done invalidates such a key at once, unless these replicas have tracked it since before the read.
func (c *Client) Done(op command.Op, spanned bool) {
	if c == nil {
		return
	}
	_, tracked := op.(*command.Tracked)
	forwarded := command.TrackedElsewhere(op)
	if !forwarded && !(spanned && tracked) {
		return
	}
	atHome := tracked && spanned && forwarded // the reads of another coordinator may overtake the announcement
	t := c.tracker
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, key := range op.Reads().Keys {
		n := c.open.name(t.hash(key.Name), c.open.current)
		if atHome || !n.announced() || !tracked && n.announcedBy != c.open.current { // a script announces only some of its keys
			c.invalidateLocked(key.Name)
		}
	}
}

// Answered queues the invalidations that have waited for the reply to a command. REQUIRES: the outbox is held.
func (c *Client) Answered(command int) {
	if c != nil && c.open.holds.Load() {
		c.tracker.mu.Lock()
		defer c.tracker.mu.Unlock()
		c.open.release(command, c.outbox.Put)
	}
}

// EndChunk queues all invalidations that wait for a reply. REQUIRES: the replies are written, or the outbox is held.
func (c *Client) EndChunk() {
	if c != nil {
		c.tracker.mu.Lock()
		defer c.tracker.mu.Unlock()
		c.open.end(c.outbox.Put)
	}
}

// EndCommand ends the effect of CLIENT CACHING after a command or transaction. cmd is nil for an unknown command.
func (c *Client) EndCommand(cmd *resp.Command, inMulti bool) {
	if c != nil && c.caching && !inMulti && (cmd == nil || !strings.HasPrefix(cmd.Name, "client|")) {
		c.caching = false
	}
}

// broadcastLocked invalidates the keys that have a prefix of the client. It sends one message for each prefix, as Redis does.
func (c *Client) broadcastLocked(keys [][]byte) {
	for _, prefix := range c.prefixes {
		var names []resp.Value
		after := 0
		for _, key := range keys {
			if len(key) >= len(prefix) && string(key[:len(prefix)]) == prefix {
				names, after = append(names, resp.Bulk(key)), max(after, c.open.lastOn(c.tracker.hash(key)))
			}
		}
		if len(names) > 0 {
			c.sendLocked(resp.Array(names...), after)
		}
	}
}

// invalidationChannel is what RESP2 clients subscribe to for the invalidations of other connections.
const invalidationChannel = "__redis__:invalidate"

func (c *Client) invalidateLocked(key []byte) {
	c.sendLocked(resp.Array(resp.Bulk(key)), c.open.lastOn(c.tracker.hash(key)))
}

func (c *Client) invalidateAllLocked() { c.sendLocked(resp.Nil(), c.open.last) }

// sendLocked queues one invalidation, and never waits. On the client's own connection, it follows the reply to the command after, unless
// that is 0. In RESP2 only a subscribed connection of REDIRECT can receive it.
func (c *Client) sendLocked(keys resp.Value, after int) {
	t, to, redirected := c.tracker, cmp.Or(c.redirect, c.outbox), c.redirect != nil
	switch {
	case redirected && to.Ended():
		c.broken.Store(true)
		if c.outbox.Protocol() == 3 {
			t.putLocked(c.outbox, resp.Push(resp.BulkString("tracking-redir-broken"), resp.Int(c.redirectID)).AppendTo(nil, 3))
		}
	case to.Protocol() != 3:
		if redirected && to.Subscribed() {
			t.putLocked(to, resp.Push(resp.BulkString("message"), resp.BulkString(invalidationChannel), keys).AppendTo(nil, 2))
		}
	case after == 0 || to != c.outbox:
		t.putLocked(to, invalidation(keys))
	case len(c.open.held) < maxHeld:
		c.open.hold(after, invalidation(keys))
	default:
		c.open.held = nil
		c.open.hold(c.open.last, invalidation(resp.Nil()))
	}
}

func invalidation(keys resp.Value) []byte {
	return resp.Push(resp.BulkString("invalidate"), keys).AppendTo(nil, 3)
}
