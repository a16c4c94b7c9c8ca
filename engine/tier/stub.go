package tier

import (
	"crypto/rand"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"errors"
	"fmt"
	"hash/crc32"
	"strings"

	"github.com/cockroachdb/pebble/v2/vfs"
)

// ObjectID is the random name of an object. With a name from the content, a delayed deletion could remove a later upload of the same table.
type ObjectID [16]byte

func newObjectID() (id ObjectID) {
	_, _ = rand.Read(id[:]) // it never fails
	return id
}

func (id ObjectID) String() string { return hex.EncodeToString(id[:]) }

func parseObjectID(text string) (id ObjectID, ok bool) {
	b, _ := hex.DecodeString(text) // the comparison finds all faults
	copy(id[:], b)
	return id, id.String() == text
}

// Stub describes a table that is in the tier. A stub file has the table's bytes from RowBytes on, and then this trailer (big-endian):
//
//	0 object id   16 size u64   24 row bytes u64   32 SHA-256   64 crc32c of bytes 0-63   68 "RONDOSTB"
//
// A whole table ends with Pebble's magic number instead.
type Stub struct {
	Object   ObjectID
	Size     int64 // of the whole table
	RowBytes int64 // the first bytes of the table, which are not local
	SHA256   [sha256.Size]byte
}

const (
	stubMagic    = "RONDOSTB"
	stubFields   = 64
	trailerBytes = stubFields + 4 + len(stubMagic)
)

func checksum(previous uint32, b []byte) uint32 {
	return crc32.Update(previous, crc32.MakeTable(crc32.Castagnoli), b)
}

func (s Stub) trailer() []byte {
	b, _ := binary.Append(nil, binary.BigEndian, s) // all fields have a fixed size
	return append(binary.BigEndian.AppendUint32(b, checksum(0, b)), stubMagic...)
}

// localBytes returns the size of the stub file.
func (s Stub) localBytes() int64 { return s.Size - s.RowBytes + int64(trailerBytes) }

func isTable(name string) bool { return strings.HasSuffix(name, ".sst") }

// ReadStub reports whether a file is a stub. fs is the file system below the tier.
func ReadStub(fs vfs.FS, name string) (s Stub, is bool, err error) {
	if !isTable(name) {
		return s, false, nil
	}
	f, err := fs.Open(name, vfs.RandomReadsOption)
	if err != nil {
		return s, false, err
	}
	s, err = stubOf(f, name)
	return s, s.Size > 0, errors.Join(err, f.Close())
}

// stubOf returns the zero Stub for a whole table.
func stubOf(f vfs.File, name string) (s Stub, err error) {
	info, err := f.Stat()
	if err != nil || info.Size() < int64(trailerBytes) {
		return s, err
	}
	var b [trailerBytes]byte
	_, err = f.ReadAt(b[:], info.Size()-int64(trailerBytes))
	if err != nil || string(b[stubFields+4:]) != stubMagic {
		return s, err
	}
	_, err = binary.Decode(b[:], binary.BigEndian, &s)
	if err != nil || binary.BigEndian.Uint32(b[stubFields:]) != checksum(0, b[:stubFields]) || s.localBytes() != info.Size() {
		return Stub{}, fmt.Errorf("the stub %s is damaged: %w", name, ErrMissing)
	}
	return s, nil
}
