package logfs

import (
	"bytes"
	"errors"
	"math/rand/v2"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"
)

var errBadByte = errors.New("unreadable byte")

// scratchedFile fails every read that includes the byte at bad.
type scratchedFile struct {
	vfs.File
	data  []byte
	bad   int64
	reads int
}

func (f *scratchedFile) ReadAt(p []byte, offset int64) (int, error) {
	f.reads++
	if offset <= f.bad && f.bad < offset+int64(len(p)) {
		clear(p)
		return 0, errBadByte
	}
	return bytes.NewReader(f.data).ReadAt(p, offset)
}

func TestSequentialTableReadsLikeItsFile(t *testing.T) {
	const blocks = 5000
	source := rand.NewChaCha8([32]byte{})
	data, random := make([]byte, 1<<20), rand.New(source)
	_, _ = source.Read(data)
	plain, under := &scratchedFile{data: data, bad: 500_000}, &scratchedFile{data: data, bad: 500_000}
	table, offset := &sequentialTable{File: under}, 0
	for range blocks {
		if offset > len(data) || random.IntN(100) == 0 {
			offset = random.IntN(len(data))
		}
		size := 1 + random.IntN(4096)
		got, want := make([]byte, size), make([]byte, size)
		n, err := table.ReadAt(got, int64(offset))
		wantN, wantErr := plain.ReadAt(want, int64(offset))
		if !errors.Is(err, wantErr) || !bytes.Equal(got[:n], want[:wantN]) {
			t.Fatalf("%d bytes at %d: got %d and %v, want the file's %d and %v", size, offset, n, err, wantN, wantErr)
		}
		offset += size
	}
	if under.reads > blocks/4 {
		t.Errorf("%d blocks took %d reads", blocks, under.reads)
	}
}
