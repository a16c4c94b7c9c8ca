package writebuffer

import (
	"bytes"
	"errors"
	"io"
	"math/rand/v2"
	"slices"
	"sync"
	"testing"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"

	"github.com/rondokv/rondo/engine/logfs"
	"github.com/rondokv/rondo/test/testseed"
)

const logName, logNumber = "000007.log", 7

// testLog is Pebble's log writer on top of a filter.
type testLog struct {
	t      *testing.T
	fs     *LogFilter
	writer *record.LogWriter
}

func newTestLog(t *testing.T, longHeaders bool) *testLog {
	l := &testLog{t: t, fs: NewLogFilter(vfs.NewMem())}
	f, err := l.fs.Create(logName, logfs.LogCategory)
	l.must(err)
	l.writer = record.NewLogWriter(f, logNumber, record.LogWriterConfig{WriteWALSyncOffsets: func() bool { return longHeaders }})
	return l
}

func (l *testLog) must(err error) {
	l.t.Helper()
	if err != nil {
		l.t.Fatal(err)
	}
}

// write returns the size of the log without the filter.
func (l *testLog) write(p []byte) int {
	size, err := l.writer.WriteRecord(p)
	l.must(err)
	return int(size)
}

func (l *testLog) writeSynced(p []byte) int {
	var synced sync.WaitGroup
	var failed error
	synced.Add(1)
	size, err := l.writer.SyncRecord(p, &synced, &failed)
	l.must(err)
	synced.Wait()
	l.must(failed)
	return int(size)
}

func (l *testLog) content() []byte {
	f, err := l.fs.Open(logName)
	l.must(err)
	content, err := io.ReadAll(f)
	l.must(errors.Join(err, f.Close()))
	return content
}

func (l *testLog) wantRecords(seed uint64, want [][]byte) {
	l.t.Helper()
	if got, end := readFilteredRecords(l.content()); !errors.Is(end, io.EOF) || !slices.EqualFunc(got, want, bytes.Equal) {
		l.t.Fatalf("seed %d: %d records and then %v, want %d equal records", seed, len(got), end, len(want))
	}
}

// readFilteredRecords returns the records that Pebble's reader finds, and why they end.
func readFilteredRecords(content []byte) (records [][]byte, end error) {
	for r := record.NewReader(bytes.NewReader(content), logNumber); ; {
		next, err := r.Next()
		if err != nil {
			return records, err
		}
		p, err := io.ReadAll(next)
		if err != nil {
			return records, err
		}
		records = append(records, p)
	}
}

// recordLen often ends a record near the end of a block, in a log of one of the given sizes.
func recordLen(r *rand.Rand, sizes ...int) int {
	switch n := r.IntN(2 * len(sizes)); {
	case n < len(sizes):
		return max(1, blockLen-sizes[n]%blockLen-r.IntN(3*headerLen))
	case r.IntN(30) == 0:
		return writeBytes + r.IntN(blockLen)
	}
	return 1 + r.IntN(1<<r.IntN(17))
}

func TestLogHasExactlyTheUnmarkedRecords(t *testing.T) {
	for seed := range testseed.Range(60) {
		r, random := rand.New(rand.NewPCG(seed, 1)), rand.NewChaCha8([32]byte{byte(seed)})
		l, unfiltered := newTestLog(t, seed%4 != 0), 0
		twin, filtered := newTestLog(t, true), 0 // gets only the unmarked records
		var marked pebble.Batch
		l.must(MarkUnlogged(&marked))
		var want [][]byte
		for range 20 {
			p := make([]byte, recordLen(r, unfiltered, filtered))
			_, _ = random.Read(p) // never fails
			copy(p, marked.Repr()[:markEnd-r.IntN(3)])
			if !bytes.HasPrefix(p, marked.Repr()) {
				want, filtered = append(want, p), twin.write(p)
			}
			if r.IntN(8) > 0 {
				unfiltered = l.write(p)
				continue
			}
			unfiltered = l.writeSynced(p)
			l.wantRecords(seed, want)
		}
		l.must(errors.Join(l.writer.Close(), twin.writer.Close()))
		l.wantRecords(seed, want)
		if got := l.fs.Dropped(); got != int64(unfiltered-filtered) {
			t.Fatalf("seed %d: %d bytes were dropped, want %d", seed, got, unfiltered-filtered)
		}
	}
}

// Under the policy Always, Pebble decides after a power cut whether a bad chunk is a torn end or damage. Later chunks say what was synced.
func TestSyncSeparatesDamageFromATornEnd(t *testing.T) {
	for _, left := range []int{blockLen / 2, headerLen + 1, headerLen, headerLen - 1, shortHeaderLen - 1, 0} { // in the block, at the sync
		l := newTestLog(t, true)
		synced := l.writeSynced(make([]byte, blockLen-headerLen-left))
		l.write(make([]byte, 3*blockLen))
		l.must(l.writer.Close())
		torn, damaged := l.content(), l.content()
		clear(torn[synced:][:headerLen])
		if got, end := readFilteredRecords(torn); len(got) != 1 || !errors.Is(end, record.ErrUnexpectedEOF) {
			t.Errorf("%d bytes left: a torn header after the sync gives %d records and %v", left, len(got), end)
		}
		clear(damaged[:headerLen])
		if _, end := readFilteredRecords(damaged); !errors.Is(end, record.ErrZeroedChunk) {
			t.Errorf("%d bytes left: damage to the last synced record gives %v", left, end)
		}
	}
}
