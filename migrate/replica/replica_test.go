package replica

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"io"
	"os"
	"strings"
	"sync/atomic"
	"testing"
	"testing/iotest"

	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/test/testsource"
)

func TestSnapshotEndsAtItsMarkHoweverItIsCut(t *testing.T) {
	const mark = "0123456789"
	snapshot := strings.Repeat("012345678x", 20) + "01234"
	for size := 16; size < 60; size++ {
		for _, cut := range []func(io.Reader) io.Reader{iotest.OneByteReader, iotest.HalfReader} {
			l := link{in: bufio.NewReaderSize(cut(strings.NewReader("\n\n$EOF:"+mark+"\r\n"+snapshot+mark+"*1")), size+2)}
			var got bytes.Buffer
			err := l.copySnapshot(&got)
			if rest, _ := io.ReadAll(l.in); err != nil || got.String() != snapshot || string(rest) != "*1" {
				t.Fatalf("buffer of %d: %v, snapshot %q, rest %q", size, err, got.String(), rest)
			}
		}
	}
}

func TestSnapshotThatIsCutShortIsAnError(t *testing.T) {
	for _, sent := range []string{"$EOF:0123456789\r\nREDIS01234", "$9\r\nREDIS", "$x\r\n", "-ERR BGSAVE failed\r\n"} {
		l := link{in: bufio.NewReader(strings.NewReader(sent))}
		if err := l.copySnapshot(io.Discard); err == nil {
			t.Errorf("%q was accepted", sent)
		}
	}
}

func TestSpoolKeepsTheStreamOverSegmentsAndRestarts(t *testing.T) {
	dir := t.TempDir()
	open := func(from int64) *Spool {
		s, err := openSpool(dir, from, 4)
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = s.file.Close() })
		return s
	}
	ended, cancel := context.WithCancel(t.Context())
	cancel()
	expect := func(s *Spool, from int64, want string) {
		t.Helper()
		if got, err := io.ReadAll(s.Reader(ended, from)); string(got) != want || !errors.Is(err, context.Canceled) {
			t.Fatalf("after %d: %q, %v; want %q", from, got, err, want)
		}
	}
	write := func(s *Spool, parts ...string) {
		for _, part := range parts {
			if _, err := io.WriteString(s, part); err != nil {
				t.Fatal(err)
			}
		}
	}
	s := open(95)
	write(s, "abc", "de", "fghij", "k")
	expect(s, 95, "abcdefghijk")
	if err := s.Release(101); err != nil {
		t.Fatal(err)
	}
	if files, _ := os.ReadDir(dir); len(files) != 2 {
		t.Fatalf("%d segments are left, want 2", len(files))
	}
	s = open(101)
	write(s, "l")
	expect(s, 101, "ghijkl")

	s = open(200) // as after a power cut that took applied bytes
	write(s, "z")
	expect(s, 200, "z")
}

func TestBrokenSnapshotsAreNotRequestedForEver(t *testing.T) {
	for broken, wantDone := range map[int32]bool{mostSnapshots - 1: true, mostSnapshots: false} {
		var snapshots atomic.Int32
		addr := testsource.Start(t, func(args []string) (string, bool) {
			switch {
			case args[0] != "PSYNC":
				return "+OK\r\n", false
			case snapshots.Add(1) <= broken:
				return "+FULLRESYNC id 0\r\n$5\r\nRE", true
			}
			return "+FULLRESYNC id 0\r\n$5\r\nREDIS", false
		})
		r := New(t.TempDir(), endpoint.Endpoint{Addr: addr})
		err := r.Download(t.Context())
		r.Close()
		if snapshots.Load() != mostSnapshots || (err == nil) != wantDone || err != nil && !strings.Contains(err.Error(), "--scan") {
			t.Errorf("%d broken snapshots: %d requests, %v", broken, snapshots.Load(), err)
		}
	}
}
