package dynamo

import (
	"bytes"

	"github.com/rondokv/rondo/cluster/internal/journal"
	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/engine/object"
)

// fewEntries is up to how many entries are deleted one by one. The deletion of a range makes the store flush its memtable.
const fewEntries = 256

// localJournal adds the journal's entries to the batches of a partition. Its fields are in memory only: a node that has restarted takes
// part in no earlier round, and compares whole journals.
type localJournal struct {
	en      *env
	entries journal.Writer
	// sealed is the earliest time for a new entry. A round deletes the entries before it, and must have compared them all.
	sealed    object.HLC
	trimmed   object.HLC // the entries before this time were deleted since the node started
	purging   bool       // the latest purge has not ended
	tokens    journal.Tokens
	bookmarks map[object.NodeID]*journal.Bookmark
}

func (j *localJournal) open(en *env) {
	o := en.opts
	j.en, j.entries = en, journal.Writer{
		Keys: journal.Of(en.place.firstSlot), Hasher: merkle.NewHasher(merkle.Secret(o.Secret)), Window: o.Limits.DeadWindow, Lifetime: o.Lifetime,
	}
}

// reader returns a reader of the stored entries.
func (j *localJournal) reader() journal.Reader {
	return journal.Reader{Keys: j.entries.Keys, Store: j.en.host, Run: 4 * j.en.opts.Limits.AuditRows, Count: &j.en.stats.JournalRead}
}

// bookmark returns how far this node has copied a peer's journal.
func (j *localJournal) bookmark(peer object.NodeID) *journal.Bookmark {
	if j.bookmarks == nil {
		j.bookmarks = map[object.NodeID]*journal.Bookmark{}
	}
	if j.bookmarks[peer] == nil {
		j.bookmarks[peer] = new(journal.Bookmark)
	}
	return j.bookmarks[peer]
}

// dropBookmarks is called when this node may lose rows, or get entries in another way than by a batch of the core.
func (j *localJournal) dropBookmarks() { j.bookmarks, j.tokens = nil, journal.Tokens{} }

// ringChanged drops the bookmarks. A node that has become standalone deletes its journal.
func (j *localJournal) ringChanged(wasAlone bool) {
	j.dropBookmarks()
	if j.en.alone && !wasAlone {
		j.remove(j.entries.All())
	}
}

// KeyChanged implements rows.Journal.
func (h *rowHost) KeyChanged(key []byte, k *object.KeyState, cleared bool) {
	j := &h.journal
	j.add(key, j.entries.KeyVersion(key, &k.Row, k.Database))
	if cleared {
		j.visit(j.entries.DeadLane(key), journal.AllElements(key), k.Row.Tombstone.HLC)
	}
}

// ElementChanged implements rows.Journal.
func (h *rowHost) ElementChanged(key []byte, e *object.ElementRow) {
	h.journal.add(key, h.journal.entries.ElementVersion(key, e))
}

// flushed records the new tombstone of a database.
func (j *localJournal) flushed(key []byte, tombstone object.Stamp) {
	if j.en.alone {
		return
	}
	j.change(key, j.entries.KeyVersion(key, &object.KeyRow{Tombstone: tombstone}, object.Stamp{}))
	j.visit(journal.Dead, key, tombstone.HLC)
	if j.en.opts.HasCache() {
		j.visit(journal.DeadCache, key, tombstone.HLC)
	}
}

func (j *localJournal) add(key []byte, v journal.Version) {
	j.change(key, v)
	if v.Dead {
		j.visit(j.entries.DeadLane(key), key, v.Latest)
	}
}

// change offers a row to the other owners. REQUIRES: v is the row's current version, because the entry may replace an earlier entry.
func (j *localJournal) change(key []byte, v journal.Version) {
	at := j.entries.Period(max(v.Latest, j.sealed))
	j.tokens.Filed(at)
	w := j.entries.Change(&j.en.entryBytes, key, v.Hash, at)
	j.en.out.put(w.Key, w.Row)
}

// visit makes a later purge visit a row.
func (j *localJournal) visit(lane journal.Lane, key []byte, at object.HLC) {
	if !j.en.out.undo.moves {
		at = max(at, j.sealed) // an expiry's tombstone can have an old stamp, and must stay until a round has spread it
	}
	if j.purging {
		at = max(at, j.watermark(lane)+1) // the purge deletes the entries behind it by range
	}
	w := j.entries.Visit(&j.en.entryBytes, lane, key, at)
	j.en.out.put(w.Key, w.Row)
}

// namesAllDead reports whether each dead row has an entry.
func (j *localJournal) namesAllDead() bool { return j.en.record.Audited && j.en.record.Unswept == 0 }

// watermark returns up to where the dead rows of a lane may be purged.
func (j *localJournal) watermark(lane journal.Lane) object.HLC {
	if lane == journal.DeadCache {
		return j.en.purgedCache()
	}
	return j.en.purged()
}

// seal closes the periods that had ended at a time.
func (j *localJournal) seal(at object.HLC) { j.sealed = max(j.sealed, j.entries.Period(at)) }

// trim deletes the entries of the periods that had ended at a time. REQUIRES: a round has sealed and spread them.
func (j *localJournal) trim(at object.HLC) {
	if end := j.entries.Period(at); end != 0 && end <= j.sealed {
		j.remove(j.entries.Before(journal.Changes, end))
		j.trimmed = end
	}
}

// drop deletes all entries. It does not read them, since they may be damaged.
func (j *localJournal) drop() {
	j.dropBookmarks()
	j.removeRange(j.entries.All())
}

// removeRange deletes a range of engine keys without reading it.
func (j *localJournal) removeRange(span object.Span) {
	j.en.out.putRange(object.Write{Key: span.Lo, End: span.Hi})
}

// remove deletes the entries of a span.
func (j *localJournal) remove(span object.Span) {
	var keys [][]byte
	err := j.en.host.Scan(span.Lo, span.Hi, func(key, _ []byte) bool {
		keys = append(keys, bytes.Clone(key))
		return len(keys) <= fewEntries
	})
	if err != nil || len(keys) > fewEntries {
		j.removeRange(span)
		return
	}
	for _, key := range keys {
		j.en.out.put(key, nil)
	}
}
