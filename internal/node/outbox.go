package node

import (
	"context"
	"os"
	"sync"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/backup/repository"
	"github.com/rondokv/rondo/internal/outbox"
	"github.com/rondokv/rondo/internal/outbox/driver"
	"github.com/rondokv/rondo/internal/outbox/feed"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
)

// outboxRole connects the outbox and its readers to a node and its settings.
type outboxRole struct {
	asks    *ask.Exchange
	feed    *driver.Feed
	archive *driver.Archive

	cancel  context.CancelFunc // nil until start
	running sync.WaitGroup
}

// prepare adds the outbox to the options of the core.
func (r *outboxRole) prepare(cfg conf.Config, n *Node, o *cluster.Options) (err error) {
	box, others := outbox.New(o.ID, o.Ceiling), o.Questions
	o.Outbox, o.Questions = box, func(e *ask.Exchange) {
		r.asks = e
		if e.Handle(ask.Outbox, box.Answer); others != nil {
			others(e)
		}
	}
	r.archive, err = driver.NewArchive(n.store, box, driver.ArchiveOptions{
		Location: cfg.BackupTo, Storage: repository.OptionsOf(cfg, os.Environ()), Cluster: n.archivedCluster,
	})
	if err != nil {
		return err
	}
	n.settings.watch(func(cfg *conf.Config) {
		r.archive.Want(cfg.BackupContinuous)
		var filter *outbox.Filter
		var classes command.EventClass
		if cfg.FeedDB != 0 {
			classes = command.EventClassesOf(cfg.FeedEvents) &^ command.EventMiss
			filter = &outbox.Filter{DB: uint8(cfg.FeedDB), Classes: outbox.Class(classes), Prefixes: cfg.FeedPrefixList()}
		}
		n.events.SetFeed(classes)
		box.SetFilter(filter)
		box.SetMaxBytes(cfg.OutboxMaxBytes)
	})
	return nil
}

// archivedCluster is driver.ArchiveOptions.Cluster.
func (n *Node) archivedCluster() (id string, leaving bool) {
	self, _, _ := n.store.Identity()
	if n.members == nil {
		return member.HexID(self), false
	}
	d := n.members.View().Document
	m := d.Member(ring.NodeID(self))
	return d.Cluster, m == nil || m.Leaving && d.Stage == ring.Stable
}

// start runs the readers until close. REQUIRES: the node has the cluster's settings, because a reader that is off discards its records.
func (r *outboxRole) start(ctx context.Context, cfg conf.Config, n *Node) {
	ctx, r.cancel = context.WithCancel(context.WithoutCancel(ctx))
	host := driver.Node{Core: n.core, Store: n.store, Asks: r.asks, Log: n.log}
	r.feed = driver.NewFeed(host, server.LayoutOf(cfg.OneSlotDatabases()), func() *feed.Settings {
		now := n.settings.current()
		if now.FeedDB == 0 {
			return nil
		}
		return &feed.Settings{DB: uint8(now.FeedDB), Streams: now.FeedStreams, KeepMillis: now.FeedKeep.Milliseconds()}
	})
	r.running.Go(func() { r.feed.Run(ctx) })
	r.archive.Attach(host)
	r.running.Go(func() { r.archive.Run(ctx) })
}

func (r *outboxRole) close() {
	if r.cancel != nil {
		r.cancel()
	}
	r.running.Wait()
}
