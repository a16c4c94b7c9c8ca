package transfer

import (
	"bytes"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/rondokv/rondo/cluster/dynamo/local"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/rows/journal"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
)

// The bounds of one step of a transfer.
const (
	stepRows  = 512
	stepBytes = 256 << 10
)

// budget is how much a step may still read.
type budget struct{ rows, bytes int }

func (b *budget) left() bool { return b.rows > 0 && b.bytes > 0 }

// leftovers tells of stored rows, in the order of their keys, what of them other replicas need: nothing of what a clear covers, for they have
// the clear, nor of what a round has purged.
type leftovers struct {
	env   *local.Env
	key   []byte       // the last key row that was passed
	clear object.Stamp // of its elements
	// unseen leaves out what resets have seen. Sound replicas can differ in that after a deferred overwrite.
	unseen bool
}

// appendCanonical appends what is hashed of a row; nothing when nothing of it is left.
func (l *leftovers) appendCanonical(dst, key []byte, k *object.RowKey, row []byte) ([]byte, error) {
	database, forgotten := l.env.Tombstones.Of(k.Ref.DB), l.env.PurgedOf(k.Ref.Name)
	switch {
	case k.Database:
		var d object.DatabaseRow
		if err := d.DecodeRow(row); err != nil {
			return dst, err
		}
		return d.AppendCanonical(dst), nil
	case len(k.Sub) > 0:
		if err := l.pass(key[:len(key)-len(k.Sub)], database); err != nil {
			return dst, err
		}
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil {
			return dst, err
		}
		left := e.Left(l.clear, forgotten)
		return left.AppendCanonical(dst), nil
	}
	var r object.KeyRow
	if err := r.DecodeRow(row); err != nil {
		return dst, err
	}
	l.key, l.clear = append(l.key[:0], key...), object.MaxOf(database, r.Tombstone)
	left := r.Left(database, forgotten)
	if l.unseen {
		left.Seen = nil
	}
	return left.AppendCanonical(dst), nil
}

// pass reads the key row of an element, if it was not the last one.
func (l *leftovers) pass(key []byte, database object.Stamp) error {
	if bytes.Equal(key, l.key) {
		return nil
	}
	row, err := l.env.Host.Get(nil, key)
	var r object.KeyRow
	if err == nil && row != nil {
		err = r.DecodeRow(row)
	}
	l.key, l.clear = append(l.key[:0], key...), object.MaxOf(database, r.Tombstone)
	return err
}

// none reports whether nothing of a row is left.
func (l *leftovers) none(key []byte, k *object.RowKey, row []byte) (bool, error) {
	var room [256]byte
	b, err := l.appendCanonical(room[:0], key, k, row)
	return err == nil && len(b) == 0, err
}

// changesLeftovers reports whether a write, which is not yet applied, changes what is left of its row. A merge can rewrite a row without
// that: a peer's counter may still have totals that a flush covers. A row that cannot be read counts as changed.
func changesLeftovers(en *local.Env, w object.Write) bool {
	stored, getErr := en.Host.Get(nil, w.Key)
	before, beforeErr := sumLeftovers(en, w.Key, stored)
	after, afterErr := sumLeftovers(en, w.Key, w.Row)
	return before != after || errors.Join(getErr, beforeErr, afterErr) != nil
}

// sumLeftovers adds the hashes of what is left of a row and of the elements that are packed into it.
func sumLeftovers(en *local.Env, key, row []byte) (sum uint64, err error) {
	h := newRowHashes(en)
	h.unseen = true
	add := func(key, row []byte) bool {
		err = h.one(key, row, func(_ []byte, _ *object.RowKey, hash uint64) { sum += hash })
		return err == nil
	}
	if row == nil || !add(key, row) {
		return 0, err
	}
	_, packErr := object.EachPacked(key, row, add)
	return sum, errors.Join(err, packErr)
}

// rowHashes hashes stored rows as other replicas need them.
type rowHashes struct {
	leftovers
	hasher    journal.Hasher
	parsed    object.RowKey
	canonical []byte
}

func newRowHashes(en *local.Env) *rowHashes {
	return &rowHashes{leftovers: leftovers{env: en}, hasher: journal.NewHasher(journal.Secret(en.Opts.Secret))}
}

// one calls fn for a row, if something is left of it.
func (h *rowHashes) one(key, row []byte, fn func(key []byte, k *object.RowKey, hash uint64)) (err error) {
	if h.parsed, err = object.ParseRowKey(key); err == nil {
		h.canonical, err = h.appendCanonical(h.canonical[:0], key, &h.parsed, row)
	}
	if err == nil && len(h.canonical) > 0 {
		fn(key, &h.parsed, h.hasher.RowHash(key, h.canonical))
	}
	return err
}

// each calls fn for the rows of a span of which something is left, until the budget is used up. It returns where to continue, which is
// the span's end after the last row.
func (h *rowHashes) each(span object.Span, b *budget, fn func(key []byte, k *object.RowKey, hash uint64)) (next []byte, err error) {
	var bad error
	next = span.Hi
	err = rows.Scan(h.env.Host, span.Lo, span.Hi, func(key, row []byte) bool {
		if !b.left() {
			next = bytes.Clone(key)
			return false
		}
		bad = h.one(key, row, fn)
		b.rows--
		b.bytes -= len(key) + len(row)
		return bad == nil
	})
	if err = errors.Join(err, bad); err != nil {
		return nil, fmt.Errorf("scan rows: %w", err)
	}
	return next, nil
}

// namedRows reads rows by the keys in journal entries, within one step. It shows a packed element as a row of its own.
type namedRows struct {
	en *local.Env

	owner    []byte // the engine key of the last key row that was read
	ownerRow []byte
	decoded  object.KeyRow
}

// parse takes apart the engine key of a replicated row of this partition.
func (n *namedRows) parse(key []byte) (object.RowKey, error) {
	k, err := object.ParseRowKey(key)
	lo, hi := n.en.Place.Bounds()
	if err != nil || bytes.Compare(key, lo) < 0 || bytes.Compare(key, hi) >= 0 || k.Ref.DB >= object.DBCount || object.IsLocalRow(key) {
		return k, journal.ErrMalformed
	}
	return k, nil
}

// get returns a row, or nil if there is none.
func (n *namedRows) get(key []byte, k *object.RowKey) ([]byte, error) {
	if owner := key[:len(key)-len(k.Sub)]; !bytes.Equal(owner, n.owner) {
		row, err := n.en.Peek(owner)
		n.owner, n.decoded = nil, object.KeyRow{}
		if err == nil && row != nil {
			err = n.decoded.DecodeRow(row)
		}
		if err != nil {
			return nil, err
		}
		n.owner, n.ownerRow = owner, row
	}
	switch {
	case len(k.Sub) == 0:
		return n.ownerRow, nil
	case n.decoded.HasElements && n.decoded.Packed == nil:
		return n.en.Peek(key)
	}
	if e, ok := n.decoded.Packed.Find(k.Sub); ok {
		return e.AppendRow(nil), nil
	}
	return nil, nil
}

// version returns the stored version of a row, and the row.
func (n *namedRows) version(key []byte) (v journal.Version, row []byte, err error) {
	k, err := n.parse(key)
	if err == nil {
		row, err = n.get(key, &k)
	}
	if err == nil {
		v, err = n.en.Journal.Entries.StoredVersion(key, row, n.en.Tombstones.Of(k.Ref.DB))
	}
	return v, row, err
}

// sent returns a row as it is sent, or nil if a clear in another row covers it. It includes tombstones that count as purged here,
// because the tombstone of an expiry can be stamped below the watermark from the start.
func (n *namedRows) sent(key []byte, k *object.RowKey) ([]byte, error) {
	row, err := n.get(key, k)
	if err != nil || row == nil {
		return nil, err
	}
	database := n.en.Tombstones.Of(k.Ref.DB)
	if len(k.Sub) > 0 {
		var e object.ElementRow
		if err := e.DecodeRow(row); err != nil || !object.MaxOf(database, n.decoded.Tombstone).Before(e.Stamp) {
			return nil, err
		}
	} else if left := n.decoded.Left(database, 0); left.IsZero() && !k.Database {
		return nil, nil
	}
	return sentRow(n.en.Host, key, k, row)
}

// page reads the rows of some keys, up to the limits of a step, and returns their size. Each row comes with its key row and its database
// row: a clear may have replaced a tombstone that the asker lacks.
func (n *namedRows) page(reply *wire.Fetched, keys [][]byte) (size int, err error) {
	found, seen := map[string]wire.KeyedRow{}, map[string]bool{}
	for i, named := range keys {
		if i == stepRows || size >= stepBytes {
			reply.Next = named
			break
		}
		at, err := n.parse(named)
		if err != nil {
			return 0, err
		}
		for _, key := range [...][]byte{n.en.AppendDatabaseKey(nil, at.Ref.DB), named[:len(named)-len(at.Sub)], named} {
			if seen[string(key)] {
				continue
			}
			seen[string(key)] = true
			k, _ := object.ParseRowKey(key) // the parts of a valid key are valid
			row, err := n.sent(key, &k)
			if err != nil {
				return 0, fmt.Errorf("read a row that the journal names: %w", err)
			}
			if row != nil {
				size += len(key) + len(row)
				found[string(key)] = wire.KeyedRow{Slot: k.Slot, Row: wire.Row{Ref: k.Ref, Sub: k.Sub, Database: k.Database, Bytes: row}}
			}
		}
	}
	for _, key := range slices.Sorted(maps.Keys(found)) {
		reply.Rows = append(reply.Rows, found[key])
	}
	reply.Rows, err = withAnchors(n.en, reply.Rows)
	return size, err
}

// offer files an entry for a live row that a peer has purged before this node got its tombstone. That happens to cache keys and to expired
// fields. The row returns to the primary, which expires it again; otherwise it would stay here until an audit.
func (n *namedRows) offer(key []byte) {
	if v, _, err := n.version(key); err == nil && v.Hash != 0 && !v.Dead && !n.covered(key) {
		n.en.Journal.Change(key, v)
	}
}

// covered reports whether a valid key has no row to send.
func (n *namedRows) covered(key []byte) bool {
	k, _ := object.ParseRowKey(key)
	row, _ := n.sent(key, &k)
	return row == nil
}
