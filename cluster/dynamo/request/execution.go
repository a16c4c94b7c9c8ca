package request

import (
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/elementcache"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Execution is the state of one operation's step at the primary. It may be used again after Begin.
type Execution struct {
	// View holds the rows that the operation sees; the driver fills Row and Database of each key between Begin and Step.
	// After Step the keys that are Dirty hold the whole rows to store.
	View     object.View
	Mutation object.Mutation
	Budget   object.Budget
	MayFill  func() bool         // see object.Mutation
	Record   *wire.Record        // for the outbox, of the last Step; may be nil
	In       object.Input        // its Load is set for the next Step only
	arena    *object.Arena       // may be nil
	lacking  []object.ElementRef // the pages of the strings that the last Step could not read
	Void     bool                // the next Step has to run again, whatever it finds
	written  []bool              // by key, if the last Step made many changes; else nil
	released bool                // all that View.Keys has room for is zero
	shared   bool                // see Share
}

// Share says that x serves many partitions in turn. There are few such executions, so each keeps the memory for a whole batch.
func (x *Execution) Share() {
	if x.shared = true; x.arena == nil {
		x.arena = new(object.Arena)
	}
}

// IdleKeys returns for how many keys x keeps memory after Release.
func (x *Execution) IdleKeys() int {
	if x.shared {
		return maxSharedKeys
	}
	return MaxIdleKeys
}

// Begin makes room for n keys, all without rows.
func (x *Execution) Begin(n int) {
	if !x.released {
		x.clear() // what is behind them is clear
		x.arena.Reset()
	}
	x.released = false
	x.Budget.Reset()
	if cap(x.View.Keys) < n {
		x.View.Keys = make([]object.KeyState, n)
	}
	x.View.Keys = x.View.Keys[:n]
	for i := range x.View.Keys {
		x.View.Keys[i].Arena = x.arena
	}
}

// Step evaluates op at stamp and applies what it changes to the rows of the view. It reports whether any row changed.
// REQUIRES: stamp and the ticks that op takes above it are after every stamp in the rows; a read's stamp has no node.
func (x *Execution) Step(op Op, stamp object.Stamp, random uint64) bool {
	for i := range x.View.Keys {
		x.View.Keys[i].Look(stamp.HLC)
	}
	x.Discard()
	x.Budget.Evaluating()
	x.In.Stamp, x.In.Rand, x.Mutation.Budget, x.Mutation.MayFill = stamp, random, &x.Budget, x.MayFill
	op.Eval(&x.In, &x.View, &x.Mutation)
	if x.lacking = object.LackingPages(nil, x.View.Keys); x.lacking != nil || x.Void {
		x.Void = false
		x.Mutation.ReadMore()
	}
	if !x.Mutation.Applied {
		x.Budget.Take(len(x.Mutation.Changes) * appliedCost)
	}
	if x.Mutation.WantsMore() || x.Budget.Err() != nil {
		x.Mutation.Changes = x.Mutation.Changes[:0]
		return false
	}
	if len(x.Mutation.Changes) > FewKeys && len(x.View.Keys) > FewKeys {
		x.written = make([]bool, len(x.View.Keys))
		for i := range x.Mutation.Changes {
			x.written[x.Mutation.Changes[i].Key] = true
		}
	}
	if x.Mutation.Applied {
		return len(x.Mutation.Changes) > 0
	}
	object.PrepareChanges(x.Mutation.Changes, func(key int) *object.KeyState { return &x.View.Keys[key] })
	x.apply(stamp)
	return len(x.Mutation.Changes) > 0
}

// Discard drops the changes of the latest step, and their record for the change feed.
func (x *Execution) Discard() {
	x.Mutation.Reset()
	x.written, x.Record = nil, nil
}

// Release lets go of the rows, so that an idle execution keeps no values alive.
func (x *Execution) Release() {
	x.clear()
	x.arena.Reset()
	x.released, x.In.Load, x.In.Keyspace, x.written, x.Record = true, nil, nil, nil, nil
	x.Mutation.Reset()
	if cap(x.View.Keys) > x.IdleKeys() {
		x.View.Keys = nil
	}
	if cap(x.Mutation.Changes) > 2*x.IdleKeys() {
		x.Mutation = object.Mutation{}
	}
}

// MaxIdleKeys is for how many keys an idle buffer keeps its capacity.
const MaxIdleKeys = 16

const maxSharedKeys = 256

func (x *Execution) clear() {
	for i := range x.View.Keys {
		elementcache.GiveRoom(x.View.Keys[i].Elements)
	}
	clear(x.View.Keys)
}

func (x *Execution) apply(stamp object.Stamp) {
	for i := range x.Mutation.Changes {
		c := &x.Mutation.Changes[i]
		k := &x.View.Keys[c.Key]
		at := stamp.Tick(c.Tick)
		k.Look(at.HLC)
		k.Apply(c, at)
	}
}

// Wrote reports whether the last Step changed a key.
func (x *Execution) Wrote(key int) bool {
	if x.written != nil {
		return x.written[key]
	}
	for i := range x.Mutation.Changes {
		if x.Mutation.Changes[i].Key == key {
			return true
		}
	}
	return false
}

// Latest returns the latest reading in the view.
func (x *Execution) Latest() (h object.HLC) {
	for i := range x.View.Keys {
		h = max(h, x.View.Keys[i].Latest().HLC)
	}
	return h
}

// Limit gives the keys that the operation has written an expiry, where they need one and have none.
func (x *Execution) Limit(keys []object.KeyRef, lifetime func([]byte) int64, stamp object.Stamp) {
	last := 0
	for i := range x.Mutation.Changes {
		last = max(last, x.Mutation.Changes[i].Tick)
	}
	for i := range keys {
		k := &x.View.Keys[i]
		ttl := lifetime(keys[i].Name)
		if ttl == 0 || !x.Wrote(i) || !k.Exists() || k.ExpireAt() != 0 {
			continue
		}
		tick := last
		if k.Unread { // a deferred row has one stamp
			tick = int(k.Row.Value.Stamp.HLC - stamp.HLC)
		}
		at := stamp.Tick(tick)
		c := object.Change{Key: i, Tick: tick, SetExpiry: true, ExpireAt: at.HLC.UnixMilli() + ttl}
		x.Mutation.Changes = append(x.Mutation.Changes, c)
		k.Look(at.HLC)
		k.Apply(&c, at)
	}
}

// AddsData reports whether the last Step has written a value or an element. Expiry times do not count. Neither do the rows that a type
// keeps beside its elements, which trims and consumers change.
func (x *Execution) AddsData() bool {
	for i := range x.Mutation.Changes {
		c := &x.Mutation.Changes[i]
		if c.SetValue && c.Kind != object.ValueNone || c.Add || c.PutSibling || c.SetElement && !c.Kept && holdsData(c.Sub[0]) {
			return true
		}
	}
	return false
}

func holdsData(kind byte) bool {
	return kind == object.SubStringPage || kind == object.TypeOfKind(kind).Kind()
}

// FewKeys is the number of keys up to which a linear search is faster than an index.
const FewKeys = 16

// Memory is what a request needs while it is evaluated and stored.
type Memory struct {
	Exec  Execution
	Steps rows.Scratch
	arena object.Arena
}

// Release drops the rows, and keeps at most so many bytes of each buffer.
func (m *Memory) Release(most int) {
	m.Exec.Release()
	m.Steps.Trim(most)
	m.Steps.Long = false
}

// NeedMemory gives a request memory of its own, unless it has some.
func (r *Call) NeedMemory() {
	if r.Memory == nil {
		r.Memory = new(Memory)
	}
	r.Exec.arena = &r.arena
}

// MaxIdleScratch is how many bytes of each kind an idle rows.Scratch keeps.
const MaxIdleScratch = 4 << 10

// Estimates of the memory that a write takes.
const (
	appliedCost = 200 // bytes for a change in the view
	storedCost  = 200 // bytes for a row in the lists of a batch
	sentCost    = 300 // bytes for a row in the lists of a message

	storedCopies = 4 // of an element: encoded, in the write buffer, in the log's batch, and in the log's queue
	sentCopies   = 2 // of any row: encoded, and in a frame

	bundledCost    = 10  // bytes for a row in a bundle, beside its sub and its value
	journalCost    = 20  // bytes for a journal entry in a bundle
	expiryCost     = 600 // bytes for an entry of the expiry index, which is in no bundle
	sentFillCopies = 4   // of a fill: in an entry, in the register's row, and in a frame for each of two replicas
)

// LimitMemory puts the next load and evaluation of a request under a budget. Expiry and eviction have none, since they free memory.
func (r *Call) LimitMemory(hasRoom func(bytes int) bool) {
	if r.Exec.Budget.HasRoom, r.Steps.Budget = hasRoom, &r.Exec.Budget; r.Aside {
		r.Exec.Budget.HasRoom = nil
	}
}

// AdmitWrite asks the budget for the memory to store the rows that the last Step has changed, and to send them if there are other replicas.
// It is the last point at which the operation can be refused: replicas take whatever their primary has stored.
func (r *Call) AdmitWrite(reads *object.ReadSet, sent bool) error {
	x, keys := &r.Exec, reads.Keys
	if len(keys) < len(x.View.Keys) {
		keys = r.Op.Reads().Keys // it has found more
	}
	var count, elementBytes, stringBytes, fills int
	for i := range x.View.Keys {
		k := &x.View.Keys[i]
		if k.Dirty() {
			count, stringBytes = count+1, stringBytes+len(k.Row.Value.Bytes)
		}
		if k.Fill != nil {
			fills += fillCost(k.Fill, sent)
		}
		for j := range k.Elements {
			if e := &k.Elements[j]; e.Dirty() {
				n := 1
				if e.Sub[0] == object.SubZSetMember {
					n++ // its row in the index by score
				}
				count, elementBytes = count+n, elementBytes+n*(object.RowKeyLen(keys[i])+len(e.Sub)+e.Row.EncodedLen())
			}
		}
	}
	need := count*storedCost + elementBytes*storedCopies + stringBytes // the store takes a large string in pieces
	if sent {
		need += count*sentCost + (elementBytes+stringBytes)*sentCopies
	}
	x.Budget.Take(need + fills)
	return x.Budget.Err()
}

// fillCost returns the memory to store a fill, and to send it.
func fillCost(f *object.Fill, sent bool) int {
	size := f.Size()
	need := size.Bytes + size.Elements*bundledCost
	if f.Bulk[0].First[0] == object.SubZSetMember {
		need *= 2 // with the index by score
	}
	if sent {
		need += size.Elements*journalCost + size.Bytes*sentFillCopies
	}
	return need + size.Expiring*expiryCost
}
