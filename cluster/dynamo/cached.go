package dynamo

import "github.com/rondokv/rondo/engine/object"

// Some keys are a cache (Options.Lifetime). All of them expire, and what is dead among them is purged after a while, whether or not all members have agreed:
// a replica that was down for longer may show such a key again, until it expires.

// HasCache reports whether some keys may be a cache.
func (o *Options) HasCache() bool { return o.Lifetime != nil && (o.NoCache == nil || !o.NoCache()) }

// purgedOf is purged for one key.
func (en *env) purgedOf(name []byte) object.HLC {
	if en.opts.Lifetime == nil || en.opts.Lifetime(name) == 0 {
		return en.purged()
	}
	return en.purgedCache()
}

// purgedCache is purged for cache keys.
func (en *env) purgedCache() object.HLC {
	f := en.purged()
	if en.place.self < 0 || en.alone {
		return f
	}
	return max(f, en.windowAt(en.host.Now().Millis()-int64(en.opts.Limits.CacheGrace/Millisecond)))
}

// windowAt returns the end of the last window that had ended at a time in ms.
func (en *env) windowAt(ms int64) object.HLC {
	return object.WindowEnd(object.HLCOf(ms), en.opts.Limits.DeadWindow)
}

// around returns up to where other replicas may have purged a key that is purged here up to used: further, and less far.
func (en *env) around(used object.HLC) (more, less object.HLC) {
	if used <= en.mark.used {
		return en.mark.agreed, en.mark.before
	}
	window := int64(1) << en.opts.Limits.DeadWindow
	return en.windowAt(used.Millis() + 1 + window), en.windowAt(used.Millis() + 1 - window)
}

// limit gives the keys that the operation has written an expiry, where they need one and have none.
func (x *execution) limit(keys []object.KeyRef, lifetime func([]byte) int64, stamp object.Stamp) {
	last := 0
	for i := range x.mutation.Changes {
		last = max(last, x.mutation.Changes[i].Tick)
	}
	for i := range keys {
		k := &x.View.Keys[i]
		ttl := lifetime(keys[i].Name)
		if ttl == 0 || !x.wrote(i) || !k.Exists() || k.ExpireAt() != 0 {
			continue
		}
		at := stamp.Tick(last)
		c := object.Change{Key: i, Tick: last, SetExpiry: true, ExpireAt: at.HLC.Millis() + ttl}
		x.mutation.Changes = append(x.mutation.Changes, c)
		k.Look(at.HLC)
		k.Apply(&c, at)
	}
}
