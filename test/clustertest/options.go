package clustertest

import (
	"errors"
	"log/slog"
	"math"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/keyspace/conflict"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
	"github.com/rondokv/rondo/test/memstore"
)

// Complete gives the options a simple version of each required part that is not set. REQUIRES: Store and ID have their final values.
func Complete(o cluster.Options) cluster.Options {
	completeStore(&o)
	completeClock(&o)
	o.Rules = coretest.CompleteRules(o.Rules)
	if o.Member != nil {
		o.Member = completeMember(*o.Member)
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	if o.Conflicts == nil {
		o.Conflicts = conflict.NewMonitor(nil, o.Logger)
	}
	if o.Outbox == nil {
		o.Outbox = coretest.NewOutbox(o.ID, o.Ceiling)
	}
	if o.HasRoom == nil {
		o.HasRoom = func(int) bool { return true }
	}
	if o.Questions == nil {
		o.Questions = func(*ask.Exchange) {}
	}
	return o
}

func completeStore(o *cluster.Options) {
	if o.Engine == nil {
		o.Engine = memstore.Engine{Rows: o.Store}
	}
	if o.Deferrer == nil {
		o.Deferrer = memstore.NewWarmDeferrer(o.Store.Left())
	}
	if o.Disks == nil {
		o.Disks = local.NoReserve{}
	}
	if o.Tier == nil && o.CacheSpace == nil {
		o.CacheSpace = largeDisk{}
	}
}

// completeMember needs Ring and Links.
func completeMember(m cluster.Member) *cluster.Member {
	if m.Keeper == nil {
		m.Keeper = fixedRing{}
	}
	if m.Peers == nil {
		m.Peers = coretest.Peers(coretest.AllAlive)
	}
	if m.Parse == nil {
		m.Parse = func(object.Slot, []byte) (request.ForwardedOp, error) { return nil, errors.ErrUnsupported }
	}
	if m.Batch == nil {
		m.Batch = coretest.NoBatch
	}
	if m.Errors == nil {
		m.Errors = coretest.Errors{}
	}
	if m.SyncTransactions == nil {
		m.SyncTransactions = func() bool { return false }
	}
	if m.Checkpoints == nil {
		m.Checkpoints = coretest.Checkpoints{}
	}
	if m.HintBytes == nil {
		m.HintBytes = func() int64 { return math.MaxInt64 }
	}
	if m.Catalog == nil {
		m.Catalog = catalog.New(catalog.Options{})
	}
	if m.Usage == nil {
		m.Usage = func() cluster.Usage { return cluster.Usage{} }
	}
	return &m
}

// fixedRing is a cluster.Keeper that never proposes another ring.
type fixedRing struct{}

func (fixedRing) Receive(object.NodeID, *wire.Ring) {}
func (fixedRing) Newer(object.NodeID, ring.Epoch)   {}
func (fixedRing) Progress(epoch.Progress) bool      { return true }

// completeClock leaves no reading of the real machine in a test with virtual time.
func completeClock(o *cluster.Options) {
	if o.RaiseCeiling == nil {
		o.RaiseCeiling = func(object.HLC) error { return nil }
	}
	if o.KeepClock == nil {
		o.KeepClock = func([]byte) error { return nil }
	}
	if o.Uptime == nil {
		booted := time.Now()
		o.Uptime = func() hlc.Uptime { return hlc.Uptime{Boot: 1, Since: time.Since(booted)} }
	}
	if o.CPUTime == nil {
		o.CPUTime = func() (time.Duration, bool) { return 0, false }
	}
}

// largeDisk is an evict.Disk that is always far from full.
type largeDisk struct{}

func (largeDisk) Limit(int64) int64 { return 0 }
func (largeDisk) Release()          {}
func (largeDisk) Short() bool       { return false }
