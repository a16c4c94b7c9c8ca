package rdb

import (
	"encoding/binary"
	"errors"
	"hash/crc64"
	"io"
	"iter"
)

// Target is the kind of server that a file is written for.
type Target uint8

// The targets.
const (
	// TargetAny writes version 10, which all of the servers below load. If a key cannot be written for all of them, the rest of the file is
	// for one: Redis 8 for a field that expires, Redis 7.0 for an odd text (see oddText). The header is sent by then, and keeps its version.
	// Redis 8 reads a key by its type byte alone, and the other servers refuse that byte.
	TargetAny Target = iota
	TargetRedis7
	TargetRedis8
	TargetValkey9
	// TargetRondo is the format of Redis 8 with Bloom filters, so it holds all data.
	TargetRondo
)

var targets = [...]struct{ name, header string }{
	TargetAny:     {"any", "REDIS0010"},
	TargetRedis7:  {"redis7", "REDIS0010"},
	TargetRedis8:  {"redis8", "REDIS0012"},
	TargetValkey9: {"valkey9", "VALKEY080"},
	TargetRondo:   {"rondo", "REDIS0012"},
}

func (t Target) String() string { return targets[t].name }

// ParseTarget is the inverse of Target.String.
func ParseTarget(name string) (Target, bool) {
	for t := range targets {
		if targets[t].name == name {
			return Target(t), true
		}
	}
	return 0, false
}

// ErrFieldExpiry says that a hash has a field that expires, and the file is for Redis 7.0.
var ErrFieldExpiry = errors.New("the hash has field TTLs, which Redis 7.0 cannot store")

// The bytes that begin what is no key.
const (
	beginLibrary  = 0xf5 // string: the source
	beginNote     = 0xfa // string | string: Redis's AUX field
	beginExpiry   = 0xfc // i64: of the next key, in ms
	beginDatabase = 0xfe // length
	beginChecksum = 0xff // CRC-64 of all before it, with this byte
)

// writeBlock is how many bytes a FileWriter collects before it writes them.
const writeBlock = 256 << 10

// Checksum is the checksum that ends a file. Its zero value is that of no bytes.
type Checksum uint64

// Add returns the checksum after more bytes.
func (c Checksum) Add(b []byte) Checksum { return Checksum(^crc64.Update(^uint64(c), jones, b)) }

// Format says how a file is written.
type Format struct {
	Target Target
	// DropFieldExpiry writes the fields of hashes without their TTLs.
	DropFieldExpiry bool
	// SkipFilters writes a note in place of each Bloom filter. File returns the note as a notice.
	SkipFilters bool
	// SkipDocuments does the same for each JSON document.
	SkipDocuments bool
	// DropSiblings writes the newest of a string's values, and a note in place of the older values.
	DropSiblings bool
}

// Key is what a file holds of a key beside its value.
type Key struct {
	DB       int
	Name     []byte
	ExpireAt int64 // ms since the Unix epoch; 0 for never
}

// Written counts what a FileWriter has written.
type Written struct {
	Keys, Libraries int64
	Dropped         int64  // TTLs of fields, by Format.DropFieldExpiry
	Target          Target // that of the Format, or what the keys have made of TargetAny

	// Of the keys, the JSON documents need a server with that type, and the Bloom filters need Rondo, whatever Target says.
	Documents, Filters int64
}

// FileWriter writes an RDB file. It holds no whole collection: it goes through the elements once to count them, and again to write them. So
// an iterator must yield the same elements each time, and must not change the bytes that it has yielded.
//
// The first error of the io.Writer is final, and is returned by all later calls. After any other error nothing of the key was written.
type FileWriter struct {
	Written

	out    io.Writer
	format Format
	buf    []byte
	sum    Checksum // of what has left buf
	db     int      // the selected database; -1 for none
	inside bool     // a key is written in part
	err    error
}

// NewFileWriter begins a file. It writes nothing to out yet.
func NewFileWriter(out io.Writer, f Format) *FileWriter {
	return &FileWriter{Written: Written{Target: f.Target}, out: out, format: f, db: -1, buf: []byte(targets[f.Target].header)}
}

// Note writes an AUX field. Servers ignore a name that they do not know, and redis-check-rdb prints it.
func (w *FileWriter) Note(name, value string) error {
	w.buf = AppendText(AppendText(append(w.buf, beginNote), name), value)
	return w.spill()
}

// Library writes a function library.
func (w *FileWriter) Library(source string) error {
	w.buf = AppendText(append(w.buf, beginLibrary), source)
	w.Libraries++
	return w.spill()
}

// String writes a key that holds a string.
func (w *FileWriter) String(k Key, value []byte) error {
	w.begin(k, plainString)
	if len(value) < writeBlock {
		w.buf = AppendText(w.buf, value)
		return w.end()
	}
	w.buf = appendLength(w.buf, uint64(len(value)))
	if w.Flush() == nil {
		w.write(value)
	}
	return w.end()
}

// Collection writes a key that holds a list, a set, a sorted set or a hash. Without elements it writes nothing.
func (w *FileWriter) Collection(k Key, t Type, elements iter.Seq[Element]) error {
	var count, expiring, first int64
	for e := range elements {
		if count++; e.ExpireAt != 0 {
			if expiring++; first == 0 || e.ExpireAt < first {
				first = e.ExpireAt
			}
		}
	}
	kind := plainKind(t)
	switch {
	case count == 0:
		return w.err
	case expiring == 0:
	case w.format.DropFieldExpiry:
		w.Dropped, first = w.Dropped+expiring, 0
	case w.Target == TargetRedis7:
		return ErrFieldExpiry
	case w.Target == TargetValkey9:
		kind, first = valkeyHash, 0
	case w.Target == TargetRondo:
		kind = expiringHash
	default:
		kind, w.Target = expiringHash, TargetRedis8
	}
	if w.begin(k, kind); kind == expiringHash {
		w.int64(first)
	}
	w.buf = appendLength(w.buf, uint64(count))
	for e := range elements {
		if w.buf = e.append(w.buf, t, first); kind == valkeyHash {
			if e.ExpireAt == 0 {
				e.ExpireAt = -1
			}
			w.int64(e.ExpireAt)
		}
		if w.spill() != nil {
			break
		}
	}
	return w.end()
}

// KeepAlive writes the buffer. Between two keys it adds bytes without an effect, so that the receiver gets some in any case.
func (w *FileWriter) KeepAlive() error {
	if !w.inside && len(w.buf) == 0 {
		w.selectDB(max(w.db, 0))
	}
	return w.Flush()
}

// Close ends the file with its checksum.
func (w *FileWriter) Close() error {
	w.buf = append(w.buf, beginChecksum)
	w.int64(int64(w.sum.Add(w.buf)))
	return w.Flush()
}

// Flush writes the buffer.
func (w *FileWriter) Flush() error {
	if w.write(w.buf); cap(w.buf) > 4*writeBlock {
		w.buf = nil
	}
	w.buf = w.buf[:0]
	return w.err
}

func (w *FileWriter) write(b []byte) {
	if w.err == nil && len(b) > 0 {
		w.sum = w.sum.Add(b)
		_, w.err = w.out.Write(b)
	}
}

// spill writes the buffer if it is full.
func (w *FileWriter) spill() error {
	if len(w.buf) >= writeBlock {
		return w.Flush()
	}
	return w.err
}

func (w *FileWriter) int64(n int64) { w.buf = binary.LittleEndian.AppendUint64(w.buf, uint64(n)) }

func (w *FileWriter) selectDB(db int) {
	w.buf, w.db = appendLength(append(w.buf, beginDatabase), uint64(db)), db
}

func (w *FileWriter) begin(k Key, kind byte) {
	if k.DB != w.db {
		w.selectDB(k.DB)
	}
	if k.ExpireAt != 0 {
		w.buf = append(w.buf, beginExpiry)
		w.int64(k.ExpireAt)
	}
	w.buf, w.inside = AppendText(append(w.buf, kind), k.Name), true
}

func (w *FileWriter) end() error {
	w.Keys, w.inside = w.Keys+1, false
	return w.spill()
}
