package coretest

import (
	"time"

	"github.com/rondokv/rondo/cluster/clock/timing"
	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/dynamo/receipt"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/datatype/object"
)

// Complete gives the options of a core on a host a simple version of each required part that is not set. Only a test whose requests have
// ReadsLong needs Snapshot, and sets it.
func Complete(host local.Host, o local.Options) *local.Options {
	o.KeyRules = CompleteRules(o.KeyRules)
	completeRows(host, &o)
	completeReplication(&o)
	completeDriver(host, &o)
	return &o
}

// CompleteRules gives each question that is not set the answer of a node without keyspace rules.
func CompleteRules(o local.KeyRules) local.KeyRules {
	defaults, hasCache := local.DefaultKeyRules(), o.Lifetime != nil
	if o.HasCache == nil {
		o.HasCache = func() bool { return hasCache }
	}
	if o.Lifetime == nil {
		o.Lifetime = defaults.Lifetime
	}
	if o.KeepsSiblings == nil {
		o.KeepsSiblings = defaults.KeepsSiblings
	}
	if o.LinearOnly == nil {
		o.LinearOnly = defaults.LinearOnly
	}
	if o.WriteLevel == nil {
		o.WriteLevel = defaults.WriteLevel
	}
	return o
}

func completeRows(host local.Host, o *local.Options) {
	whole := rows.Offline(rows.Options{})
	if o.PackedHead == nil {
		o.PackedHead = whole.PackedHead
	}
	if o.StringHead == nil {
		o.StringHead = whole.StringHead
	}
	if o.Defers == nil {
		o.Defers = whole.Defers
	}
	if o.LargeStrings == nil {
		o.LargeStrings = whole.LargeStrings
	}
	if o.Elements == nil {
		o.Elements = elementcache.New(1 << 20)
	}
	if o.Peek == nil {
		o.Peek = func(dst, key []byte) ([]byte, error) { return host.Get(dst, key) }
	}
	if o.Skim == nil {
		o.Skim = func(lo, hi []byte, fn func(key, row []byte, size int) bool) error {
			return host.Scan(lo, hi, func(key, row []byte) bool { return fn(key, row, len(row)) })
		}
	}
	if o.Disks == nil {
		o.Disks = local.NoReserve{}
	}
	if o.Outbox == nil {
		o.Outbox = NewOutbox(o.ID, 0)
	}
}

func completeReplication(o *local.Options) {
	if o.Receipts == nil {
		o.Receipts = receipt.NewLog(0, time.Minute)
	}
	if o.Checkpoints == nil {
		o.Checkpoints = Checkpoints{}
	}
	if o.Batch == nil {
		o.Batch = NoBatch
	}
	if o.Errors == nil {
		o.Errors = Errors{}
	}
	if o.SyncTransactions == nil {
		o.SyncTransactions = func() bool { return false }
	}
	if o.HintPacer == nil {
		o.HintPacer = unlimitedRate{}
	}
}

func completeDriver(host local.Host, o *local.Options) {
	if o.HasRoom == nil {
		o.HasRoom = func(int) bool { return true }
	}
	if o.Frequency == nil {
		o.Frequency = func(object.KeyRef) (int, bool) { return 0, false }
	}
	if o.TimeConfirmed == nil {
		o.TimeConfirmed = func() bool { return true }
	}
	if o.WallMillis == nil {
		o.WallMillis = func() int64 { return host.Now().UnixMilli() }
	}
	if o.WeakWrite == nil {
		o.WeakWrite = func() {}
	}
	if o.Working == nil {
		o.Working = func(ring.Partition, timing.Work) {}
	}
	if o.Progress == nil {
		o.Progress = func(timing.Time) {}
	}
	if o.AuditChanged == nil {
		o.AuditChanged = func(ring.Partition) {}
	}
}

type unlimitedRate struct{}

func (unlimitedRate) MaySendHints() bool { return true }
func (unlimitedRate) SentHints(int)      {}
