package sim

// upgrade is the moment at which a node learns that all members are upgraded. In a seventh of the seeds, each node has its own moment,
// so the old and the new protocol run side by side. In the other seeds, nodes know it from the start.
type upgrade struct {
	done bool // survives a crash
}

// predicate returns dynamo.Options.Upgraded for the node with the given index.
func (u *upgrade) predicate(w *world, index int) func() bool {
	opsLeft := newRNG(w.seed, drawUpgrade+uint64(index)).IntN(1 + w.plan.ops*3/4)
	return func() bool {
		u.done = u.done || !w.plan.upgrades || w.opsLeft <= opsLeft
		return u.done
	}
}
