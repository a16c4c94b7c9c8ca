package keycount

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// promptLimit is how many deferred rows a node may have while its disk keeps up. It settles them well within the patience of DBSIZE.
	promptLimit = 1 << 13
	// Behind a slow disk, it may have up to leastLimit rows, or one for every limitShare of its keys. A pass then finds several rows in each
	// stretch of a table that one read fetches, whatever the size of the node.
	leastLimit = 1 << 16
	limitShare = 3
	// allowanceGrowth is large, because each step of nextAllowance delays some commands.
	allowanceGrowth = 16
	// promptPasses is how many passes run at once while the node hurries, and has few deferred rows. Each pass is short then, and mostly waits.
	promptPasses = 16
	// listedBytes is the memory for the lists of all partitions' deferred keys.
	listedBytes = 4 << 20
	// aheadBytes is the memory for the keys that a round reads from the index in one go. Settling them takes the time of several flushes.
	aheadBytes = 2 << 20
	// warmedKeys is how many keys a pass fetches at once, and lockedKeys how many of them it settles under one lock.
	warmedKeys = 128
	lockedKeys = 32
	// roundPause lets rows gather between two rounds, and failedPause follows a round that has left rows.
	roundPause  = 10 * time.Millisecond
	failedPause = time.Second
	// queuedRows is how many rows SettleAllLocked settles at most while the node is behind.
	queuedRows = 256
)

// Deferrer is the part of a store that keeps overwrites as deferred rows. engine.Deferrer describes its methods.
type Deferrer interface {
	Follow(inSlot func(object.Slot) bool)
	Cold() bool
	Queues() bool
	Full() bool
	Saves(key []byte) bool
	Deferral(buf, key []byte) (object.Deferral, error)
	ScanStored(lo, hi []byte, fn func(key, row []byte) bool) error
	Met() <-chan []byte
	Warm(keys [][]byte, yield func()) (reads int)
	Settler(backlog func() float64) (yield func())
	Rest(reads int, backlog float64) time.Duration
}

// nextAllowance returns how many deferred rows a node may have because of its disk; 0 if the node is not behind. most limits the result.
//
// While overwrites are deferred, no command finds out whether the disk is still too slow. So the allowance ends when it is used up, and
// only a new queue grants a larger one. Otherwise a busy processor would keep a node behind for good after one slow moment.
func nextAllowance(allowed, rows, most int64, queues bool) int64 {
	switch {
	case queues:
		return min(max(allowed, allowanceGrowth*max(rows, promptLimit)), most)
	case rows >= allowed, rows < promptLimit/2:
		return 0
	}
	return allowed
}

// mostDeferred returns the greatest limit of deferred rows.
func (k *Counter) mostDeferred() int64 {
	var keys int64
	for db := range uint8(k.o.Counts.Databases()) {
		keys += k.o.Counts.Keys(db)
	}
	return max(keys/limitShare, leastLimit)
}

// DeferredLimit returns how many deferred rows the node may have at present.
func (k *Counter) DeferredLimit() int64 {
	was := k.allowed.Load()
	allowed := nextAllowance(was, k.o.Counts.Deferred.Rows(), k.mostDeferred(), k.o.Deferrer.Queues())
	k.allowed.CompareAndSwap(was, allowed) // a concurrent result is as good
	return max(allowed, promptLimit)
}

// isBehind reports whether reads have waited in the disk's queue, and the node defers more rows because of that.
func (k *Counter) isBehind() bool { return k.DeferredLimit() > promptLimit }

// backlog returns how urgent settling is: 1 unless the node is behind.
func (k *Counter) backlog() float64 {
	if !k.isBehind() {
		return 1
	}
	return float64(k.o.Counts.Deferred.Rows()) / float64(k.mostDeferred())
}

// Defers reports whether overwrites of keys that are not in memory are deferred at present. It does not block.
func (k *Counter) Defers() bool {
	if !k.o.Deferrer.Cold() || !k.o.MayDefer() || k.scanning.Load() > 0 {
		return false
	}
	rows := k.o.Counts.Deferred.Rows()
	return rows < promptLimit || rows < k.DeferredLimit() // the second call takes a mutex
}

// DefersKeyLocked implements rows.Defers.
func (k *Counter) DefersKeyLocked(o rows.Overwrite) bool {
	return k.Defers() && k.inventories[k.o.View.PartitionOf(o.Slot)].MayDefer(o) && k.o.Deferrer.Saves(o.Key)
}

// MayReset reports whether the writer of an overwrite must read a key for its totals: see rows.Overwrite.Resets. It does not block.
func (k *Counter) MayReset(slot object.Slot, name []byte) bool {
	return !k.o.View.Alone() && inventory.Prefixes(k.counters[k.o.View.PartitionOf(slot)].Load()).MayHave(name)
}

// publishDeferred follows a change of an inventory. was is its former number of deferred rows.
func (k *Counter) publishDeferred(inv *inventory.Partition, was int64) {
	d, all := &k.o.Counts.Deferred, inv.All()
	if some := inv.MayHaveDeferred(); some != d.InSlot(all.First) {
		d.Mark(all.First, all.End, some)
	}
	if inv.Deferred() == was {
		return
	}
	d.Add(inv.Deferred() - was)
	if was == 0 {
		select {
		case k.deferred <- struct{}{}:
		default:
		}
	}
}

// SettleWrittenLocked settles the deferred rows of the key rows that a batch writes. It must precede PrepareLocked.
func (k *Counter) SettleWrittenLocked(partition int, inv *inventory.Partition, ws []object.Write) error {
	if !inv.MayHaveDeferred() {
		return nil
	}
	s := inventory.Settlement{Purge: k.purgeTime()}
	if err := inv.SettleWritten(&s, ws); err != nil {
		return err
	}
	return k.storeSettlementLocked(partition, &s)
}

// purgeTime returns the time up to which a deleted key leaves no row. It is 0 in a cluster.
func (k *Counter) purgeTime() object.HLC {
	if k.o.View.Alone() {
		return k.o.View.Clock.Read()
	}
	return 0
}

// storeSettlementLocked stores a settlement, and may use the reserve of a full disk. Nobody waits for it: after a crash the rows are deferred again.
func (k *Counter) storeSettlementLocked(partition int, s *inventory.Settlement) error {
	if len(s.Writes) == 0 && !s.Passed {
		return nil
	}
	p := k.o.Partition(partition)
	core, open := p.Core()
	if open {
		s.Lost = core.Lost()
	}
	if err := k.storeLocked(partition, s.Change); err != nil {
		return fmt.Errorf("store settled writes: %w", err)
	}
	if s.DropsElements && open {
		core.ForgetCollections(s.Writes)
	}
	p.AnnounceLocked(s.Counts)
	return nil
}

// SettleAllLocked settles all deferred rows if that is quick, and reports whether none is left. A node that is not behind exceeds
// promptLimit only by one large command, or after a restart. REQUIRES: all partitions are locked.
func (k *Counter) SettleAllLocked() bool {
	if rows := k.o.Counts.Deferred.Rows(); rows > leastLimit || rows > queuedRows && k.isBehind() {
		return false
	}
	warm := func(keys [][]byte) { k.o.Deferrer.Warm(keys, func() {}) }
	for i, inv := range k.inventories {
		if inv.Deferred() == 0 {
			continue
		}
		s := inventory.Settlement{Purge: k.purgeTime()}
		if inv.SettleAll(&s, warm) != nil || k.storeSettlementLocked(i, &s) != nil {
			return false
		}
	}
	return true
}

// Settle settles deferred rows until ctx ends.
func (k *Counter) Settle(ctx context.Context) {
	var met sync.WaitGroup
	defer met.Wait()
	met.Go(func() { k.settleMet(ctx) })
	d := &k.o.Counts.Deferred
	for failed := false; ctx.Err() == nil; {
		var err, damage error
		d.Round(func() bool {
			damage, err = k.round(ctx)
			return err == nil
		})
		err = errors.Join(err, damage)
		if err != nil && !failed && ctx.Err() == nil && !errors.Is(err, errScanning) {
			k.o.Logger.Error("deferred writes are not counted yet", "error", err)
		}
		failed = err != nil
		k.awaitRound(ctx, failed)
	}
}

// awaitRound returns when the next round is due.
func (k *Counter) awaitRound(ctx context.Context, failed bool) {
	d := &k.o.Counts.Deferred
	if failed {
		_ = stdx.Sleep(ctx, failedPause) // the caller looks at ctx
		return
	}
	if d.Rows() == 0 {
		select {
		case <-ctx.Done():
		case <-k.deferred:
		}
	}
	select {
	case <-ctx.Done():
	case <-d.Wanted():
	case <-time.After(roundPause):
	}
}

// round makes a pass over each partition with deferred rows. A partition that fails does not stop the others. A key whose former row is
// damaged stays deferred, and keeps the count of that row. Its error is returned as damage, and is no failure.
func (k *Counter) round(ctx context.Context) (damage, failed error) {
	for next := 0; next < len(k.inventories); {
		if ctx.Err() != nil {
			return damage, ctx.Err()
		}
		var begun []begunPass
		begun, next = k.beginPasses(next)
		left, err := k.runPasses(ctx, begun)
		damage, failed = cmp.Or(damage, left), cmp.Or(failed, err)
	}
	return damage, failed
}

// runPasses ends some passes of a round.
func (k *Counter) runPasses(ctx context.Context, begun []begunPass) (damage, failed error) {
	var mu sync.Mutex // guards the results
	var passes errgroup.Group
	passes.SetLimit(promptPasses)
	for _, p := range begun {
		passes.Go(func() error {
			left, err := k.pass(ctx, p)
			mu.Lock()
			defer mu.Unlock()
			damage = cmp.Or(damage, left)
			if err != nil {
				failed = fmt.Errorf("partition %d: %w", p.partition, err)
			}
			return nil
		})
		if k.o.Counts.Deferred.Rows() > 2*promptLimit || !k.hurries() { // several long passes would fill the queue of a slow disk
			_ = passes.Wait() // failed has the errors
		}
	}
	_ = passes.Wait() // likewise
	return damage, failed
}

// hurries reports whether a client waits for a node that is not behind. Commands would outrun a pass that yields to them.
func (k *Counter) hurries() bool { return k.o.Counts.Deferred.Awaited() && !k.isBehind() }

// newYield returns the function to call between the steps of a pass.
func (k *Counter) newYield() func() {
	yield := k.o.Deferrer.Settler(func() float64 {
		if k.o.Counts.Deferred.Awaited() {
			return 1
		}
		return k.backlog()
	})
	return func() {
		if !k.hurries() {
			yield()
		}
	}
}

var (
	errScanning = errors.New("its index is being built")
	errFull     = errors.New("the disk is full")
)

// sparesReserve reports whether background settling must wait for disk space. It writes each row again, and so could use up the reserve
// that deletes need.
func (k *Counter) sparesReserve() bool {
	return k.o.Deferrer.Full() && k.o.Counts.Deferred.Rows() > promptLimit
}

// begunPass is the pass over a partition. Pass is nil if err has prevented it.
type begunPass struct {
	*inventory.Pass
	partition int
	err       error
}

// beginPasses begins the passes of the partitions from first on, until their keys take aheadBytes. It returns the next partition.
//
// Each flush that follows a read of the index also flushes the index's stripe of the write buffer. So steady reads would deepen level 0
// much faster than the data does.
func (k *Counter) beginPasses(first int) (begun []begunPass, next int) {
	yield, left := k.newYield(), aheadBytes
	for next = first; left > 0 && next < len(k.inventories); next++ {
		p := begunPass{partition: next}
		p.Pass, p.err = k.beginPass(next)
		if p.Pass != nil {
			var held int
			held, p.err = p.ReadAhead(left, yield)
			left -= held
		}
		if p.Pass != nil || p.err != nil {
			begun = append(begun, p)
		}
	}
	return begun, next
}

// pass settles the keys of a pass, and ends it. damage is the error of a key that stays deferred.
func (k *Counter) pass(ctx context.Context, pass begunPass) (damage, err error) {
	if pass.Pass == nil {
		return nil, pass.err
	}
	yield, partition := k.newYield(), pass.partition
	err = pass.err
	var s inventory.Settlement
	for last := false; !last && err == nil; {
		if _, err = pass.ReadAhead(aheadBytes, yield); err != nil {
			break
		}
		var keys [][]byte
		keys, last = pass.Next(warmedKeys)
		reads := k.o.Deferrer.Warm(keys, yield)
		for more := true; more && err == nil; {
			n := min(len(keys), lockedKeys)
			more = n < len(keys)
			err = k.settleListed(partition, &s, keys[:n], last && !more)
			keys = keys[n:]
			yield()
		}
		err = errors.Join(err, stdx.Sleep(ctx, k.o.Deferrer.Rest(reads, k.backlog())))
	}
	if err != nil || s.Damage != nil {
		defer k.lock(partition)()
		pass.Abandon()
	}
	return s.Damage, err
}

// beginPass returns nil if the partition gets no pass.
func (k *Counter) beginPass(partition int) (*inventory.Pass, error) {
	if !k.o.Counts.Deferred.InSlot(k.o.View.FirstSlot(partition)) {
		return nil, nil
	}
	defer k.lock(partition)()
	switch inv := k.inventories[partition]; {
	case inv.Deferred() == 0:
		return nil, nil
	case inv.Scanning():
		return nil, errScanning
	case k.sparesReserve():
		return nil, errFull
	default:
		return inv.BeginPass(), nil
	}
}

// settleListed settles some keys of a pass. It resets s, and reuses its memory.
func (k *Counter) settleListed(partition int, s *inventory.Settlement, keys [][]byte, last bool) error {
	defer k.lock(partition)()
	inv := k.inventories[partition]
	switch {
	case inv.Scanning():
		return errScanning
	case k.sparesReserve():
		return errFull
	}
	s.Reset(k.purgeTime())
	if err := inv.SettleListed(s, keys...); err != nil {
		return err
	}
	s.Passed = last && s.Damage == nil
	return k.storeSettlementLocked(partition, s)
}

// settleMet settles the keys that are read. Their rows are in memory, and a key may enter the row cache only afterwards.
func (k *Counter) settleMet(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case key := <-k.o.Deferrer.Met():
			if k.sparesReserve() {
				continue
			}
			slot, _, _ := object.ParseScanKey(key)
			i := k.o.View.PartitionOf(slot)
			unlock := k.lock(i)
			_ = k.SettleWrittenLocked(i, k.inventories[i], []object.Write{{Key: key}}) // the next pass meets an error again
			unlock()
		}
	}
}
