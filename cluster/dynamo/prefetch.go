package dynamo

import "github.com/rondokv/rondo/engine/prefetch"

// Prefetch brings into the processor's caches what the next step of a replicated partition most likely touches. A thousand partitions take
// turns, so the step would wait for each of these, one after the other. It changes nothing.
func (p *Partition) Prefetch(write bool) {
	prefetch.Front(p.ids)
	prefetch.Front(p.ownReady.Messages)
	prefetch.Front(p.ops.entries)
	prefetch.Front(p.bufs.key)
	prefetch.Front(p.bufs.rows)
	prefetch.Front(p.local.View.Keys)
	if !write {
		return
	}
	prefetch.At(p.healing, 2*prefetch.Line)
	prefetch.Front(p.ownReady.Writes)
	prefetch.Front(p.ownReady.Counts)
	prefetch.Front(p.held.items)
	prefetch.Front(p.bufs.out)
	prefetch.Front(p.bufs.before)
	prefetch.Front(p.states)
	prefetch.Front(p.refs)
}
