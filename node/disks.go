package node

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/cluster/sickness"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/internal/stdx"
)

// announceDiskEvery is how often the store's state is passed to gossip. Writes wait for a full replica until their primary has the news.
const announceDiskEvery = 100 * time.Millisecond

// followDiskEvery is how often the store and the outbox get their limits anew.
const followDiskEvery = time.Second

// peerDelayLasts is how long one ask.DelayDeletes holds. The peer repeats the question for as long as it needs the delay.
const peerDelayLasts = 3 * announceDiskEvery

// disks implements local.Disks.
type disks struct {
	engine.Disk
	self   object.NodeID
	gossip *gossip.Gossip // nil on a node that cannot have peers

	peerDelay machine.DeleteDelay // for another node's disk

	stop    chan struct{}
	running sync.WaitGroup
}

// diskLimits returns the limits for the present settings and the present size of the disk. It never waits.
func (n *Node) diskLimits() conf.DiskLimits {
	return n.settings.current().DiskLimits(engine.NewDisk(n.store).Size())
}

// start makes the store follow disk.reserve, and announces a full disk until close. A second call does nothing.
func (d *disks) start(n *Node) {
	if d.stop != nil {
		return
	}
	d.Disk = engine.NewDisk(n.store)
	d.self, _, _ = n.store.Identity()
	d.stop = make(chan struct{})
	follow := func() {
		reserve := n.diskLimits().Reserve
		if n.settings.current().DiskReserve == conf.Auto {
			reserve = max(reserve, d.WorkingSpace())
		}
		d.SetReserve(reserve)
	}
	d.running.Go(func() { d.repeat(followDiskEvery, follow) })
	if n.members != nil {
		d.gossip = n.members.Gossip()
		d.running.Go(func() { d.repeat(announceDiskEvery, func() { d.gossip.AnnounceDiskFull(d.Disk.Full()) }) })
	}
}

// watchLimits calls apply with Node.diskLimits: now, after each change of the settings, and regularly until close. Calls do not overlap.
// apply must not wait. REQUIRES: start was called.
func (d *disks) watchLimits(n *Node, apply func(conf.DiskLimits)) {
	var mu sync.Mutex
	update := func() {
		mu.Lock()
		defer mu.Unlock()
		apply(n.diskLimits())
	}
	n.settings.watch(func(*conf.Config) { update() })
	d.running.Go(func() { d.repeat(followDiskEvery, update) })
}

func (d *disks) repeat(every time.Duration, work func()) {
	for {
		work()
		select {
		case <-d.stop:
			return
		case <-stdx.Tick(every):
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

// shareDelays asks the other nodes to delay their deletes while this node does, since their deletes use this node's reserve too.
func (d *disks) shareDelays(core *cluster.Node) {
	if d.gossip == nil {
		return
	}
	share := func() {
		if d.needsDelay() {
			core.AskAllWithin(ask.DelayDeletes, nil, announceDiskEvery)
		}
	}
	d.running.Go(func() { d.repeat(announceDiskEvery, share) })
}

// answerDelay answers ask.DelayDeletes.
func (d *disks) answerDelay(object.NodeID, []byte) ([]byte, error) {
	d.peerDelay.Set(peerDelayLasts)
	return nil, nil
}

// delaysDeletes reports whether the deletes of this node's clients must wait for disk space, here or on another node.
func (d *disks) delaysDeletes() bool {
	return d.peerDelay.Active() || d.needsDelay()
}

// needsDelay is false on the only full node of a cluster, because the other nodes store the writes of its clients.
func (d *disks) needsDelay() bool {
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

// shortageWatch warns when the file limit or the memory is too low for the data. It warns again whenever the need has doubled.
type shortageWatch struct {
	sizes          sizing.Sizes
	log            *slog.Logger
	metrics        func() engine.Metrics
	moreIndexBytes int64 // see engine.Options

	warned  sizing.Shortage
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// start checks now, and then once a minute until close.
func (w *shortageWatch) start(ctx context.Context) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.cancel = cancel
	w.running.Go(func() {
		w.check()
		for stdx.Sleep(ctx, time.Minute) == nil {
			w.check()
		}
	})
}

func (w *shortageWatch) check() {
	m := w.metrics()
	better := w.sizes.Shortage(sizing.Data{
		Tables: m.Tables, TableBytes: m.TableBytes, IndexBytes: m.TableIndexBytes, LackingBytes: m.LackingFilterBytes, MoreIndexBytes: w.moreIndexBytes,
	})
	if better.FileLimit > 2*w.warned.FileLimit {
		w.warned.FileLimit = better.FileLimit
		w.log.Warn("the limit of open files is too low for the data, which slows reads: raise it (ulimit -n) or lower maxclients, and restart",
			"tables", m.Tables, "limit", fileLimit(), "recommended", better.FileLimit)
	}
	if better.CacheBlocks > 2*w.warned.CacheBlocks {
		w.warned.CacheBlocks = better.CacheBlocks
		w.log.Warn("the memory is too low for the indexes of the data, which slows reads: raise cache.blocks and restart, or add memory or nodes",
			"table_bytes", m.TableBytes, "cache.blocks", conf.FormatSize(w.sizes.CacheBlocks), "recommended", conf.FormatSize(better.CacheBlocks))
	}
}

func (w *shortageWatch) close() {
	if w.cancel != nil {
		w.cancel()
		w.running.Wait()
	}
}
