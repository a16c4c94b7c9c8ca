package local

import (
	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/dynamo/request"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/inventory"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/cluster/wire/audit"
	"github.com/rondokv/rondo/datatype/object"
)

// Effects are the results of a step. dynamo.Ready shows them to the driver, and describes each field.
type Effects struct {
	Writes   []object.Write
	Counts   []rows.Count
	Clears   object.DBSet
	Hints    []HintChange
	Batch    uint64
	Messages []Envelope
	Done     []*request.Request
	Events   []Event
	Stored   []request.Storer
	Sync     bool
	Purge    bool
	More     bool
	Load     *LoadCounts // nil unless a load has made the batch
}

// LoadCounts is what a batch of a load means for the partition's inventory.
type LoadCounts struct {
	Counted *inventory.Load
	Recount inventory.Range
}

// Event is a notification for the driver. dynamo.Event describes each field.
type Event struct {
	Kind  EventKind
	Peer  object.NodeID
	Epoch ring.Epoch
	Ref   object.KeyRef
	Loss  *object.Loss
	Entry *wire.Entry
	Batch *request.HomeBatch
	Err   error
}

// Envelope is a message and whom it is for.
type Envelope struct {
	To      object.NodeID
	Message wire.Message
}

// HintChange is a hint that a batch changes.
type HintChange struct {
	Key   []byte // its engine key
	Bytes int    // by how much the key and the row of all hints become more
}

// EventKind says what an Event tells.
type EventKind uint8

// The kinds of event.
const (
	// EventCorrupt: two different versions of a row carry one stamp, or a row cannot be read. It is not served.
	EventCorrupt EventKind = iota + 1
	// EventConflict: a merge let go of a write that the winner's writer had not seen.
	EventConflict
	// EventDrift: a peer's clock is too far ahead; its message was refused.
	EventDrift
	// EventNewer: a peer has refused a message for it lives in a later epoch: fetch the ring from it.
	EventNewer
	// EventDoubt: an entry of a transaction over several slots has waited long for its coordinator. The driver runs span.Resolve.
	EventDoubt
	// EventHome: transactions on hot keys have their turn. The driver runs them, and steps HomeBatch.End.
	EventHome
	// EventLostRow: an audit has copied a key from Peer that this node must have had before.
	EventLostRow
)

// Memory has the effects and the buffers of a step. Nothing in it says anything to a later step.
type Memory struct {
	Ready    Effects
	Undo     Undo
	Local    request.Execution // of operations that have no request
	Bufs     rows.Scratch
	Heads    register.Buffer
	incoming incoming
	Shared   bool // it is a Workspace's. There are few of those, so they may keep more

	bundler      *object.Bundler // nil unless a fill is being stored
	entryBytes   journal.Buffer
	recordBefore audit.Record // see AuditRecord.rolledBack
}

// releaseRows lets go of the rows that a step has seen, and of large buffers.
func (m *Memory) releaseRows() {
	if m.Shared {
		m.Bufs.Trim(MaxWorkspaceScratch)
		m.Heads.Reset(MaxWorkspaceScratch)
		m.entryBytes.Reset(MaxWorkspaceScratch)
	} else {
		m.Bufs.Trim(request.MaxIdleScratch)
		m.Heads.Reset(request.MaxIdleScratch)
		m.entryBytes.Reset(request.MaxIdleScratch)
	}
	m.incoming.release(m.Local.IdleKeys())
}

// MaxWorkspaceScratch is how many bytes of each kind a Workspace keeps. There are few of them.
const MaxWorkspaceScratch = 64 << 10

// idleRowsPerKey is for how many rows an idle buffer keeps room, for each key that it may keep.
const idleRowsPerKey = 4

// maxIdleReady is for how many elements each slice of an idle Ready keeps room.
const maxIdleReady = 64

// Empty keeps the room of a slice, if that is not much.
func Empty[T any](s *[]T) { emptyUpTo(s, maxIdleReady) }

// emptyUpTo empties a slice, and frees it if it has room for more than most items.
func emptyUpTo[T any](s *[]T, most int) {
	switch {
	case cap(*s) > most:
		*s = nil
	case len(*s) > 0:
		clear(*s)
		*s = (*s)[:0]
	}
}
