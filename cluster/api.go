package cluster

import (
	"errors"
	"time"

	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cluster/readahead"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/epoch"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// Store is where a node keeps its rows. Rows are bytes that package object encodes, under keys that it makes.
type Store interface {
	ScrubStore

	// Get returns the row under key, nil when there is none. The caller must not change it. dst is empty; the row may be in its
	// spare room, and is then valid until that is used again. Get and Apply of one key never overlap.
	Get(dst, key []byte) (row []byte, err error)
	// Apply stores the writes as one batch: all are visible when it returns, and durable once Commit.Wait has returned nil. The
	// keys and rows belong to the caller again then. After an error nothing was stored. A write may be the bundle of an object.Bundler.
	Apply(ws []object.Write) (object.Commit, error)
	// ApplyFreeing is Apply for writes that free more room than they take in the end. A store that is short of room accepts them
	// while it refuses others.
	ApplyFreeing(ws []object.Write) (object.Commit, error)
	// Scan calls fn with the rows of [lo, hi) in ascending order of keys, over one snapshot, until fn returns false.
	// key and row are valid during the call of fn only.
	Scan(lo, hi []byte, fn func(key, row []byte) bool) error
	// ScanBack is Scan in descending order.
	ScanBack(lo, hi []byte, fn func(key, row []byte) bool) error
	// SnapshotSlot returns a snapshot that shows at least one slot. It must be cheap: a partition is locked meanwhile.
	SnapshotSlot(slot object.Slot) object.Snapshot
	// SnapshotAll returns a snapshot of the data rows of all slots. It does its slow work first, and then calls lock, which stops all writes
	// of such rows.
	SnapshotAll(lock func() (unlock func())) object.Snapshot
	// Prefetch brings rows into the processor's caches. It must not read the disk.
	Prefetch(keys [][]byte)
	// Background returns a function that a long scan calls between its steps, so that clients come first.
	Background() (yield func())
	// Sync returns once all that was applied before is on the disk, whatever the policy says.
	Sync() error
	// DropRange deletes all rows of [lo, hi), then stores the writes, all in one batch: writes within the range stay.
	DropRange(lo, hi []byte, ws []object.Write) (object.Commit, error)
}

// ScrubStore is the part of a Store that compares its files with their checksums, and drops damaged rows so that they are written anew. Lose, Regain and
// Left are called with the partitions of their rows locked.
type ScrubStore interface {
	maintain.Files

	// Quarantine lets a span be an error to read, as Lose does, and removes nothing.
	Quarantine(span object.Span) error
	// Lose removes a span, but for the rows of databases in keep. What is lost is an error to read, also after a crash, until Regain.
	Lose(span object.Span, keep []object.Write) error
	// Lost returns the lost spans, in ascending order.
	Lost() []object.Span
	Regain(span object.Span) (object.Commit, error)
	// Left returns the rows that there are, those of lost spans too.
	Left() object.Rows
}

// Engine is the storage engine under a Store: its caches, its files and its cheaper ways to read rows. engine.Adapter implements it.
type Engine interface {
	readahead.Disk
	maintain.ResumableFiles

	// Skim is Store.Scan, except that it need not read a long row, and then passes nil and the row's size.
	Skim(lo, hi []byte, fn func(key, row []byte, size int) bool) error
	// ReadRange calls read with the rows, prepared for many short scans within [lo, hi).
	ReadRange(lo, hi []byte, read func(object.Scanner) error) error
	// LongRowVersion returns a name that no other version of a long row has; false for other rows.
	LongRowVersion(key []byte) ([16]byte, bool)
	// UseHeads lets Store.Get leave out the string of an expired key. passed reports whether an expiry, in ms, counts as passed.
	UseHeads(passed func(at int64) bool)
	// StringHead is a rows.StringHead.
	StringHead(dst, key []byte) []byte
	// NewTable begins a sorted table that the store can ingest.
	NewTable() (object.Table, error)
	// Writable returns why the store refuses writes. It must not block.
	Writable() error
	// WriteStall returns how long writes have waited for a flush or a compaction; 0 if none waits. It must not block. Operations do not
	// time out during a short stall.
	WriteStall() time.Duration
}

// Tier is the storage tier of a Store. Only the rows of keys and elements may be in a tier. All other rows, including the rows of
// databases, must stay readable. No method may block.
type Tier interface {
	// Outage returns why the tier is unreachable at present.
	Outage() error
	// Probe begins a check of the tier, whose result Outage returns later.
	Probe()
}

// Links connect a node to the other nodes. No method may block.
type Links interface {
	// Send returns false if it did not send, which to the node is the same as a message that is lost later. A message is delivered
	// at most once. The sender may change a request once its reply has arrived.
	Send(to object.NodeID, m wire.Message) bool
	// Linked reports whether the link to a node works.
	Linked(to object.NodeID) bool
	// Crowded reports whether the queue to a node is so full that no operation which needs the node should begin. It is called for
	// every operation, with 0 to ask whether there is any such node.
	Crowded(to object.NodeID) bool
	// TakesLong reports whether a message of this size would be queued, and probably be written within this time.
	TakesLong(to object.NodeID, size int, within time.Duration) bool
}

// Keeper is the node's part in the agreement on the next ring (package keeper). Its methods must not block.
type Keeper interface {
	// Receive takes a message of another node's keeper.
	Receive(from object.NodeID, m *wire.Ring)
	// Newer reports that a node works by a later epoch.
	Newer(from object.NodeID, e ring.Epoch)
	// Progress reports how far partitions are copied and cleared. A report that is not taken must be repeated.
	Progress(p epoch.Progress) (taken bool)
}

// ErrNotDurable says that a commit has failed, so the writes that the operation saw may be lost.
var ErrNotDurable = errors.New("cluster: a write that the operation saw could not be made durable")
