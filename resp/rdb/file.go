package rdb

import (
	"bufio"
	"bytes"
	"errors"
	"fmt"
	"io"
	"iter"
	"math"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/internal/codec"
)

// The bytes of a file:
//
//	file = "REDIS" and 4 digits, or "VALKEY" and 3 digits | item... | 0xff | CRC-64 of all before it, from version 5 on; 0 if it was turned off
//	item = type u8 | string: the key | value
//	     = opcode u8 | what the constants below say
const (
	firstOpcode = 64 // types are numbered upward from 0, and have not come near this

	opNoEvict     = 241 // Redis 8.12: nothing; the next key is never evicted
	opCommand     = 242 // Valkey 9.2: a write in RESP, in a snapshot that was sent without a fork
	opTemplate    = 242 // Redis 8.10: length: the id | n | string: a field's name
	opKeyMetadata = 243 // Redis 8.6: see skipKeyMetadata
	opSlotImport  = 243 // Valkey 9: string: the name of a migration | n | first slot | last slot
	opSlotInfo    = 244 // slot | keys | keys that expire
	opLibrary     = 245 // string
	opOldLibrary  = 246 // only in the release candidates of Redis 7.0
	opModuleAux   = 247 // length: the module's name and version | module data
	opIdle        = 248 // length, for the next key
	opFrequency   = 249 // u8, for the next key
	opAux         = 250 // string: name | string: value
	opResize      = 251 // keys | keys that expire
	opExpiryMs    = 252 // i64, for the next key
	opExpiry      = 253 // i32 in seconds, for the next key
	opSelect      = 254 // length: the database of the next keys
	opEnd         = 255

	firstWithChecksum Version = 5
)

// Errors of files, beside ErrMalformed, ErrTooLarge and UnsupportedError.
var (
	ErrHeader    = errors.New("rdb: this is not an RDB file")
	ErrVersion   = errors.New("rdb: the file has a version that neither Redis nor Valkey uses")
	ErrTruncated = errors.New("rdb: the file is truncated, or a length in it is damaged")
	ErrChecksum  = errors.New("rdb: the checksum is wrong, so the file is damaged")
)

// FileError says where the reading of a file has failed.
type FileError struct {
	Offset int64
	DB     int
	Key    []byte // that was being read; nil between keys
	After  []byte // the last key that was read completely, or nil
	Err    error
}

func (e *FileError) Error() string {
	cause := strings.TrimPrefix(e.Err.Error(), "rdb: ")
	if what := UnsupportedError(""); errors.As(e.Err, &what) {
		cause = "Rondo does not support " + string(what)
	}
	switch {
	case e.Key != nil:
		return fmt.Sprintf("offset %d, key %.200q in database %d: %s", e.Offset, e.Key, e.DB, cause)
	case e.After != nil:
		return fmt.Sprintf("offset %d, after key %.200q: %s", e.Offset, e.After, cause)
	}
	return fmt.Sprintf("offset %d: %s", e.Offset, cause)
}

func (e *FileError) Unwrap() error { return e.Err }

// File reads an RDB file, in memory that does not depend on the size of its keys. Only the end of a file has a checksum, so the records
// before an error may be damaged too.
type File struct {
	p        partReader
	next     func() (Record, bool)
	stop     func()
	db       int
	previous []byte // key
	aux      map[string]string
	skip     func(db int, key []byte, typeName string) bool
}

// NewFile returns a File that consumes no byte of r after the end of the RDB file, so other data can follow it.
// Nobody else may use r before Next has returned an error or io.EOF.
func NewFile(r *bufio.Reader) *File {
	in := input{Reader: codec.NewReader(nil, ErrMalformed), file: &window{r: r}}
	reader := &Reader{in: in, left: math.MaxInt, parts: partSizes{PartSize, StringPartSize}}
	return &File{p: partReader{Reader: reader}, aux: map[string]string{}}
}

// Next returns the next record, or io.EOF after the checksum. Any other error is a *FileError, and ends the file too.
func (f *File) Next() (Record, error) {
	if f.next == nil {
		f.next, f.stop = iter.Pull(f.read)
	}
	if r, ok := f.next(); ok {
		return r, nil
	}
	if err := f.p.Err(); err != nil {
		return Record{}, &FileError{Offset: f.Offset(), DB: f.db, Key: f.p.record.Key, After: f.previous, Err: err}
	}
	return Record{}, io.EOF
}

// Close frees a File that was not read to its end or to an error. It does not close the underlying reader.
func (f *File) Close() {
	if f.stop != nil {
		f.stop()
	}
}

// Offset returns how many bytes of the file were read.
func (f *File) Offset() int64 { return f.p.in.offset() }

// Aux returns a field that describes the file, such as redis-ver, or "" if it was not read yet. These fields come before the first key.
func (f *File) Aux(name string) string { return f.aux[name] }

func (f *File) read(yield func(Record) bool) {
	p := &f.p
	p.yield = yield
	f.header()
	for op := p.Byte(); op != opEnd && p.Err() == nil; op = p.Byte() {
		f.item(op)
	}
	if p.Err() == nil && p.version >= firstWithChecksum {
		p.in.consume()
		want := p.in.file.crc
		if got := uint64(p.int64()); got != 0 && got != want {
			p.in.Fail(ErrChecksum)
		}
	}
	if p.Err() == nil {
		p.in.consume()
	}
}

func (f *File) header() {
	header := string(f.p.in.borrow(9))
	digits, redis := strings.CutPrefix(header, "REDIS")
	digits, valkey := strings.CutPrefix(digits, "VALKEY")
	n, err := strconv.ParseUint(digits, 10, 16)
	switch f.p.version = Version(n); {
	case err != nil || n == 0 || redis == valkey:
		f.p.in.Fail(ErrHeader)
	case valkey != f.p.version.valkey(), f.p.version > maxVersion:
		f.p.in.Fail(fmt.Errorf("%w: it begins with %s", ErrVersion, header))
	case f.p.version.later():
		f.p.send(Record{Kind: KindNotice, Notice: fmt.Sprintf("The RDB version %d is newer than those of Redis 8.12 and Valkey 9.2. "+
			"The import stops if it finds an unknown type.", n)})
	}
}

func (f *File) item(op byte) {
	p := &f.p
	if op == opSlotImport && p.version.valkey() {
		f.slotImport()
		return
	}
	if op == opTemplate && p.version >= versionRedis810 && !p.version.valkey() {
		p.templates.read(p.Reader)
		return
	}
	if op == opCommand && p.version >= versionValkey92 { // without the write, the keys before it would be old
		p.in.Fail(UnsupportedError("the commands in a snapshot that a replica has received; run BGSAVE on that server, and import the new file"))
		return
	}
	if p.skipAttribute(op) {
		return
	}
	switch op {
	case opSelect:
		db := p.length()
		if p.in.Require(db <= math.MaxInt32); p.Err() == nil {
			f.db = int(db)
		}
	case opExpiryMs:
		p.record.ExpiresAt = max(p.int64(), 1)
	case opExpiry:
		p.record.ExpiresAt = max(p.in.signed(4)*1000, 1)
	case opIdle:
		p.length()
	case opFrequency:
		p.Byte()
	case opResize:
		p.skipLengths(2)
	case opSlotInfo:
		p.skipLengths(3)
	case opAux:
		f.auxField()
	case opLibrary:
		p.send(Record{Kind: KindLibrary, Source: p.pieces(MaxElement, nil)})
	case opOldLibrary:
		p.in.Fail(UnsupportedError("the functions of a release candidate of Redis 7.0"))
	case opModuleAux:
		name := p.moduleID().name
		p.skipModuleData()
		p.send(Record{Kind: KindNotice, Notice: "The data that the module type " + name + " keeps outside of keys was left out."})
	default:
		f.key(op)
	}
}

func (r *Reader) skipLengths(n int) {
	for range n {
		r.length()
	}
}

func (f *File) key(kind byte) {
	p := &f.p
	if kind >= firstOpcode {
		p.in.Fail(UnsupportedError(fmt.Sprintf("the unknown RDB opcode %d; the file is from another kind of server, or damaged", kind)))
	}
	key := p.pieces(MaxElement, nil)
	if p.Err() != nil {
		return
	}
	if key == nil {
		key = []byte{}
	}
	p.record.DB, p.record.Key = f.db, key
	skipped := f.passOver(kind)
	if !skipped {
		p.value(kind)
	}
	if p.Err() == nil {
		f.previous, p.record = key, Record{}
	}
}

func (f *File) auxField() {
	const mostFields, longest = 64, 256
	switch name, value := string(f.p.pieces(MaxElement, nil)), f.p.pieces(MaxElement, nil); {
	case name == "lua":
		f.p.send(Record{Kind: KindScript, Source: value})
	case name == skippedNote && !bytes.ContainsFunc(value, func(c rune) bool { return c < ' ' || c > '~' }): // it goes to a terminal
		f.p.send(Record{Kind: KindNotice, Notice: string(value)})
	case len(f.aux) < mostFields && len(name)+len(value) <= longest:
		f.aux[name] = string(value)
	}
}

func (f *File) slotImport() {
	f.p.pieces(MaxElement, nil)
	for range f.p.repeat() {
		f.p.skipLengths(2)
	}
	f.p.send(Record{Kind: KindNotice, Notice: "The server was receiving slots from another node when it wrote the file. " +
		"The file's keys of these slots may be incomplete or old, so import that node's file afterwards."})
}
