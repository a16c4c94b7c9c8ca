package cluster

// lock takes the mutex, and reports whether it had to wait.
func (p *partition) lock() (waited bool) {
	if p.mu.TryLock() {
		return false
	}
	p.mu.Lock()
	return true
}

// enterLocked comes before steps of the core that may run clients' operations, and leaveLocked after them.
func (p *partition) enterLocked() {
	if p.alone {
		return
	}
	p.meter.on = true
	if n := p.node.ticker.Standstill.Count(); n != p.standstills {
		p.standstills = n
		p.core.StoodStill()
	}
}

func (p *partition) leaveLocked() {
	if p.alone {
		return
	}
	if m := &p.meter; m.large != nil {
		p.node.busy.End(m.large, p.core.Applied())
	}
	p.meter = stepMeter{}
}
