package dynamo

// A backup of a cluster copies the nodes at different times, and has no registers. So it pauses transactions (docs/design/transactions.md):
//
//	all nodes Pause ──> all nodes are Quiet ──> all nodes copy their rows ──> all nodes Unpause

// Pause is a step. Until the given time the partition stages no entry, so transactions that write wait in the queue. Earlier entries are
// committed and dropped without delay. Reads, barriers and plain operations go on.
func (p *Partition) Pause(now, until Time) {
	p.voter.pause(now, until)
	p.coord.ops.txns.dropSoon(now)
	p.Tick(now)
}

// Unpause is a step that ends a pause early.
func (p *Partition) Unpause(now Time) {
	p.voter.unpause()
	p.Tick(now)
}

// Quiet reports whether this node has no entry, as an owner or as the leader. If all owners are paused and each is then found quiet, a majority
// has the rows of every transaction that was committed before the pause.
func (p *Partition) Quiet() bool {
	return !p.voter.isLost() && len(p.voter.entries()) == 0 && len(p.coord.ops.txns.proposals()) == 0
}

// Recovered returns how many entries of earlier ballots this node has committed.
//
// Owners are found quiet at different times, so rival leaders can pass an uncommitted entry on behind the checks. A backup has all rows of
// that entry if its leader commits it before its own copy. So the number must not change between a node's copy and the end of its pause.
func (p *Partition) Recovered() uint64 { return p.coord.ops.txns.recoveredEntries() }

// paused reports whether a backup keeps new entries out of the register.
func (v *voter) paused() bool { return v.pausedUntil != 0 }

// patience returns how long an unchanged version with entries is held before the primary is reminded.
func (v *voter) patience() backoff {
	if v.paused() {
		return backoff{shortest: voteAgainAfter, longest: longestRepeatPause}
	}
	return backoff{shortest: remindAfter, longest: longestRemindPause}
}
