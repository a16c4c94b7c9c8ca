package gossip

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math/rand/v2"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"time"

	"github.com/hashicorp/memberlist"

	"github.com/rondokv/rondo/internal/backoff"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	maxTries   = 4 // under way at once for each kind of target
	maxPerName = 8 // addresses of one DNS name, chosen at random

	tryFirst     = 200 * time.Millisecond
	tryAlone     = 5 * time.Second  // the longest pause while this node knows no other node, or has no ring
	tryJoined    = 30 * time.Second // and once it knows others, so that two groups which never met find each other
	tryDeadFirst = time.Second      // memberlist forgets dead members; without these tries a long cut would never heal
)

// targetKind keeps the tries of targets that may all hang from delaying the other tries.
type targetKind uint8

const (
	otherTarget targetKind = iota // may be behind a cut link
	nearTarget                    // a dead member of this datacenter
	namedTarget                   // needs a name server
	targetKinds
)

// target is an address to be tried: a seed, or that of a member that died.
type target struct {
	addr   string
	seed   bool
	kind   targetKind
	next   time.Time
	pause  time.Duration
	misses int
	busy   bool
}

// joinLoop looks for other members. It tries seeds until one answers, and now and then afterwards, and it tries dead members.
func (g *Gossip) joinLoop() {
	targets := map[string]*target{}
	for _, s := range g.seeds {
		targets[s] = &target{addr: s, seed: true, pause: tryFirst}
		if _, err := netip.ParseAddrPort(s); err != nil {
			targets[s].kind = namedTarget
		}
	}
	results := make(chan result, targetKinds*maxTries)
	var running [targetKinds]int
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-g.look:
		case <-timer.C:
		case r := <-results:
			running[r.t.kind]--
			g.tried(r)
		case <-g.failed:
			return
		case <-g.ctx.Done():
			return
		}
		now := time.Now()
		g.collectDead(now, targets)
		wake := now.Add(tryJoined)
		for _, t := range targets {
			switch {
			case t.busy:
			case t.next.After(now):
				wake = sooner(wake, t.next)
			case running[t.kind] < maxTries:
				t.busy = true
				running[t.kind]++
				g.wg.Go(func() { results <- result{t, g.try(t.addr)} })
			}
		}
		timer.Reset(wake.Sub(now))
	}
}

type result struct {
	t   *target
	err error
}

// collectDead makes a target of each dead member, and removes those that are back.
func (g *Gossip) collectDead(now time.Time, targets map[string]*target) {
	g.mu.Lock()
	defer g.mu.Unlock()
	dead := map[string]bool{}
	for _, e := range g.table.sorted {
		if e.swim && !e.spared || e.told.leaving {
			continue
		}
		name := nodeName(e.id) // never that of a seed, which has a port
		dead[name] = true
		if targets[name] == nil {
			targets[name] = &target{addr: e.addr, next: now.Add(jitter(tryDeadFirst)), pause: tryDeadFirst}
			if g.table.neighbour(e) {
				targets[name].kind = nearTarget
			}
		}
	}
	for name, t := range targets {
		if !t.seed && !t.busy && !dead[name] {
			delete(targets, name)
		}
	}
}

// tried schedules the next try.
func (g *Gossip) tried(r result) {
	t := r.t
	t.busy = false
	longest := tryJoined
	if t.seed && (!g.hasMembers() || g.awaitsRing()) {
		longest = tryAlone
	}
	if t.seed {
		g.seedErrors.Store(t.addr, r.err)
	}
	if r.err == nil {
		if t.misses > 0 || t.pause == tryFirst {
			g.log.Info("gossip: joined", "address", t.addr)
		}
		again := tryJoined
		if !t.seed {
			again = tryDeadFirst // the member has only now heard of its death, and the packets with its objection may miss this node
		}
		t.misses, t.pause, t.next = 0, tryDeadFirst, time.Now().Add(jitter(again))
		return
	}
	t.misses++
	if t.seed && t.misses&(t.misses-1) == 0 { // the 1st, 2nd, 4th, 8th ...
		if down := (*net.OpError)(nil); errors.As(r.err, &down) || errors.Is(r.err, errOnlySelf) {
			g.log.Info("gossip: no node answers at a seed yet", "seed", t.addr, "tries", t.misses, "reason", r.err)
		} else {
			g.log.Warn("gossip: could not join by seed (another cluster.name or gossip-key, if it is up)", "seed", t.addr, "tries", t.misses, "error", r.err)
		}
	}
	t.pause = backoff.Doubling[time.Duration]{First: tryFirst, Longest: longest}.Next(t.pause)
	t.next = time.Now().Add(jitter(t.pause))
}

// jitter is between half and one and a half of d.
func jitter(d time.Duration) time.Duration { return d/2 + rand.N(d) }

var errOnlySelf = errors.New("gossip: no other node there")

// try exchanges state with the node at an address, unless a member that is up has this address.
func (g *Gossip) try(addr string) error {
	addrs, err := lookup(g.ctx, addr)
	if err != nil {
		return err
	}
	var errs []error
	for _, ap := range addrs {
		s := ap.String()
		if g.locate != nil && s != g.addr && !g.isUp(s) && slices.Contains(g.seeds, addr) {
			if s, err = g.locate(g.ctx, addr, ap, g.View()); err != nil {
				errs = append(errs, err)
				continue
			}
		}
		if s == g.addr {
			continue
		}
		if g.isUp(s) {
			g.noteReached(addr, s)
			return nil
		}
		if err := g.joiner.join(g.ml, s); err != nil {
			errs = append(errs, err)
			continue
		}
		if g.hasMembers() {
			g.noteReached(addr, s)
			return nil
		}
	}
	if len(errs) == 0 {
		return errOnlySelf
	}
	return errors.Join(errs...)
}

// noteReached records where a target has answered, if it is a seed.
func (g *Gossip) noteReached(target, at string) {
	g.change(func(time.Time) bool {
		if !slices.Contains(g.seeds, target) || g.reached[target] == at {
			return false
		}
		g.reached[target], g.table.changed = at, true
		return true
	})
}

// ReachedSeeds returns the gossip addresses at which the seeds last answered. Options.OnChange is called when they change.
func (g *Gossip) ReachedSeeds() []string {
	g.mu.Lock()
	defer g.mu.Unlock()
	return slices.Sorted(maps.Values(g.reached))
}

// joiner is a transport that keeps the connection of each join.
type joiner struct {
	memberlist.NodeAwareTransport
	joins atomic.Uint64
	conns sync.Map // by the name of a join that is under way: *joinConn

	otherKeys otherKeys
}

// join exchanges state with the node at an IP address. memberlist passes a name in front of the address to the transport, and does not send it.
func (j *joiner) join(ml *memberlist.Memberlist, addr string) error {
	name := "join " + strconv.FormatUint(j.joins.Add(1), 10)
	var conn joinConn
	j.conns.Store(name, &conn)
	defer j.conns.Delete(name)
	_, err := ml.Join([]string{name + "/" + addr})
	// A node that hangs, stops or has another cluster name sends no whole answer.
	j.otherKeys.note(addr, err != nil && conn.answered && !conn.broken)
	if conn.dialErr != nil {
		return conn.dialErr
	}
	return oneLine(err)
}

// DialAddressTimeout implements memberlist.NodeAwareTransport.
func (j *joiner) DialAddressTimeout(a memberlist.Address, timeout time.Duration) (net.Conn, error) {
	conn, err := j.NodeAwareTransport.DialAddressTimeout(a, timeout)
	found, isJoin := j.conns.Load(a.Name)
	if !isJoin {
		return conn, err
	}
	watched := found.(*joinConn)
	watched.Conn, watched.dialErr = conn, err
	if err != nil {
		return nil, err
	}
	return watched, nil
}

// oneLine returns the error of a single address without memberlist's list around it, which prints on several lines.
func oneLine(err error) error {
	if list, ok := err.(interface{ WrappedErrors() []error }); ok && len(list.WrappedErrors()) == 1 {
		return list.WrappedErrors()[0]
	}
	return err
}

// isUp says whether a member that is up gossips at that address.
func (g *Gossip) isUp(addr string) bool {
	g.mu.Lock()
	defer g.mu.Unlock()
	for _, e := range g.table.sorted {
		if e.swim && !e.spared && e.addr == addr {
			return true
		}
	}
	return false
}

// lookup resolves host:port at each call, to a bounded number of addresses in random order.
func lookup(ctx context.Context, addr string) ([]netip.AddrPort, error) {
	host, port, err := splitAddress(addr)
	if err != nil {
		return nil, fmt.Errorf("gossip: seed %q: %w", addr, err)
	}
	ips, err := stdx.LookupHost(ctx, host)
	if err != nil {
		return nil, fmt.Errorf("gossip: seed %q: %w", addr, err)
	}
	rand.Shuffle(len(ips), func(i, j int) { ips[i], ips[j] = ips[j], ips[i] })
	var found []netip.AddrPort
	for _, ip := range ips[:min(len(ips), maxPerName)] {
		found = append(found, netip.AddrPortFrom(ip, port))
	}
	return found, nil
}
