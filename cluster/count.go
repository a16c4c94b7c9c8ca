package cluster

import (
	"github.com/rondokv/rondo/cluster/internal/expiry"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
)

func one(b bool) int {
	if b {
		return 1
	}
	return 0
}

// announceLocked reports the changed keys and flushed databases of a stored batch to waiting clients and to background work.
func (p *partition) announceLocked(changes []rows.Count, flushed object.DBSet) {
	if n := p.node; flushed != 0 && n.queues.Any() {
		n.queues.Flushed(n.partitions.firstSlot(p.number), n.partitions.firstSlot(p.number+1), flushed)
	}
	for i := range changes {
		c := &changes[i]
		if !c.News.Quiet && p.node.queues.Any() {
			p.node.queues.Written(c.Key, c.After.Stored)
		}
		if c.News.Leftovers != object.TypeNone {
			p.node.sweeper.Leftovers.Add(expiry.Leftover{Row: string(c.Key), Type: c.News.Leftovers})
		}
		if c.Before.Stored != c.After.Stored || c.Before.Expires != c.After.Expires {
			p.node.evictor.Moved(c.Key, evictionPresence(c.Before), evictionPresence(c.After))
		}
		if c.Siblings {
			if key, err := object.ParseRowKey(c.Key); err == nil { // it is a key that this node has just made
				p.node.conflicts.Siblings(key.Ref.Name)
			}
		}
		switch e := p.node.evictor; {
		case !e.Tracking():
		case c.Before.Stored != c.After.Stored:
			e.Changed(c.Key, c.After.Stored, p.present)
		case c.After.Stored:
			e.Written(c.Key, p.present)
		}
	}
}
