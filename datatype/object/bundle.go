package object

import (
	"fmt"
	"slices"
)

// A bundle is one Write that stands for many writes of single rows. Neighbouring rows of a collection differ in a few bytes, so each key and
// row leaves out the prefix that it shares with the previous key or row:
//
//	key    = 'b'
//	row    = count | size of all keys and rows | write ...
//	write  = shared | rest of the key | shared | rest of the row
//
// Numbers are uvarints, and bytes have their length before them. An empty row is a removal.
//
// A store applies the bundles of a batch in order, after all other writes of that batch.

const (
	spaceBundle = 'b'
	// bundleBytes is the size of the keys and rows that fill a bundle.
	bundleBytes = 256 << 10
)

// IsBundle reports whether a write is a bundle.
func IsBundle(w Write) bool { return len(w.Key) == 1 && w.Key[0] == spaceBundle }

// Bundler makes bundles. The zero Bundler is empty.
type Bundler struct {
	body, key, row []byte
	count, size    int
}

// Add copies a write into the bundle.
func (b *Bundler) Add(key, row []byte) {
	b.body = appendAfter(appendAfter(b.body, b.key, key), b.row, row)
	b.key, b.row = append(b.key[:0], key...), append(b.row[:0], row[:min(len(row), bundleBytes)]...)
	b.count, b.size = b.count+1, b.size+len(key)+len(row)
}

func appendAfter(dst, previous, next []byte) []byte {
	n := 0
	for n < len(previous) && n < len(next) && previous[n] == next[n] {
		n++
	}
	return appendSized(appendNumbers(dst, uint64(n)), next[n:])
}

// Full reports whether the bundle should take no more writes.
func (b *Bundler) Full() bool { return b.size >= bundleBytes }

// Flush appends the bundle unless it is empty, and begins the next bundle.
func (b *Bundler) Flush(dst []Write) []Write {
	if b.count == 0 {
		return dst
	}
	row := append(appendNumbers(nil, uint64(b.count), uint64(b.size)), b.body...)
	*b = Bundler{body: b.body[:0], key: b.key[:0], row: b.row[:0]}
	return append(dst, Write{Key: []byte{spaceBundle}, Row: row})
}

// BundleSize returns the number of writes in the row of a bundle, and the bytes of their keys and rows.
func BundleSize(bundle []byte) (count, size int) {
	d := reader{b: bundle}
	return int(d.number()), int(d.number())
}

// Unbundler reads bundles. The zero Unbundler is ready.
type Unbundler struct {
	writes []Write
	bytes  []byte
}

// Writes returns the writes in the row of a bundle. They are valid until the next call.
func (u *Unbundler) Writes(bundle []byte) ([]Write, error) {
	d := reader{b: bundle}
	count, size := d.number(), d.number()
	u.writes, u.bytes = u.writes[:0], u.bytes[:0]
	for w := (Write{}); len(d.b) > 0 && !d.short; {
		w.Key, w.Row = u.after(&d, w.Key), u.after(&d, w.Row)
		d.require(w.Key != nil && uint64(len(u.bytes)) <= size)
		u.writes = append(u.writes, w)
	}
	if d.short || uint64(len(u.writes)) != count {
		return nil, fmt.Errorf("%w: a bundle of writes", ErrCorrupt)
	}
	return u.writes, nil
}

// after reads the bytes of appendAfter; nil if they are empty.
func (u *Unbundler) after(d *reader, previous []byte) []byte {
	shared, rest := d.number(), d.sized()
	if d.require(shared <= uint64(len(previous))); d.short || shared == 0 && len(rest) == 0 {
		return nil
	}
	start := len(u.bytes)
	u.bytes = append(append(u.bytes, previous[:shared]...), rest...)
	return slices.Clip(u.bytes[start:])
}
