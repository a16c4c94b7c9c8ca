package streamcmd

import (
	"math"

	"github.com/rondokv/rondo/datatype/stream"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

const (
	errNackMode      resp.Error = "ERR mode must be SILENT, FAIL, or FATAL"
	errNackNumIDs    resp.Error = "ERR numids must be a positive integer"
	errNackTooFewIDs resp.Error = "ERR number of IDs doesn't match numids"
	errNackNoIDs     resp.Error = "ERR syntax error, expected IDS keyword"
	errNackCount     resp.Error = "ERR Invalid RETRYCOUNT value, must be >= 0"
)

// nackMode says how XNACK changes the number of an entry's deliveries.
type nackMode uint8

const (
	nackFail   nackMode = iota // FAIL: the number stays
	nackSilent                 // SILENT: the last delivery does not count
	nackFatal                  // FATAL: the number becomes the greatest integer
)

// nack is XNACK: https://redis.io/commands/xnack
type nack struct {
	mode       nackMode
	ids        []stream.ID
	deliveries int64 // the new number of deliveries; negative to follow the mode
	force      bool
}

// parseNack parses XNACK. As in Redis, a missing group is reported before a wrong argument.
func parseNack(args [][]byte, db uint8) (command.Op, resp.Value) {
	n := &nack{deliveries: -1}
	bad := n.parse(args[3:])
	return onGroup(args[1:], db, noKeyOrGroup, func(g *group) resp.Value {
		if bad != "" {
			return bad.Value()
		}
		return resp.Int(n.release(g))
	}).WithEntries(), resp.Value{}
}

// parse reads the mode, and then IDS and the options in any order.
func (n *nack) parse(args [][]byte) resp.Error {
	switch {
	case command.IsWord(args[0], "silent"):
		n.mode = nackSilent
	case command.IsWord(args[0], "fatal"):
		n.mode = nackFatal
	case !command.IsWord(args[0], "fail"):
		return errNackMode
	}
	var ids [][]byte
	for args = args[1:]; len(args) > 0; {
		switch word, rest := args[0], args[1:]; {
		case command.IsWord(word, "force"):
			n.force, args = true, rest
		case command.IsWord(word, "retrycount") && len(rest) > 0:
			count, ok := resp.ParseInt(rest[0])
			if !ok {
				return resp.ErrNotInteger
			}
			if count < 0 {
				return errNackCount
			}
			n.deliveries, args = count, rest[1:]
		case command.IsWord(word, "ids") && len(rest) > 0:
			count, ok := resp.ParseInt(rest[0])
			if !ok || count < 1 || count > math.MaxInt32 {
				return errNackNumIDs
			}
			if count >= int64(len(rest)) {
				return errNackTooFewIDs
			}
			ids, args = rest[1:1+count], rest[1+count:]
		default:
			return resp.UnknownStreamOption("XNACK", word)
		}
	}
	if ids == nil {
		return errNackNoIDs
	}
	n.ids = leadingIDs(ids)
	if len(n.ids) < len(ids) {
		return errStreamID
	}
	return ""
}

// release takes the entries from their consumers, and returns their number. As in Redis, an id counts each time that it is named.
func (n *nack) release(g *group) (released int64) {
	s := g.Open()
	for _, id := range n.ids {
		p, found := g.pending(id)
		if !found && n.force {
			_, found = entryOf(g.KeyRows, s, id)
		}
		if found {
			g.putPending(stream.Pending{ID: id, Released: true, Deliveries: n.deliveriesAfter(p.Deliveries)})
			released++
		}
	}
	return released
}

func (n *nack) deliveriesAfter(before int64) int64 {
	switch {
	case n.deliveries >= 0:
		return n.deliveries
	case n.mode == nackFatal:
		return math.MaxInt64
	case n.mode == nackSilent:
		return max(before-1, 0)
	}
	return before
}
