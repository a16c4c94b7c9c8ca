package dynamo

// A backup of a cluster copies the nodes at different times, and has no registers. So it pauses transactions (docs/design/transactions.md):
//
//	all nodes Pause ──> all nodes are Quiet ──> all nodes copy their rows ──> all nodes Unpause

// Pause is a step. Until the given time the partition stages no entry, so transactions that write wait in the queue. Earlier entries are
// committed and dropped without delay. Reads, barriers and plain operations go on.
func (p *Partition) Pause(now, until Time) {
	p.voter.pausedUntil = until
	if r := p.voter.reminder; r != nil {
		r.restart(now)
	}
	if tx := p.coord.ops.txns; tx != nil && tx.leader.dropAt != 0 {
		tx.leader.dropAt = now
	}
	p.Tick(now)
}

// Unpause is a step that ends a pause early.
func (p *Partition) Unpause(now Time) {
	p.voter.pausedUntil = 0
	p.Tick(now)
}

// Quiet reports whether this node has no entry, as an owner or as the leader. If all owners are paused and each is then found quiet, a majority
// has the rows of every transaction that was committed before the pause.
func (p *Partition) Quiet() bool {
	tx := p.coord.ops.txns
	return p.voter.lost == nil && len(p.voter.entries()) == 0 && (tx == nil || tx.leader.proposer == nil || len(tx.leader.proposer.Proposals()) == 0)
}

// Recovered returns how many entries of earlier ballots this node has committed.
//
// Owners are found quiet at different times, so rival leaders can pass an uncommitted entry on behind the checks. A backup has all rows of
// that entry if its leader commits it before its own copy. So the number must not change between a node's copy and the end of its pause.
func (p *Partition) Recovered() uint64 {
	if tx := p.coord.ops.txns; tx != nil {
		return tx.recovered
	}
	return 0
}

func (v *voter) paused() bool { return v.pausedUntil != 0 }

// patience returns how long an unchanged version with entries is held before the primary is reminded.
func (v *voter) patience() backoff {
	if v.paused() {
		return backoff{voteAgainAfter, longestRepeatPause}
	}
	return backoff{remindAfter, longestRemindPause}
}
