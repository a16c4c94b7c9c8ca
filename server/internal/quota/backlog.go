package quota

// GrowBacklog raises the part Backlog if the bytes fit, and never waits. Calls must not overlap with other changes of that part.
//
// A client frees its backlog only after it has sent its whole pipeline, so clients that shared the memory evenly might all fail. Therefore
// backlogs share only half of the limit, and one client at a time may go on until all clients together reach the ceiling.
func (a *Account) GrowBacklog(bytes int64) bool {
	return a == nil || whole(bytes) <= a.Held(Backlog) || a.pool.growBacklog(a, whole(bytes))
}

func (p *Pool) growBacklog(a *Account, bytes int64) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	l, all := p.limits.Load(), p.backlogs+bytes-a.Held(Backlog)
	shared := all
	if p.longBacklog != nil {
		shared -= p.longBacklog.Held(Backlog)
	}
	a.awaitsBacklog = false
	switch {
	case l.Total == 0 || a.Exempt() || a.closed:
	case a != p.longBacklog && shared <= l.Total/2:
	case a != p.longBacklog && p.longBacklog != nil:
		a.awaitsBacklog = true
		return false
	case p.used+all > l.Ceiling:
		return false
	default:
		p.longBacklog = a
	}
	p.setLocked(a, Backlog, bytes)
	p.settleLocked()
	return true
}
