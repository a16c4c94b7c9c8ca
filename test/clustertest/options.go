package clustertest

import (
	"log/slog"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/clock/hlc"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/keyspace/conflict"
	"github.com/rondokv/rondo/cluster/view/ask"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/test/coretest"
	"github.com/rondokv/rondo/test/memstore"
)

// Complete gives the options a simple version of each required part that is not set. REQUIRES: Store and ID have their final values.
func Complete(o cluster.Options) cluster.Options {
	completeStore(&o)
	completeClock(&o)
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
