package peer

import "time"

// watch is the goroutine that checks the health of all links, with one ticker for all of them.
func (l *Links) watch() {
	t := time.NewTicker(l.limits.tick())
	defer t.Stop()
	last, late := l.now(), time.Duration(0)
	for {
		select {
		case <-l.ctx.Done():
			return
		case <-t.C:
		}
		now := l.now()
		if now-last > l.limits.DownAfter/2 {
			late = now // this node stood still, so silence until now does not count
		}
		last = now
		for _, k := range *l.links.Load() {
			k.check(now, late)
		}
	}
}

// check pings the peer when a ping is due, and marks the link down when the peer has been silent for too long.
func (k *link) check(now, late time.Duration) {
	limits := &k.links.limits
	var out, in *half // to close
	k.mu.Lock()
	if k.in != nil {
		if k.heard.Swap(false) {
			k.in.heard = now
		} else if now-max(k.in.heard, late) > limits.silence() {
			in = k.in
		}
	}
	if k.up && k.broken != 0 && now-max(k.broken, late) > limits.remake() {
		k.fallLocked("connection broken")
	}
	since := now - k.ping.at
	switch {
	case k.out == nil:
	case k.ping.open && k.in != nil:
		if k.silentLocked(now, late) {
			k.counts.silences++
			k.fallLocked("no answer to a ping")
			out = k.out
		}
	case since >= limits.IdlePing, k.traffic && since >= limits.busyPing():
		if !k.traffic && !k.writing && k.queue.empty() {
			k.queue.trim()
		}
		k.pingLocked(now)
		k.wakeLocked()
	}
	k.mu.Unlock()
	k.loseOut(out)
	k.loseIn(in)
}

// silentLocked reports whether the ping has gone unanswered for too long. If a backlog or a long frame is moving in front of the
// ping or its pong, the peer has more time, up to a limit.
func (k *link) silentLocked(now, late time.Duration) bool {
	limits := &k.links.limits
	asked := max(k.ping.at, late)
	moved := max(asked, time.Duration(k.moved.Load()))
	return now-moved >= limits.DownAfter || now-asked >= limits.most()
}

// pingLocked sends a ping, and stops waiting for the answer to the previous one.
func (k *link) pingLocked(now time.Duration) {
	k.ping = ping{n: k.ping.n + 1, at: now, open: true}
	k.traffic = false
	k.sendStatusLocked()
	k.queue.control(kindPing, beat(k.ping.n))
}

// pinged answers a ping that came in over h. The pong goes out over the connection that this node dialed. So the peer gets it
// only if each side can hear the other.
func (k *link) pinged(h *half, n uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	switch {
	case k.in != h, k.stuck():
	case k.out == nil:
		k.owed, k.owes = n, true
	default:
		k.queue.control(kindPong, beat(n))
		k.wakeLocked()
	}
}

// stuck reports whether the handler has had a long message for longer than any successful one takes. Then the disk hangs.
// Messages that the handler takes on the connection's own goroutine need no such check: while it is busy no ping is read.
func (k *link) stuck() bool {
	since := time.Duration(k.handled.Load())
	return since != 0 && k.links.now()-since > k.links.limits.most()
}

// ponged handles the answer to a ping.
func (k *link) ponged(h *half, n uint64) {
	k.mu.Lock()
	defer k.mu.Unlock()
	if k.in != h || k.out == nil || !k.ping.open || n != k.ping.n {
		return
	}
	k.ping.open = false
	k.broken = 0
	k.out.proof = true
	took := k.links.now() - k.ping.at
	if k.latency == 0 {
		k.latency = took
	}
	k.latency += (took - k.latency) / 8
	if !k.up {
		k.up = true
		k.links.repeats.Forget(k.name())
		k.links.report(k)
	}
}

// breakLocked records that a connection of the link was lost or replaced.
func (k *link) breakLocked() {
	k.ping.open = false
	if k.up && k.broken == 0 {
		k.broken = k.links.now()
	}
}

// fallLocked records that the link is down.
func (k *link) fallLocked(why string) {
	if !k.up {
		return
	}
	k.up, k.fell, k.broken, k.why = false, true, 0, why
	k.links.report(k)
}

// unsaid returns what to report to the handler: Down, Up, or both in this order.
func (k *link) unsaid() (down, up bool, why string) {
	k.mu.Lock()
	defer k.mu.Unlock()
	down = k.told && (k.fell || !k.up)
	up = k.up && (down || !k.told)
	k.told, k.fell = k.up, false
	return down, up, k.why
}
