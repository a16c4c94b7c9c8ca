package multiread

import (
	"math"
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// chooser chooses the replicas of slots. All slots of a read rank the nodes alike, so that few nodes are asked. A set of replicas has a bit for
// each place on the slot's preference list.
type chooser struct {
	host  Host
	opt   *Options
	dc    string
	nodes [quorum.MaxReplicas]quorum.Node // of tally
	tally quorum.Tally

	choices [keptChoices]choice // of the current window; the oldest is replaced
	chosen  int
}

// choice is the result of fewest for the partitions that have one preference list and are not moving.
type choice struct {
	list []ring.NodeID
	set  uint64
}

// keptChoices is enough for every order of three nodes.
const keptChoices = 6

func newChooser(host Host, o *Options) chooser {
	return chooser{host: host, opt: o, dc: o.Ring.DC(ring.NodeID(o.Self))}
}

func (c *chooser) list(s object.Slot) []ring.NodeID { return c.opt.Ring.Lookup(ring.Slot(s)) }

func (c *chooser) alive(id object.NodeID) bool { return id == c.opt.Self || c.host.Alive(id) }

// bit returns the set of one node; 0 if it is no replica.
func (c *chooser) bit(s object.Slot, id object.NodeID) uint64 {
	if place := slices.Index(c.list(s), ring.NodeID(id)); place >= 0 {
		return 1 << place
	}
	return 0
}

// begin starts the tally of a slot. It returns false if the level cannot be met.
func (c *chooser) begin(s object.Slot) bool {
	r, list := c.opt.Ring, c.list(s)
	for i, id := range list {
		c.nodes[i] = quorum.Node{Of: quorum.Before, DC: r.DC(id)}
	}
	err := c.tally.Start(quorum.Requirement{Choice: quorum.Choice{Level: c.opt.Level}, Local: c.dc, Nodes: c.nodes[:len(list)]})
	return err == nil
}

// fewest returns live replicas that just meet the level; 0 if there are none. They are taken in the order of rank.
func (c *chooser) fewest(s object.Slot) uint64 {
	r, list := c.opt.Ring, c.list(s)
	if len(r.Moving(r.PartitionOf(ring.Slot(s)))) > 0 { // the partition has two lists
		return 0
	}
	for _, known := range c.choices[:min(c.chosen, keptChoices)] {
		if slices.Equal(known.list, list) {
			return known.set
		}
	}
	set := c.choose(s)
	c.choices[c.chosen%keptChoices] = choice{list, set}
	c.chosen++
	return set
}

// forget drops the choices so far, since a node may have become slow or gone down.
func (c *chooser) forget() { c.chosen = 0 }

func (c *chooser) choose(s object.Slot) (set uint64) {
	usable, list := c.begin(s), c.list(s)
	for seen := uint64(0); usable && seen != 1<<len(list)-1; {
		best, least := 0, uint64(math.MaxUint64)
		for i, id := range list {
			if rank := c.rank(s, object.NodeID(id), c.nodes[i].DC); seen>>i&1 == 0 && rank < least {
				best, least = i, rank
			}
		}
		seen |= 1 << best
		if !c.tally.Needs(best) || !c.alive(object.NodeID(list[best])) {
			continue
		}
		set |= 1 << best
		if verdict := c.tally.Ack(best); verdict == quorum.Won {
			return set
		}
	}
	return 0
}

// rank puts Options.Primary first, then this node, its datacenter, other datacenters, the avoided node, and sick nodes. Within each class the
// order differs from read to read, which spreads the load and finds stale replicas.
func (c *chooser) rank(s object.Slot, id object.NodeID, dc string) uint64 {
	const odd, class = 0x9e3779b97f4a7c15, 1 << 32
	h := (uint64(id) + c.opt.Number*odd) * odd
	h = (h ^ h>>29) * odd >> 32
	switch {
	case c.opt.Primary != nil && id == c.opt.Primary(s):
		return 0
	case id == c.opt.Self:
		return 1
	case c.opt.Sick(id):
		return 4*class + h
	case id == c.opt.Avoid:
		return 3 * class
	case dc != c.dc:
		return 2*class + h
	}
	return class + h
}

// live returns the live replicas that count toward the level.
func (c *chooser) live(s object.Slot) (set uint64) {
	c.begin(s)
	for i, id := range c.list(s) {
		if c.tally.Counts(i) && c.alive(object.NodeID(id)) {
			set |= 1 << i
		}
	}
	return set
}

// enough reports whether some replicas meet the level.
func (c *chooser) enough(s object.Slot, set uint64) bool {
	c.begin(s)
	for i := range c.list(s) {
		if set>>i&1 != 0 {
			c.tally.Ack(i)
		}
	}
	return c.tally.Verdict() == quorum.Won
}
