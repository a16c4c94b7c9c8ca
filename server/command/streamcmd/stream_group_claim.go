package streamcmd

import (
	"math"

	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// claim is how XCLAIM and XAUTOCLAIM give entries to a consumer.
type claim struct {
	consumer []byte
	minIdle  int64 // ms
	justID   bool

	// Only XCLAIM sets these.
	force      bool
	time       int64 // the new time of delivery; negative for now
	idle       bool  // time counts back from now
	deliveries int64 // the new number of deliveries; negative to count on
	lastID     stream.ID
}

func newClaim(args [][]byte, command string) (claim, resp.Error) {
	c := claim{consumer: args[3], time: -1, deliveries: -1}
	var ok bool
	if c.minIdle, ok = resp.ParseInt(args[4]); !ok {
		return c, resp.InvalidArgument("min-idle-time", command)
	}
	return c, ""
}

// take gives a pending entry to the consumer, and returns the reply for it.
func (c *claim) take(g *group, p stream.Pending, e *stream.Entry) resp.Value {
	now := g.In.Now()
	p.Released, p.Deleted = false, false
	if p.Consumer, p.Time = c.consumer, c.time; c.idle {
		p.Time = now - c.time
	}
	if p.Time < 0 || p.Time > now {
		p.Time = now
	}
	switch {
	case c.deliveries >= 0:
		p.Deliveries = c.deliveries
	case !c.justID:
		p.CountDelivery()
	}
	if g.putPending(p); c.justID {
		return idReply(p.ID)
	}
	return showEntry(g.KeyRows, e)
}

// parseOptions reads the arguments of XCLAIM behind the ids.
func (c *claim) parseOptions(args [][]byte) resp.Error {
	for i := 0; i < len(args); i++ {
		word, valued, ok := args[i], i+1 < len(args), true
		var name string
		switch {
		case command.IsWord(word, "force"):
			c.force = true
		case command.IsWord(word, "justid"):
			c.justID = true
		case command.IsWord(word, "idle") && valued:
			i, name, c.idle = i+1, "IDLE", true
			c.time, ok = resp.ParseInt(args[i])
		case command.IsWord(word, "time") && valued:
			i, name, c.idle = i+1, "TIME", false
			c.time, ok = resp.ParseInt(args[i])
		case command.IsWord(word, "retrycount") && valued:
			i, name = i+1, "RETRYCOUNT"
			c.deliveries, ok = resp.ParseInt(args[i])
		case command.IsWord(word, "lastid") && valued:
			i++
			if c.lastID, ok = parseStreamID(args[i], 0); !ok {
				return errStreamID
			}
		default:
			return resp.UnknownStreamOption("XCLAIM", word)
		}
		if !ok {
			return resp.InvalidArgument(name+" option", "XCLAIM")
		}
	}
	return ""
}

// parseClaim parses XCLAIM: https://redis.io/commands/xclaim. As in Redis, a missing group is reported before a wrong argument.
func parseClaim(args [][]byte, db uint8) (command.Op, resp.Value) {
	ids := leadingIDs(args[5:])
	c, bad := newClaim(args, "XCLAIM")
	if bad == "" {
		bad = c.parseOptions(args[5+len(ids):])
	}
	return onGroup(args[1:], db, noKeyOrGroup, func(g *group) resp.Value {
		if bad != "" {
			return bad.Value()
		}
		s := g.Open()
		var claimed []resp.Value
		for _, id := range ids {
			p, pending := g.pending(id)
			switch e, exists := entryOf(g.KeyRows, s, id); {
			case pending && !exists:
				g.dropPending(p)
			case pending && p.IdleFor(c.minIdle, g.In.Now()):
				claimed = append(claimed, c.take(g, p, &e))
			case !pending && exists && c.force:
				p.Deliveries = 1
				claimed = append(claimed, c.take(g, p, &e))
			}
		}
		if g.Last.Before(c.lastID) { // as XGROUP SETID, this passes over late entries too
			g.Progress = stream.NewProgress(c.lastID)
			g.save()
		}
		g.visit(c.consumer, len(claimed) > 0)
		return resp.Array(claimed...)
	}).WithEntries(), resp.Value{}
}

// autoClaim is XAUTOCLAIM: https://redis.io/commands/xautoclaim
type autoClaim struct {
	claim
	start stream.ID
	count int
}

const (
	// attemptsPerClaim is how many pending entries XAUTOCLAIM looks at for each of its COUNT, as the command's page says.
	attemptsPerClaim = 10
	maxClaimCount    = math.MaxInt64 / 16 // the greatest COUNT that Redis accepts
)

func parseAutoClaim(args [][]byte, db uint8) (command.Op, resp.Value) {
	o := &autoClaim{count: 100}
	var bad resp.Error
	if o.claim, bad = newClaim(args, "XAUTOCLAIM"); bad != "" {
		return nil, bad.Value()
	}
	if o.start, bad = parseRangeStart(args[5]); bad != "" {
		return nil, bad.Value()
	}
	for i := 6; i < len(args); i++ {
		switch {
		case command.IsWord(args[i], "justid"):
			o.justID = true
		case command.IsWord(args[i], "count") && i+1 < len(args):
			i++
			count, ok := resp.ParseInt(args[i])
			if !ok || count < 1 || count > maxClaimCount {
				return nil, resp.ErrClaimCount.Value()
			}
			o.count = min(batchOf(count), maxBatch/attemptsPerClaim)
		default:
			return nil, resp.ErrSyntax.Value()
		}
	}
	return onGroup(args[1:], db, noKeyOrGroup, o.eval).WithEntries(), resp.Value{}
}

func (o *autoClaim) eval(g *group) resp.Value {
	s, now, attempts := g.Open(), g.In.Now(), o.count*attemptsPerClaim
	found, _ := g.selectPending(pendingFilter{from: o.start, to: stream.MaxID(), most: attempts + 1}) // the one more is the next cursor
	attempts = min(attempts, len(found))
	// An entry that the view lacks looks deleted, and would end the loop below too early. So this loop asks for all entries at once.
	for i, due := 0, 0; i < attempts && due < o.count; i++ {
		if entryOf(g.KeyRows, s, found[i].ID); found[i].IdleFor(o.minIdle, now) {
			due++
		}
	}
	if g.Lacking() {
		return resp.Value{}
	}
	var claimed, deleted []resp.Value
	i := 0
	for ; i < attempts && len(claimed)+len(deleted) < o.count; i++ {
		switch e, exists := entryOf(g.KeyRows, s, found[i].ID); {
		case !exists:
			g.dropPending(found[i])
			deleted = append(deleted, idReply(found[i].ID))
		case found[i].IdleFor(o.minIdle, now):
			claimed = append(claimed, o.take(g, found[i], &e))
		}
	}
	var cursor stream.ID
	if i < len(found) {
		cursor = found[i].ID
	}
	g.visit(o.consumer, len(claimed) > 0)
	return resp.Array(idReply(cursor), resp.Array(claimed...), resp.Array(deleted...))
}
