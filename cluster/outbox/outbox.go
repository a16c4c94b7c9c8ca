package outbox

import (
	"errors"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// ErrFull refuses a write whose events do not fit. Nothing was stored.
var ErrFull = errors.New("outbox: the change feed is too far behind")

// Outbox is the state in memory of a node's stored records. Any goroutine may call its methods, also with a partition's mutex held.
type Outbox struct {
	Feed, Archive Section
	// EndArchive makes it durable that the archive loses the records that it holds. It may be nil, and is set before the node runs.
	EndArchive func() error
	// NoteFlush gives the archive the user of a flush that began at a reading and has just ended. It may be nil, and is set like EndArchive.
	NoteFlush func(user string, dbs object.DBSet, began object.HLC)

	archives atomic.Bool
	wanted   atomic.Bool // see SetArchiveWanted
	skipped  atomic.Bool // see Skipped
	retired  atomic.Bool // see SetRetired
	filter   atomic.Pointer[Filter]
	maxBytes atomic.Int64
}

// New returns the outbox of a starting node. No write of an earlier life has a stamp above ceiling. Both readers are off.
func New(self object.NodeID, ceiling object.HLC) *Outbox {
	return &Outbox{Feed: Section{reader: Feed, self: self, doubtUntil: ceiling}, Archive: Section{reader: Archive, self: self}}
}

// SetFilter turns the feed on, or off with nil.
func (o *Outbox) SetFilter(f *Filter) { o.filter.Store(f) }

// SetArchives turns the records for the archive on or off.
func (o *Outbox) SetArchives(on bool) { o.archives.Store(on) }

// Archives reports whether a write that is about to be stored gets a record for the archive.
func (o *Outbox) Archives() bool {
	if !o.archives.Load() && !o.skipped.Load() {
		o.skipped.Store(true)
	}
	return o.archives.Load()
}

// SetArchiveWanted passes on the cluster's setting. Other nodes may archive while this node does not.
func (o *Outbox) SetArchiveWanted(on bool) { o.wanted.Store(on) }

// NeedsParts reports whether a transaction over several slots must set wire.Record.Parts.
func (o *Outbox) NeedsParts() bool { return o.wanted.Load() || o.archives.Load() }

// BeforeLoss is called before the store drops a damaged span of records. After an error, the span must stay.
func (o *Outbox) BeforeLoss(damaged object.Span) error {
	if _, some := damaged.Clip(spanOf(Archive)); !some || o.EndArchive == nil {
		return nil
	}
	return o.EndArchive()
}

// Skipped reports whether Archives may have returned false since the start.
func (o *Outbox) Skipped() bool { return o.skipped.Load() }

// SetRetired says whether the repository knows that this node will archive nothing more.
func (o *Outbox) SetRetired(retired bool) { o.retired.Store(retired) }

// SetMaxBytes limits each section; 0 is no limit.
func (o *Outbox) SetMaxBytes(n int64) { o.maxBytes.Store(n) }

// Filter returns nil while the feed is off.
func (o *Outbox) Filter() *Filter {
	return o.filter.Load()
}

// FeedDB returns the database of the feed's streams. The set is empty while the feed is off.
func (o *Outbox) FeedDB() object.DBSet {
	if f := o.Filter(); f != nil {
		return object.DBSetOf(f.DB)
	}
	return object.DBSet{}
}

// Full reports whether a section has reached the limit.
func (o *Outbox) Full(s *Section) bool {
	limit := o.maxBytes.Load()
	return limit > 0 && s.bytes.Load() >= limit
}

// Admit returns ErrFull if the owner of a record must refuse its write. Other replicas take whatever the owner has admitted. r may be nil.
func (o *Outbox) Admit(r *wire.Record) error {
	if o.feeds(r) && o.Full(&o.Feed) {
		return ErrFull
	}
	return nil
}

func (o *Outbox) feeds(r *wire.Record) bool { return r != nil && len(r.Events) > 0 }

// Replicating is called before a plain write's record is stored at its owner. The feed then waits for Replicated or Abandoned. r may be nil.
func (o *Outbox) Replicating(r *wire.Record) {
	if o.feeds(r) {
		o.Feed.setProgress(IDOf(r), replicating)
	}
}

// Replicated says that every quorum read sees a plain write. r may be nil.
func (o *Outbox) Replicated(r *wire.Record) {
	if o.feeds(r) {
		o.Feed.setProgress(IDOf(r), replicated)
	}
}

// Abandoned says that the owner counts no more acks of a write. It has no effect after Replicated. r may be nil.
func (o *Outbox) Abandoned(r *wire.Record) {
	if o.feeds(r) {
		o.Feed.setProgress(IDOf(r), doubtful)
	}
}

// Stored notes the records of a batch. Call it once the batch is visible, and before its partition is unlocked.
func (o *Outbox) Stored(ws []object.Write) {
	for i := range ws {
		if w := &ws[i]; len(w.Key) == keyLen && w.Key[0] == object.SpaceOutbox {
			o.section(Reader(w.Key[1])).stored(w.Key, len(w.Row))
		}
	}
}

// section returns nil for an unknown reader.
func (o *Outbox) section(r Reader) *Section {
	switch r {
	case Feed:
		return &o.Feed
	case Archive:
		return &o.Archive
	}
	return nil
}

// Empty reports whether the node is known to hold no record, so that it may leave the cluster.
func (o *Outbox) Empty() bool {
	archived := !o.archives.Load() || o.retired.Load() && o.Archive.empty()
	return archived && o.Feed.empty()
}

var errQuestion = errors.New("outbox: a question or an answer is malformed")

// Answer tells a peer what has become of some records that this node owns. It is the handler of ask.Outbox.
func (o *Outbox) Answer(_ object.NodeID, question []byte) ([]byte, error) {
	if len(question)%idLen != 1 || o.section(Reader(question[0])) == nil {
		return nil, errQuestion
	}
	return o.section(Reader(question[0])).states(question[1:]), nil
}
