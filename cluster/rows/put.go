package rows

import (
	"bytes"
	"slices"

	"github.com/rondokv/rondo/datatype/hll"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/internal/invariants"
)

// Presence is what the counts of keys need to know of a key row.
type Presence struct {
	Stored  bool // it counts as a key: only an expiry may hide it
	Expires bool // a key with an expiry
	Size    object.Size
}

// PresenceOf describes a key row as stored.
func PresenceOf(k *object.KeyState) Presence {
	if !k.Row.Stored(k.Database) {
		return Presence{}
	}
	return Presence{Stored: true, Expires: k.ExpiresEver(), Size: k.Row.Size(k.Database)}
}

// Count is a key whose presence a batch may change.
type Count struct {
	Slot          object.Slot
	DB            uint8
	Siblings      bool   // the key is left with more than one sibling
	Key           []byte // the engine key of the key row
	Before, After Presence
	News          News

	// Loaded says that OldExpiry is set: the expiry in the former row, even if a tombstone covers it.
	Loaded    bool
	OldExpiry int64
	Latest    object.HLC // see LatestOf; 0 if the batch adds nothing to the key
}

// LatestOf returns the time after which a tombstone covers all of a key.
func LatestOf(r *object.KeyRow) object.HLC { return max(r.Version().HLC, r.LatestElement().HLC) }

// Write says how Put stores a key.
type Write struct {
	Scratch *Scratch // that the key was loaded with
	Index   int      // of the key in its read set
	// Once says that the state is neither stored again nor sent, so its packed elements may be encoded in Scratch.
	Once bool
	// Purge is up to where tombstones are removed at once. It is 0 unless the node is standalone.
	Purge object.HLC
}

// Changed reports whether a key has rows to store.
func Changed(k *object.KeyState) bool {
	if k.Dirty() {
		return true
	}
	for i := range k.Elements {
		if k.Elements[i].Dirty() {
			return true
		}
	}
	return false
}

// Put adds the changed rows of the key to the batch. It encodes them in the spare room of buf, which it returns.
func (key Key) Put(w Write, buf []byte) []byte {
	k := key.state
	if invariants.Enabled {
		assertSorted(k)
	}
	if k.Unread {
		return key.putDeferred(w, buf)
	}
	if err := key.loadKeptString(w); err != nil {
		key.host.Corrupt(key.ref, err)
		return buf
	}
	if k.Fill != nil {
		buf, _ = (&Filler{key: key, fill: k.Fill}).Put(w, buf) // only a merge can fail
		return buf
	}
	packed, news := false, NewsOf(k) // before dead elements are dropped
	if k.Row.HasElements && Changed(k) {
		if err := dropUnloadedPack(k); err != nil {
			key.host.Corrupt(key.ref, err)
			return buf
		}
		key.sumElements(w.Purge)
		room := new([]byte)
		if w.Once {
			room = &w.Scratch.pack
		}
		if packed = k.Pack(key.opts.PackBytes, room); !packed {
			key.updateIndexes()
			buf = key.unpack(buf)
		}
	}
	return key.putRows(w, news, packed, buf)
}

func (key Key) updateIndexes() {
	for _, x := range indexes() {
		x.update(key)
	}
}

// putRows is Put once the summaries, the pack and the indexes are up to date.
func (key Key) putRows(w Write, news News, packed bool, buf []byte) []byte {
	k := key.state
	if k.Dirty() {
		was, start := &w.Scratch.loaded[w.Index], len(buf)
		var at []byte
		if w.Purge != 0 && k.Row.Collect(k.Database, w.Purge) && !k.Row.HasElements {
			if !was.exists {
				return buf
			}
			buf = key.appendRowKey(buf)
			at = buf[start:len(buf):len(buf)]
			key.host.Put(object.Write{Key: at, WasShort: was.short})
			key.dropString(was)
		} else {
			buf, at = key.putKeyRow(was, buf)
		}
		key.host.Count(Count{
			Slot: key.slot, DB: key.ref.DB, Key: at, Before: was.presence, After: PresenceOf(k), Siblings: hasSiblings(k), News: news,
			Loaded: true, OldExpiry: was.expiry, Latest: LatestOf(&k.Row),
		})
	}
	if !packed {
		buf = key.putElements(buf)
	}
	if k.Track {
		key.noteRecent()
	}
	journalChanges(w, key)
	return buf
}

// putEncoded adds the key row to the batch as it is. It returns buf, and the row's engine key.
func (key Key) putEncoded(was *loadedRow, buf []byte) (_, at []byte) {
	k := key.state
	buf = roomFor(buf, object.RowKeyLen(key.ref)+k.Row.EncodedLen())
	start := len(buf)
	buf = key.appendRowKey(buf)
	end := len(buf)
	buf = k.Row.AppendRow(buf)
	at, row := buf[start:end:end], buf[end:len(buf):len(buf)]
	if invariants.Enabled {
		assertKeyRow(k, row, was)
	}
	key.host.Put(object.Write{Key: at, Row: row, WasShort: was.short})
	return buf, at
}

// hasSiblings reports whether a key has several live values that a client has to merge. The PF commands merge HyperLogLogs themselves.
func hasSiblings(k *object.KeyState) bool {
	if k.Row.Siblings == nil {
		return false
	}
	live := k.LiveSiblings()
	return len(live) > 1 && slices.ContainsFunc(live, func(v object.Sibling) bool {
		_, merges := hll.Parse(v.Bytes)
		return !merges
	})
}

func (s *shared) put(key, row []byte) { s.host.Put(object.Write{Key: key, Row: row}) }

// chunkBytes is the size of the buffers in which a large write is encoded.
const chunkBytes = 256 << 10

// roomFor returns a buffer with room for n more bytes. It leaves a long buf behind: the batch points into buf, so a copy would hold each row twice.
func roomFor(buf []byte, n int) []byte {
	if cap(buf)-len(buf) >= n || len(buf)+n < chunkBytes {
		return slices.Grow(buf, n)
	}
	return object.Room(max(n, chunkBytes/n*n))
}

// putElements calls putElement for the changed elements of the view.
func (key Key) putElements(buf []byte) []byte {
	for i := range key.state.Elements {
		if e := &key.state.Elements[i]; e.Dirty() {
			buf = key.putElement(e.Sub, &e.Row, buf)
		}
	}
	return buf
}

// putElement adds the row of an element to the batch, or its removal, written to the spare room of buf, which it returns.
func (key Key) putElement(sub []byte, e *object.ElementRow, buf []byte) []byte {
	buf = roomFor(buf, object.RowKeyLen(key.ref)+len(sub)+e.EncodedLen())
	start := len(buf)
	buf = append(key.appendRowKey(buf), sub...)
	end := len(buf)
	if e.IsZero() {
		key.put(buf[start:end:end], nil)
		key.noteRemoved(sub)
		return buf
	}
	key.noteStored(sub, e)
	key.widenEdges(sub)
	buf = e.AppendRow(buf)
	if invariants.Enabled {
		assertElementRow(e, buf[end:])
	}
	key.put(buf[start:end:end], buf[end:len(buf):len(buf)])
	return buf
}

// unpack gives the packed elements of a key rows of their own, for they have become too many.
func (key Key) unpack(buf []byte) []byte {
	k := key.state
	for sub, e := range k.Row.Packed.All() {
		if i, known := k.FindElement(sub); !known || !k.Elements[i].Dirty() {
			buf = key.putElement(sub, e, buf)
		}
	}
	k.Unpacked()
	return buf
}

// sumElements makes the summaries of a key fit to be stored with its elements. On a node that is alone, up to g, it also removes the
// elements that are dead: no other replica could bring them back.
func (key Key) sumElements(g object.HLC) {
	k := key.state
	if k.Uncounted() || k.Stale() && key.countsAlong() {
		if err := key.Recount(); err != nil {
			key.host.Corrupt(key.ref, err) // the next to look at the key tries again
			return
		}
	}
	if g == 0 {
		return
	}
	alive := k.ShowsElements()
	if !alive || k.Bare() {
		if k.Row.Packed == nil {
			key.DropElements()
		}
		k.Row.Packed, k.Row.Indexed, k.Row.Dead = object.Pack{}, false, nil // a packed row with either of the two does not decode
	}
	if alive {
		k.DropDead(g)
		return
	}
	k.ForgetElements()
}

// fewElements is up to how many element rows are removed one by one. For more one removal of a range costs less, though it makes reads
// near by slower until it is compacted.
const fewElements = 256

// DropElements removes all element rows of the key.
func (key Key) DropElements() {
	var ws []object.Write
	lo, hi := object.ElementRange(key.rowKey(nil))
	if clearsMany(key.state) { // the scan could download them
		key.host.Put(object.Write{Key: lo, End: hi})
		return
	}
	err := key.host.Scan(lo, hi, func(at, _ []byte) bool {
		ws = append(ws, object.Write{Key: bytes.Clone(at)})
		return len(ws) <= fewElements
	})
	if err != nil || len(ws) > fewElements {
		ws = []object.Write{{Key: lo, End: hi}}
	}
	for _, w := range ws {
		key.host.Put(w)
	}
}

// MaxDropScan is how many rows DropElements reads at most.
const MaxDropScan = fewElements + 1

// DropScans reports whether DropElements has to read the elements of a key.
func DropScans(k *object.KeyState) bool {
	return k.Row.HasElements && k.Row.Packed == nil && !clearsMany(k)
}

// clearsMany reports whether a summary counts more than fewElements under the key's tombstone.
func clearsMany(k *object.KeyState) bool {
	return slices.ContainsFunc(k.Row.Summaries, func(s object.Summary) bool { return s.Count > fewElements && !k.Row.Tombstone.Before(s.Latest) })
}
