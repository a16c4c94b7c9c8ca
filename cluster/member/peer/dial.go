package peer

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"math/rand/v2"
	"net"
	"slices"
	"time"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/sys"
)

// run is the goroutine that connects to the peer and writes to it, until the link is removed.
func (k *link) run() {
	var pause time.Duration
	var unknown introduction
	for k.awaitRoute() {
		h, err := k.connect()
		k.mismatch.note(err)
		expected := unknown.excuses(err, k.links.now())
		if err != nil {
			k.failed(err, expected)
		} else {
			k.write(h)
			k.mu.Lock()
			if h.worked {
				pause = -1 // the connection worked: dial again at once
			}
			k.mu.Unlock()
		}
		if pause = nextPause(pause, &k.links.limits); !k.rest(pause) {
			return
		}
	}
}

// awaitRoute waits until the peer may be dialed; false when the link ends.
func (k *link) awaitRoute() bool {
	for !k.gone() {
		if k.route().dial != "" {
			return true
		}
		<-k.kick
	}
	return false
}

func (k *link) route() route {
	k.mu.Lock()
	defer k.mu.Unlock()
	return k.to
}

// nextPause doubles the pause within its bounds; a negative pause means none this time.
func nextPause(pause time.Duration, l *Limits) time.Duration {
	if pause < 0 {
		return 0
	}
	return backoff.Doubling[time.Duration]{First: l.BackoffMin, Longest: l.BackoffMax}.Next(pause)
}

// rest waits between half of the pause and all of it, or until there is a reason to dial; false when closing.
func (k *link) rest(pause time.Duration) bool {
	if pause > 0 {
		pause = pause/2 + rand.N(pause/2+1)
	}
	t := time.NewTimer(pause)
	defer t.Stop()
	select {
	case <-t.C:
	case <-k.kick:
	case <-k.links.ctx.Done():
		return false
	}
	return true
}

// connect dials the peer and does the handshake.
func (k *link) connect() (*half, error) {
	l, to := k.links, k.route()
	ctx, cancel := context.WithDeadline(l.ctx, l.handshakeEnd())
	defer cancel()
	raw, err := l.dialer(ctx, to.dial)
	if err != nil {
		return nil, fmt.Errorf("dial: %w", err)
	}
	stop := context.AfterFunc(l.ctx, func() { _ = raw.Close() })
	defer stop()
	h, err := k.greet(raw, to.addr, l.handshakeEnd())
	if err == nil {
		err = k.holdOut(h, to)
	}
	if err != nil {
		_ = raw.Close()
		return nil, err
	}
	return h, nil
}

// cluster returns the cluster id for the hello.
func (k *link) cluster() ClusterID {
	l := k.links.lineage()
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.former && k.survivor.Load() && l.before != (ClusterID{}) {
		return l.before
	}
	return l.now
}

// greet sends the hello and reads the answer.
func (k *link) greet(raw net.Conn, addr string, until time.Time) (*half, error) {
	l := k.links
	if err := raw.SetDeadline(until); err != nil {
		return nil, fmt.Errorf("set deadline: %w", err)
	}
	sys.LimitUnsent(raw, pieceBytes) // short messages overtake only what the kernel does not have yet
	conn := raw
	if l.tls != nil {
		var err error
		if conn, err = l.tls.client(l.ctx, raw, Peer{ID: k.id, Addr: addr}); err != nil {
			return nil, err
		}
	}
	h := hello{
		lowest: lowestVersion, highest: wire.Version, cluster: k.cluster(), from: l.self, to: k.id, inc: l.inc,
		status: l.guard.Status(k.id), levels: l.levelsWith(wire.OwnFeatureLevel), claim: l.claim(),
	}
	h.passwords = l.passwords
	h.protection = l.protection
	if _, err := conn.Write(appendHello(nil, &h)); err != nil {
		return nil, fmt.Errorf("say hello: %w", err)
	}
	kind, body, err := readGreeting(conn)
	if err != nil {
		return nil, err
	}
	w, err := decodeWelcome(kind, body)
	out := &half{conn: conn, raw: raw, inc: w.inc, levels: w.levels, claim: w.claim, toldGeneration: h.generation, toldRequired: h.required}
	switch {
	case err != nil:
		l.guard.Admit(k.id, w.status) // a refusal may say that this node is rolled back
		return nil, err
	case w.node != k.id:
		return nil, fmt.Errorf("%w: %016x", errMeant, uint64(w.node))
	case w.version < lowestVersion || w.version > wire.Version:
		return nil, fmt.Errorf("%w: version %d, this node speaks %d to %d", errGreeting, w.version, lowestVersion, wire.Version)
	case l.outdated(w.level):
		return nil, ErrOldRelease
	case !l.sharesKey(k.id, out):
		return nil, fmt.Errorf("%w: %s", errCopy, RefusedKey)
	case k.contest(out) == RefusedInUse:
		return nil, fmt.Errorf("%w: %s", errCopy, RefusedInUse)
	case !l.guard.Admit(k.id, w.status):
		return nil, errRolledBack
	}
	if err := raw.SetDeadline(time.Time{}); err != nil {
		return nil, fmt.Errorf("set deadline: %w", err)
	}
	return out, nil
}

// introductionLasts is how long a peer may take to hear of this node.
const introductionLasts = 30 * time.Second

// introduction is the time in which a peer refuses this node as a stranger. Two nodes learn of each other at different times, so the
// first to dial is usually refused. Only a lasting refusal is a fault.
type introduction struct {
	began time.Duration // 0: the last attempt had another result
}

// excuses takes the result of each attempt to connect, and reports whether it is such a refusal, and is still to be expected.
func (i *introduction) excuses(err error, now time.Duration) bool {
	if refused, ok := errors.AsType[*RefusedError](err); !ok || refused.Reason != RefusedUnknown {
		i.began = 0
		return false
	}
	i.began = cmp.Or(i.began, now)
	return now-i.began < introductionLasts
}

// failed handles a failed attempt to connect. An expected failure is not logged.
func (k *link) failed(err error, expected bool) {
	if k.links.ctx.Err() != nil {
		return
	}
	var refused *RefusedError
	k.mu.Lock()
	k.counts.failures++
	if errors.As(err, &refused) && refused.Reason == RefusedCluster {
		k.former = !k.former // the peer may not have heard that the cluster has a new id after a recovery
	}
	k.fallLocked("cannot connect") // the link cannot be repaired at once
	addr, removed := k.to.addr, k.removed
	k.mu.Unlock()
	if refused != nil && refused.Reason == RefusedStale && k.links.onStale != nil {
		k.links.onStale()
	}
	if expected || removed {
		return
	}
	say, more := k.links.repeats.Admit(k.name())
	if !say {
		return
	}
	level := slog.LevelInfo
	lasting := []error{errCopy, errMeant, errRolledBack, ErrOldRelease, ErrIdentity}
	if refused != nil || slices.ContainsFunc(lasting, func(e error) bool { return errors.Is(err, e) }) {
		level = slog.LevelWarn // waiting will not help
	}
	k.links.log.Log(k.links.ctx, level, "cannot connect to peer", "peer", k.name(), "addr", addr, "err", err, "unreported", more)
}

func (k *link) name() string { return fmt.Sprintf("%016x", uint64(k.id)) }
