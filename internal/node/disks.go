package node

import (
	"fmt"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster/gossip"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/object"
	"github.com/rondokv/rondo/internal/sickness"
)

// announceDiskEvery is how often the store's state is passed to gossip. Writes wait for a full replica until their primary has the news.
const announceDiskEvery = 100 * time.Millisecond

// disks implements dynamo.Disks.
type disks struct {
	engine.Disk
	self   object.NodeID
	gossip *gossip.Gossip // nil on a node that cannot have peers

	stop    chan struct{}
	running sync.WaitGroup
}

// start makes the store follow disk.reserve, and announces a full disk until close.
func (d *disks) start(cfg conf.Config, n *Node) error {
	auto, err := conf.Default().Resolve(conf.Probe(cfg.Dir))
	if err != nil {
		return fmt.Errorf("compute disk.reserve: %w", err)
	}
	d.Disk = engine.NewDisk(n.store)
	d.self, _, _ = n.store.Identity()
	d.stop = make(chan struct{})
	follow := func() {
		reserve := n.settings.current().DiskReserve
		if reserve == conf.Auto || reserve == auto.DiskReserve { // the start has replaced "auto" by that value
			reserve = max(auto.DiskReserve, d.WorkingSpace())
		}
		d.SetReserve(reserve)
	}
	d.running.Go(func() { d.repeat(time.Second, follow) })
	if n.members != nil {
		d.gossip = n.members.Gossip()
		d.running.Go(func() { d.repeat(announceDiskEvery, func() { d.gossip.AnnounceDiskFull(d.Disk.Full()) }) })
	}
	return nil
}

func (d *disks) repeat(every time.Duration, work func()) {
	tick := time.NewTicker(every)
	defer tick.Stop()
	for {
		work()
		select {
		case <-d.stop:
			return
		case <-tick.C:
		}
	}
}

func (d *disks) close() {
	if d.stop != nil {
		close(d.stop)
		d.running.Wait()
		d.stop = nil
	}
}

func (d *disks) Full(id object.NodeID) bool {
	if id == d.self {
		return d.Disk.Full()
	}
	return d.gossip != nil && d.gossip.DiskFull(id)
}

// CanCatchUp leaves three quarters of the reserve to deletes and compactions.
func (d *disks) CanCatchUp() bool { return !d.ReserveLow() }

// delaysDeletes is false on the only full node of a cluster, because the other nodes store the writes of its clients.
func (d *disks) delaysDeletes() bool {
	if !d.DelaysDeletes() {
		return false
	}
	if d.gossip == nil {
		return true
	}
	view := d.gossip.View()
	for m := range view.All() {
		if m.ID != d.self && d.gossip.DiskFull(m.ID) {
			return true
		}
	}
	return view.Len() == 1
}

// stuck reports whether this node's disk takes no write at all.
func (d *disks) stuck() bool {
	return d.Exhausted() || d.gossip != nil && d.gossip.Sickness(d.self) == sickness.DiskHanging
}

func (d *disks) anyFull() bool { return d.Disk.Full() || d.gossip != nil && d.gossip.AnyDiskFull() }
