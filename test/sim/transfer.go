package sim

import (
	"github.com/rondokv/rondo/cluster/dynamo"
	"github.com/rondokv/rondo/cluster/dynamo/transfer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
)

// transferState is what the driver knows of one partition's copy or clearing.
type transferState struct {
	role   transfer.Role
	done   bool
	armed  bool
	syncs  bool
	audits bool // a step of the auditor is scheduled
	purges bool // a BeginPurge is scheduled
	moved  bool // the transfer had moved rows at the previous look

	loading *loading // nil until the node loads or sends the partition
}

// watchTransfer looks after a step what there is to be moved, and lets Move be called at the run's pace.
func (n *node) watchTransfer(p int) {
	if p >= len(n.transfers) || p >= len(n.parts) {
		return
	}
	w, t, s := n.w, &n.transfers[p], n.parts[p].Transfer()
	if t.role != s.Role || t.done != s.Done {
		was := *t
		t.role, t.done = s.Role, s.Done
		w.trace.line(w.now, n.index, onRole, [3]uint64{uint64(p), uint64(s.Role), b2u(s.Done)}, func() string { return s.Role.String() })
		switch {
		case s.Role == transfer.Copy && s.Done:
			w.totals.Copies++
			w.copiedPart(n, p)
		case s.Role == transfer.Copy && (was.role != s.Role || was.done):
			w.beginsToCopy(n, p)
		case s.Role == transfer.Clear && w.phase == chaos && w.plan.dwellsOnMoves() && w.orders.chance(0.7):
			w.mumble(n, second) // not all that it hands over arrives
		case was.role == transfer.Clear && s.Role == transfer.None && was.moved:
			w.totals.Clears++
		}
		n.noteProgress()
	}
	t.moved = s.Rows > 0
	n.schedulePurge(p)
	if s.Loads {
		t.loadingOf(n, p).schedule()
	}
	w.audits.watch(n, p)
	if s.Unsynced && !t.syncs {
		t.syncs = true
		w.after(10*microsecond+w.disk.around(w.plan.syncMean), n, func() {
			n.transfers[p].syncs = false
			n.flushDisk()
			n.step(p, func(part *dynamo.Partition) { part.Synced(n.time()) })
		})
	}
	if !canMove(s) || t.armed {
		return
	}
	t.armed = true
	in := 10*microsecond + w.disk.around(w.plan.rings.pace)
	if w.phase == chaos {
		in = max(in, n.dawdles-w.now)
	}
	w.after(in, n, func() {
		n.transfers[p].armed = false
		s := n.parts[p].Transfer()
		if !canMove(s) {
			return
		}
		w.trace.line(w.now, n.index, onMove, [3]uint64{uint64(p), uint64(s.Role), s.Rows}, nil)
		w.totals.Moves++
		w.checkHandedOver(n, s)
		n.forgetting = s.Role == transfer.Purge
		leftover := n.parts[p].DatabaseRow(0).Leftover
		n.step(p, func(part *dynamo.Partition) { part.Move(n.time()) })
		if n.forgetting && leftover {
			n.checkPurged(p)
		}
		n.forgetting = false
		n.moving(p)
	})
}

// canMove reports whether Move has something to do.
func canMove(s transfer.Status) bool {
	return s.Role != transfer.None && !s.Done && !s.Busy
}

// moving lets those crash that were aimed at.
func (n *node) moving(p int) {
	switch n.transfers[p].role {
	case transfer.Copy:
		n.w.moment(momentCopy, n)
	case transfer.Clear:
		n.w.moment(momentClear, n)
	}
}

// noteProgress tells the machine how far this node is, as far as all its partitions work by one document.
func (n *node) noteProgress() {
	d := n.target
	if n.machine == nil || d == nil || n.switching {
		return
	}
	pr := epoch.Progress{Epoch: d.Epoch, Copied: n.progress.Copied, Empty: n.progress.Empty}
	owned, copied, empty := false, d.Stage == ring.Copying, n.outbox.Empty()
	r := n.w.ringOf(d)
	for p, part := range n.parts {
		s := part.Transfer()
		owned = owned || r.Owns(ring.Partition(p), ring.NodeID(n.id))
		copied = copied && (s.Role != transfer.Copy || s.Done)
		if s.Role == transfer.Copy {
			if s.Done {
				pr.PartitionsDone++
			} else {
				pr.PartitionsLeft++
			}
		}
		empty = empty && s.Role != transfer.Clear && len(part.Hinted()) == 0 && !part.Busy()
	}
	if copied && d.Loading && pr.PartitionsDone > 0 && pr.Copied != d.Epoch {
		_ = n.store.Sync() // the store is open
	}
	if copied {
		pr.Copied = d.Epoch
		n.w.copied(n, d)
	}
	if empty && !owned && d.Stage == ring.Stable {
		pr.Empty = d.Epoch
	}
	if pr == n.progress || n.quietUntil > n.w.now && n.w.phase == chaos {
		return
	}
	news := pr.Copied != n.progress.Copied && pr.PartitionsDone > 0
	n.progress = pr
	n.conduct(func(m *epoch.Machine) { m.Progress(n.now(), pr) })
	if news {
		n.w.moment(momentCopied, n)
	}
}

// emptied reports whether the node has said that it has nothing left, by the document that it works by.
func (n *node) emptied() bool {
	return n.target != nil && n.progress.Empty != 0 && n.progress.Empty == n.target.Epoch
}
