package peer

import (
	"errors"
	"fmt"
	"log/slog"
	"net"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/stdx"
)

// accept is the goroutine that accepts connections.
func (l *Links) accept() {
	pause := time.Duration(0)
	for {
		conn, err := l.listener.Accept()
		if err != nil {
			if l.ctx.Err() != nil || errors.Is(err, net.ErrClosed) {
				return
			}
			// For example out of file descriptors: other connections may end.
			pause = backoff.Doubling[time.Duration]{First: 5 * time.Millisecond, Longest: time.Second}.Next(pause)
			l.log.Error("cannot accept peers", "err", err, "again_in", pause)
			_ = stdx.Sleep(l.ctx, pause)
			continue
		}
		pause = 0
		if l.shaking.Add(1) > int64(l.limits.Handshakes) {
			l.shaking.Add(-1)
			l.refuse(conn, nil, RefusedCrowded, 0, nil)
			_ = conn.Close()
			continue
		}
		l.mu.Lock()
		if l.closed {
			l.mu.Unlock()
			_ = conn.Close()
			return
		}
		l.accepted[conn] = struct{}{}
		l.mu.Unlock()
		l.owned.Go(func() { l.serve(conn) })
	}
}

// serve is the goroutine of one accepted connection.
func (l *Links) serve(raw net.Conn) {
	defer func() {
		_ = raw.Close()
		l.mu.Lock()
		delete(l.accepted, raw)
		l.mu.Unlock()
	}()
	k, h := l.welcome(raw)
	l.shaking.Add(-1)
	if k == nil {
		return
	}
	err := newReader(k, h).run()
	k.loseIn(h)
	if err != nil {
		k.complain(err)
	}
}

// complain logs a message that violates the protocol.
func (k *link) complain(err error) {
	if k.links.ctx.Err() == nil && !k.gone() {
		k.links.log.Warn("connection from peer closed: bad frame", "peer", k.name(), "err", err)
	}
}

// welcome does the handshake of an accepted connection; nil if it is refused.
func (l *Links) welcome(raw net.Conn) (*link, *half) {
	if err := raw.SetDeadline(l.handshakeEnd()); err != nil {
		return nil, nil // closed
	}
	conn := raw
	if l.tls != nil {
		tc, err := l.tls.server(l.ctx, raw)
		if err != nil {
			l.refuse(raw, nil, RefusedTLS, 0, err)
			return nil, nil
		}
		conn = tc
	}
	kind, body, err := readGreeting(conn)
	var said hello
	if err == nil && kind != kindHello {
		err = fmt.Errorf("%w: %s", errGreeting, kind)
	}
	if err == nil {
		said, err = decodeHello(body)
	}
	if err != nil {
		l.refuse(raw, nil, RefusedGarbage, 0, err)
		return nil, nil
	}
	h := &half{conn: conn, raw: raw, inc: said.inc, levels: said.levels, claim: said.claim}
	k, reason, err := l.judge(h, &said)
	if reason != 0 {
		l.refuse(raw, conn, reason, uint64(said.from), err)
		return nil, nil
	}
	w := welcome{
		version: min(said.highest, wire.Version), node: l.self, inc: l.inc,
		status: l.guard.Status(said.from), levels: l.levelsWith(said.level), claim: l.claim(),
	}
	if _, err := conn.Write(appendWelcome(nil, &w)); err != nil {
		l.refuse(raw, nil, RefusedGarbage, uint64(said.from), err)
		return nil, nil
	}
	if raw.SetDeadline(time.Time{}) != nil || !k.holdIn(h) {
		return nil, nil // meanwhile another life took the link, or the peer is no member any more
	}
	return k, h
}

// judge decides whether to accept the node that sent a hello.
func (l *Links) judge(in *half, h *hello) (*link, Refusal, error) {
	k := (*l.links.Load())[h.from]
	foreign := l.lineage().admits(h.cluster, k != nil && k.survivor.Load())
	switch {
	case h.highest < lowestVersion || h.lowest > wire.Version || h.lowest > h.highest:
		return nil, RefusedVersion, fmt.Errorf("it speaks %d to %d, this node %d to %d", h.lowest, h.highest, lowestVersion, wire.Version)
	case foreign != 0:
		return nil, foreign, fmt.Errorf("cluster %x", h.cluster)
	case l.outdated(h.level):
		return nil, RefusedVersion, ErrOldRelease
	case h.from == l.self:
		return nil, RefusedSelf, nil
	case h.to != l.self:
		return nil, RefusedOther, fmt.Errorf("for %016x", uint64(h.to))
	case !l.sharesKey(h.from, in):
		return nil, RefusedKey, nil
	}
	if l.tls != nil {
		switch err := l.tls.verify(in.conn, l.claimed(h.from, k)); {
		case k == nil && errors.Is(err, errNoAddress):
			return nil, RefusedUnknown, nil
		case err != nil:
			return nil, RefusedIdentity, err
		}
	}
	contested := RefusedUnknown
	if k != nil {
		contested = k.contest(in)
	}
	if contested == 0 && k.waiting.Load() {
		contested = l.checkWaiting(h)
	}
	// An old copy may not know the members of today, so it learns from nodes that it takes for strangers, too. But the status of a
	// member's twin must not stop this node.
	if contested != RefusedInUse && !l.guard.Admit(h.from, h.status) {
		return nil, RefusedRollback, nil
	}
	return k, contested, nil
}

// claimed returns the node that a hello names, with its address if that is known. k is its link, or nil for a stranger.
func (l *Links) claimed(id object.NodeID, k *link) Peer {
	if k == nil {
		return Peer{ID: id, Addr: l.addrOf(id)}
	}
	k.mu.Lock()
	defer k.mu.Unlock()
	return Peer{ID: id, Addr: k.to.addr}
}

// refuse counts and logs a refusal and, if conn is not nil, tells the other side.
func (l *Links) refuse(raw, conn net.Conn, reason Refusal, from uint64, err error) {
	l.refused[reason].Add(1)
	if l.ctx.Err() != nil {
		return
	}
	if conn != nil {
		_, _ = conn.Write(appendRefusal(nil, reason, l.guard.Status(object.NodeID(from)))) // within the time of the handshake
	}
	say, more := l.repeats.Admit(reason.String())
	if !say {
		return
	}
	level := slog.LevelWarn
	if reason == RefusedUnknown {
		level = slog.LevelInfo // a joining node may dial before this node knows it
	}
	l.log.Log(l.ctx, level, "connection refused", "reason", reason.String(), "remote", raw.RemoteAddr().String(),
		"node", fmt.Sprintf("%016x", from), "err", err, "unreported", more)
}
