package node

import (
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"os"
	"strconv"
	"sync"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/outbox"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node/delivery"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/command"
	"github.com/rondokv/rondo/server/feed"
)

// outboxRole connects the outbox and its readers to a node and its settings.
type outboxRole struct {
	asks    *ask.Exchange
	feed    *delivery.Feed
	gap     *delivery.Gap
	archive *delivery.Archive

	cancel  context.CancelFunc // nil until start
	running sync.WaitGroup
}

// prepare adds the outbox to the options of the core.
func (r *outboxRole) prepare(cfg conf.Config, n *Node, o *cluster.Options) (err error) {
	box, others := outbox.New(o.ID, o.Ceiling), o.Questions
	o.Outbox, o.Questions = box, func(e *ask.Exchange) {
		r.asks = e
		e.Handle(ask.Outbox, r.archive.Answer)
		others(e)
	}
	r.archive, err = delivery.NewArchive(n.store, box, delivery.ArchiveOptions{
		Location: cfg.BackupTo, Storage: repository.OptionsOf(cfg, os.Environ()), Cluster: n.archivedCluster, Site: n.site(cfg),
		Catalog: n.catalog.Snapshot,
	})
	if err != nil {
		return err
	}
	r.gap = delivery.OpenGap(n.store, n.log)
	n.disks.watchLimits(n, func(l conf.DiskLimits) { box.SetMaxBytes(l.Outbox) })
	n.settings.watch(func(cfg *conf.Config) {
		r.archive.Want(cfg.BackupContinuous)
		var filter *outbox.Filter
		var classes command.EventClass
		if cfg.FeedDB != 0 {
			classes = command.EventClassesOf(cfg.FeedEvents) &^ command.EventMiss
			filter = &outbox.Filter{DB: uint8(cfg.FeedDB), Classes: outbox.Class(classes), Prefixes: cfg.FeedPrefixList(), ValueBytes: int(cfg.FeedValueBytes)}
		} else {
			r.gap.Follow(0) // before the first write without a record
		}
		n.events.SetFeed(classes)
		box.SetFilter(filter)
		r.gap.Follow(uint8(cfg.FeedDB))
	})
	return nil
}

// site is delivery.ArchiveOptions.Site.
func (n *Node) site(cfg conf.Config) delivery.Site {
	s := delivery.Site{Addr: n.advertise}
	for _, key := range cfg.GossipKeys() {
		s.Keys = append(s.Keys, fmt.Sprintf("%.8x", sha256.Sum256(key)))
	}
	return s
}

// archivedCluster is delivery.ArchiveOptions.Cluster.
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
	host := delivery.Node{Core: n.core, Store: n.store, Asks: r.asks, Log: n.log}
	r.feed = delivery.NewFeed(host, server.LayoutOf(cfg.OneSlotDatabases()), r.gap, func() *feed.Settings {
		now := n.settings.current()
		if now.FeedDB == 0 {
			return nil
		}
		return &feed.Settings{
			DB: uint8(now.FeedDB), Streams: now.FeedStreams, KeepMillis: now.FeedKeep.Milliseconds(), MaxBytes: n.diskLimits().Feed,
		}
	})
	r.running.Go(func() { r.feed.Run(ctx) })
	r.archive.Attach(host)
	r.running.Go(func() { r.archive.Run(ctx) })
}

// drain gives a stopping node a moment to deliver its last events.
func (r *outboxRole) drain(ctx context.Context) {
	ctx, cancel := context.WithTimeout(ctx, drainFor/4)
	defer cancel()
	r.feed.Drain(ctx)
}

// finishFor limits the last uploads of a stopping node.
const finishFor = 5 * time.Second

// finish is close for a clean stop. A restore deletes the outbox next.
func (r *outboxRole) finish(ctx context.Context) error {
	if r.close(); r.cancel == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, finishFor)
	defer cancel()
	return r.archive.Finish(ctx)
}

func (r *outboxRole) close() {
	if r.cancel != nil {
		r.cancel()
	}
	r.running.Wait()
}

// checkFeed implements ringView. A member that misses the setting would acknowledge writes without their events.
func (n *Node) checkFeed(db uint8) error {
	if !n.reachesAll() {
		return errors.New("the feed can be turned on only while all nodes are reachable")
	}
	foreign, used := false, false
	for cursor, more := uint64(0), true; more && !foreign; more = cursor != 0 {
		var err error
		cursor, err = n.core.Keyspace().Scan(keyspace.All, db, cursor, 1000, func(name []byte, t object.Type) {
			foreign, used = foreign || !outbox.IsStream(name) || t != object.TypeStream, true
		})
		if err != nil {
			return fmt.Errorf("look for keys in database %d: %w", db, err)
		}
	}
	if foreign {
		return fmt.Errorf("the feed needs a database of its own, but database %d has other keys: choose an empty database", db)
	}
	if used { // the nodes that have turned that feed off may be gone, or have run an older release
		n.outbox.gap.Owe()
	}
	return nil
}

// outboxes samples the section of each reader; nil while the node is starting.
func (n *Node) outboxes() []adminapi.Outbox {
	if n.serving.Load() == nil {
		return nil
	}
	return []adminapi.Outbox{n.sampleOutbox("feed", n.settings.current().FeedDB != 0, &n.core.Outbox().Feed, n.outbox.feed.Failure()), n.sampleArchive()}
}

// sampleArchive takes the lag from the uploaded report, because the range stalls without it even if there are no writes.
func (n *Node) sampleArchive() adminapi.Outbox {
	o := n.sampleOutbox(adminapi.ArchiveReader, n.settings.current().BackupContinuous, &n.core.Outbox().Archive, nil)
	if s := n.outbox.archive.Status(); o.State != adminapi.ReaderOff {
		o.LagMs = max(o.LagMs, n.core.Present().UnixMilli()-s.Until.UnixMilli())
		o.RangeMissing, o.RangeEnded, o.RangePending = s.Baseless, s.Ended, s.Pending
		if s.Restorable != 0 {
			o.RestorableAgeMs = max(n.core.Present().UnixMilli()-s.Restorable.UnixMilli(), 1)
		}
		if s.Failure == nil && o.Lags() {
			s.Failure = n.outbox.archive.Failure()
		}
		if s.Failure != nil {
			o.Failure = repository.PublicText(s.Failure, n.settings.current().BackupTo)
		}
	}
	return o
}

func (n *Node) sampleOutbox(reader string, on bool, section *outbox.Section, failure error) adminapi.Outbox {
	s := section.Stats()
	o := adminapi.Outbox{
		Reader: reader, State: adminapi.ReaderOff, Records: s.Records, Bytes: s.Bytes, Delivered: s.Delivered,
		MaxBytes: n.diskLimits().Outbox, Full: on && n.core.Outbox().Full(section),
	}
	if on {
		o.State = adminapi.ReaderOn
	}
	if s.Undelivered != 0 {
		o.LagMs = max(n.core.Present().Sub(s.Undelivered), 0)
	}
	if failure != nil && (o.Full || o.Lags()) {
		o.Failure = failure.Error()
		if text, ofStore := n.storeError(failure); ofStore { // the store's own text may name a file, and the status needs no password
			o.Failure = string(text)
		}
	}
	return o
}

func outboxFigures(o adminapi.Outbox) []figure {
	all := []figure{
		figureOf("enabled", "1 while this node stores records for the reader.", b2i(o.State == adminapi.ReaderOn)),
		figureOf("records", "Records of writes in the outbox, including copies for other nodes.", o.Records),
		figureOf("bytes", "Size of the records in the outbox.", o.Bytes),
		figureOf("max_bytes", "The limit of the outbox, from outbox.max-bytes.", o.MaxBytes),
		figureOf("full", "1 while the outbox is at its limit.", b2i(o.Full)),
		figureOf("lag_seconds", "Age of the oldest record that this node has yet to deliver.", float64(o.LagMs)/1000),
		figureOf("delivered_records_total", "Records that this node has delivered.", o.Delivered),
	}
	if o.Reader != adminapi.ArchiveReader {
		return all
	}
	age := -1.0
	if o.RestorableAgeMs > 0 {
		age = o.RestorableAge().Seconds()
	}
	return append(all,
		figureOf("restorable_age_seconds", "Age of the newest time to which the cluster can be restored; -1 if this node knows of none.", age),
		figureOf("range_missing", "1 while the continuous backup lacks its first backup.", b2i(o.RangeMissing)),
		figureOf("range_ended", "1 from the end of the restorable range until a backup has begun a new range.", b2i(o.RangeEnded)))
}

func (n *Node) outboxMetrics() (all []figure) {
	for _, o := range n.outboxes() {
		for _, f := range outboxFigures(o) {
			all = append(all, f.with("reader", o.Reader))
		}
	}
	return all
}

func (n *Node) outboxInfo() []server.Figure {
	lines := []server.Figure{{Name: "feed_db", Value: conf.Off}}
	if db := n.settings.current().FeedDB; db != 0 {
		lines[0].Value = strconv.Itoa(db)
	}
	for _, o := range n.outboxes() {
		lines = append(lines, infoLines("outbox_"+o.Reader+"_", outboxFigures(o))...)
	}
	return lines
}
