package dynamo

import "github.com/rondokv/rondo/engine/object"

// Some keys are a cache (Options.Lifetime). All of them expire, and what is dead among them is forgotten after a while, whether or not all members have agreed:
// a replica that was away for longer may show such a key again, until it expires.

// forgottenOf is forgotten for one key.
func (p *Partition) forgottenOf(name []byte) object.HLC {
	f := p.forgotten()
	if p.opts.Lifetime == nil || p.self < 0 || p.alone || p.opts.Lifetime(name) == 0 {
		return f
	}
	return max(f, p.windowAt(p.host.Now().Millis()-int64(p.opts.Limits.CacheGrace/Millisecond)))
}

// windowAt returns the end of the last window that had ended at a time in ms.
func (p *Partition) windowAt(ms int64) object.HLC {
	return object.WindowEnd(object.HLCOf(ms), p.opts.Limits.DeadWindow)
}

// around returns up to where other replicas may have forgotten a key that is forgotten here up to used: further, and less far.
func (p *Partition) around(used object.HLC) (more, less object.HLC) {
	if used <= p.mark.used {
		return p.mark.agreed, p.mark.before
	}
	window := int64(1) << p.opts.Limits.DeadWindow
	return p.windowAt(used.Millis() + 1 + window), p.windowAt(used.Millis() + 1 - window)
}

// limit gives the keys that the operation has written an expiry, where they need one and have none.
func (x *Execution) limit(keys []object.KeyRef, lifetime func([]byte) int64, stamp object.Stamp) {
	for i := range keys {
		k := &x.View.Keys[i]
		ttl := lifetime(keys[i].Name)
		if ttl == 0 || !x.wrote(i) || !k.Exists() || k.ExpireAt() != 0 {
			continue
		}
		last := 0
		for _, c := range x.mutation.Changes {
			last = max(last, c.Tick)
		}
		at := stamp.Tick(last)
		c := object.Change{Key: i, Tick: last, SetExpiry: true, ExpireAt: at.HLC.Millis() + ttl}
		x.mutation.Changes = append(x.mutation.Changes, c)
		k.Look(at.HLC)
		k.Apply(&c, at)
	}
}
