package dynamo

import (
	"bytes"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/merkle"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/engine/object"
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
	env   *env
	key   []byte       // the last key row that was passed
	clear object.Stamp // of its elements
}

// appendCanonical appends what is hashed of a row; nothing when nothing of it is left.
func (l *leftovers) appendCanonical(dst, key []byte, k *object.RowKey, row []byte) ([]byte, error) {
	database, forgotten := l.env.tombstones.of(k.Ref.DB), l.env.purgedOf(k.Ref.Name)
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
	return left.AppendCanonical(dst), nil
}

// pass reads the key row of an element, if it was not the last one.
func (l *leftovers) pass(key []byte, database object.Stamp) error {
	if bytes.Equal(key, l.key) {
		return nil
	}
	row, err := l.env.host.Get(nil, key)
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
func changesLeftovers(en *env, w object.Write) bool {
	stored, getErr := en.host.Get(nil, w.Key)
	before, beforeErr := sumLeftovers(en, w.Key, stored)
	after, afterErr := sumLeftovers(en, w.Key, w.Row)
	return before != after || errors.Join(getErr, beforeErr, afterErr) != nil
}

// sumLeftovers adds the hashes of what is left of a row and of the elements that are packed into it.
func sumLeftovers(en *env, key, row []byte) (sum uint64, err error) {
	h := newRowHashes(en)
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
	hasher    merkle.Hasher
	parsed    object.RowKey
	canonical []byte
}

func newRowHashes(en *env) *rowHashes {
	return &rowHashes{leftovers: leftovers{env: en}, hasher: merkle.NewHasher(merkle.Secret(en.opts.Secret))}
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
	err = rows.Scan(h.env.host, span.Lo, span.Hi, func(key, row []byte) bool {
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
