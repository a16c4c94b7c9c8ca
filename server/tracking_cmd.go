package server

import (
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/command"
)

// tracking is what a client has chosen with CLIENT TRACKING. Only the connection's goroutine uses it.
type tracking struct {
	*follower
	tracker               *tracker
	optIn, optOut, noLoop bool
	// chosen: CLIENT CACHING was about the next command or transaction.
	chosen bool
}

const (
	errNotTracking resp.Error = "ERR CLIENT CACHING can be called only when the client is in tracking mode with OPTIN or OPTOUT mode enabled"
	errCachingYes  resp.Error = "ERR CLIENT CACHING YES is only valid when tracking is enabled in OPTIN mode."
	errCachingNo   resp.Error = "ERR CLIENT CACHING NO is only valid when tracking is enabled in OPTOUT mode."
	errRedirGone   resp.Error = "ERR The client ID you want redirect to does not exist"
	errRedirBusy   resp.Error = "ERR The client ID you want redirect to is busy, try again"
	errRedirTwice  resp.Error = "ERR A client can only redirect to a single other client"
	errPrefixAlone resp.Error = "ERR PREFIX option requires BCAST mode to be enabled"
	errOptBcast    resp.Error = "ERR OPTIN and OPTOUT are not compatible with BCAST"
	errOptBoth     resp.Error = "ERR You can't specify both OPTIN mode and OPTOUT mode"
	errSwitchBcast resp.Error = "ERR You can't switch BCAST mode on/off before disabling tracking for this client, and then re-enabling it with a different mode."
	errSwitchOpt   resp.Error = "ERR You can't switch OPTIN/OPTOUT mode before disabling tracking for this client, and then re-enabling it with a different mode."
	errBcastPart   resp.Error = "ERR BCAST needs a node with copies of all keys, and this one has not: use the cluster port of every node"
)

func clientTracking(s *session, _ *resp.Command, args [][]byte) resp.Value {
	next := tracking{tracker: s.srv.tracker, follower: &follower{session: s, whole: s.seesWhole()}}
	if bad := next.parse(s, args[3:]); bad != "" {
		return bad.Value()
	}
	switch {
	case resp.EqualFold(args[2], "off"):
		s.stopTracking()
		return resp.OK()
	case !resp.EqualFold(args[2], "on"):
		return resp.ErrSyntax.Value()
	}
	if bad := next.check(s.tracking); bad != "" {
		return bad.Value()
	}
	if next.bcast && next.whole && !s.ring.HoldsAll() {
		return errBcastPart.Value()
	}
	s.outbox()
	if next.to != nil && !next.to.openBox() {
		return errRedirBusy.Value()
	}
	if now := s.tracking; now != nil {
		next.cache, next.chosen = now.cache, now.chosen
	} else {
		next.cache = new(clientCache)
	}
	s.tracking = &next
	s.following.Store(next.follower)
	s.srv.tracker.follow(next.follower)
	s.out.lockPushes() // what the rest of the batch reads must be written before it is invalidated
	return resp.OK()
}

// parse reads the options behind ON and OFF.
func (t *tracking) parse(s *session, args [][]byte) resp.Error {
	for i := 0; i < len(args); i++ {
		more := i+1 < len(args)
		switch arg := args[i]; {
		case resp.EqualFold(arg, "redirect") && more:
			i++
			if t.to != nil {
				return errRedirTwice
			}
			id, ok := resp.ParseInt(args[i])
			if !ok {
				return resp.ErrNotInteger
			}
			if t.id, t.to = id, s.srv.sessions.find(id); t.to == nil {
				return errRedirGone
			}
		case resp.EqualFold(arg, "bcast"):
			t.bcast = true
		case resp.EqualFold(arg, "optin"):
			t.optIn = true
		case resp.EqualFold(arg, "optout"):
			t.optOut = true
		case resp.EqualFold(arg, "noloop"):
			t.noLoop = true
		case resp.EqualFold(arg, "prefix") && more:
			i++
			t.prefixes = append(t.prefixes, string(args[i]))
		default:
			return resp.ErrSyntax
		}
	}
	return ""
}

// check returns why the options do not fit each other, or those that hold now (nil: none).
func (t *tracking) check(now *tracking) resp.Error {
	switch {
	case !t.bcast && len(t.prefixes) > 0:
		return errPrefixAlone
	case now != nil && now.bcast != t.bcast:
		return errSwitchBcast
	case t.bcast && (t.optIn || t.optOut):
		return errOptBcast
	case t.optIn && t.optOut:
		return errOptBoth
	case now != nil && (t.optIn && now.optOut || t.optOut && now.optIn):
		return errSwitchOpt
	}
	for i, p := range t.prefixes {
		if now != nil {
			for _, old := range now.prefixes {
				if overlap(p, old) {
					return resp.Error("ERR Prefix '" + p + "' overlaps with an existing prefix '" + old + "'. Prefixes for a single client must not overlap.")
				}
			}
		}
		for _, other := range t.prefixes[i+1:] {
			if overlap(p, other) {
				return resp.Error("ERR Prefix '" + p + "' overlaps with another provided prefix '" + other + "'. Prefixes for a single client must not overlap.")
			}
		}
	}
	if t.bcast && len(t.prefixes) == 0 && (now == nil || !slices.Contains(now.prefixes, "")) {
		t.prefixes = []string{""}
	}
	if now != nil {
		t.prefixes = slices.Concat(now.prefixes, t.prefixes)
	}
	slices.Sort(t.prefixes)
	return ""
}

func overlap(a, b string) bool { return strings.HasPrefix(a, b) || strings.HasPrefix(b, a) }

// stopTracking ends CLIENT TRACKING, if the client has it.
func (s *session) stopTracking() {
	if s.tracking != nil {
		s.srv.tracker.leave(s.tracking.cache)
		s.tracking = nil
		s.following.Store(nil)
	}
}

// openBox makes sure that the client can get pushes. Any goroutine may call it. A box is made by the connection's own goroutine, which is woken;
// false: it is busy for long.
func (s *session) openBox() bool {
	s.needsBox.Store(true)
	for began := time.Now(); s.out.box.Load() == nil; {
		if time.Since(began) > time.Second || s.conn.Ended() {
			return false
		}
		s.conn.Wake()
		<-time.After(time.Millisecond)
	}
	return true
}

func clientCaching(s *session, _ *resp.Command, args [][]byte) resp.Value {
	t := s.tracking
	yes := resp.EqualFold(args[2], "yes")
	switch {
	case t == nil:
		return errNotTracking.Value()
	case !yes && !resp.EqualFold(args[2], "no"):
		return resp.ErrSyntax.Value()
	case yes && !t.optIn:
		return errCachingYes.Value()
	case !yes && !t.optOut:
		return errCachingNo.Value()
	}
	t.chosen = true
	return resp.OK()
}

func clientGetRedir(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	return resp.Int(s.redirection())
}

// redirection returns who is told of invalidations: -1 without tracking, 0 for the client itself. Any goroutine may call it.
func (s *session) redirection() int64 {
	if f := s.following.Load(); f != nil {
		return f.id
	}
	return -1
}

func clientTrackingInfo(s *session, _ *resp.Command, _ [][]byte) resp.Value {
	flags, prefixes := []resp.Value{resp.BulkString("off")}, []resp.Value{}
	if t := s.tracking; t != nil {
		flags[0] = resp.BulkString("on")
		for _, f := range []struct {
			on   bool
			name string
		}{
			{t.bcast, "bcast"}, {t.optIn, "optin"}, {t.optIn && t.chosen, "caching-yes"}, {t.optOut, "optout"}, {t.optOut && t.chosen, "caching-no"},
			{t.noLoop, "noloop"}, {t.broken.Load(), "broken_redirect"},
		} {
			if f.on {
				flags = append(flags, resp.BulkString(f.name))
			}
		}
		prefixes = resp.BulkStrings(t.prefixes)
	}
	return resp.Map(
		resp.BulkString("flags"), resp.Set(flags...),
		resp.BulkString("redirect"), resp.Int(s.redirection()),
		resp.BulkString("prefixes"), resp.Array(prefixes...))
}

// track notes the keys of which the client will have copies. It is called before the operation begins. t may be nil.
func (t *tracking) track(e *entry, op command.Op) command.Op {
	if t == nil || op == nil || t.bcast || t.optIn && !t.chosen || t.optOut && t.chosen {
		return op
	}
	tracker := t.tracker
	if script, ok := command.Inner(op).(*command.Program); ok {
		script.Track(tracker.noteFromNow(t.cache), tracker.expires)
		return op
	}
	if !e.cmd.Is(resp.ReadOnly) {
		return op
	}
	for _, key := range op.Reads().Keys {
		tracker.note(t.cache, key)
	}
	return &command.Tracked{Op: op, Expires: tracker.expires}
}

// done is called with the operation of a command that is done, or with its parts. If other nodes have read the keys, this node may not hear
// of their changes, so the client must not keep them. That is so after a forwarded operation and after a spanning transaction. t may be nil.
func (t *tracking) done(op command.Op, parts *scattered, spanned bool) {
	if t == nil {
		return
	}
	eachOp(op, parts, func(op command.Op) {
		if command.TrackedElsewhere(op) || spanned && isTracked(op) {
			for _, key := range op.Reads().Keys {
				t.invalidate(key.Name)
			}
		}
	})
}

func isTracked(op command.Op) bool {
	_, ok := op.(*command.Tracked)
	return ok
}

// endChoice ends what CLIENT CACHING has chosen, after the command or transaction that it was about. e is nil for an unknown command.
// t may be nil.
func (t *tracking) endChoice(e *entry, inMulti bool) {
	if t != nil && t.chosen && !inMulti && (e == nil || !strings.HasPrefix(e.cmd.Name, "client|")) {
		t.chosen = false
	}
}
