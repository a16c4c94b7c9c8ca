package replica

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync"
)

const segmentPrefix = "stream."

// Spool is the received part of a replication stream, on disk. One goroutine writes it, and others read it.
type Spool struct {
	dir          string
	segmentBytes int64
	file         *os.File // the last segment

	mu     sync.Mutex
	starts []int64 // of the segments, ascending; never empty
	end    int64
	grown  chan struct{} // closed and replaced when end grows
}

// openSpool opens the segments in a directory. If they do not cover the offset from, it begins an empty spool there:
// a power cut can take bytes that were applied already.
func openSpool(dir string, from, segmentBytes int64) (*Spool, error) {
	s := &Spool{dir: dir, segmentBytes: segmentBytes, grown: make(chan struct{})}
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, err
	}
	for _, entry := range entries { // sorted by name, and so by offset
		digits, isSegment := strings.CutPrefix(entry.Name(), segmentPrefix)
		start, err := strconv.ParseInt(digits, 10, 64)
		if !isSegment || err != nil {
			continue
		}
		info, err := entry.Info()
		if err != nil {
			return nil, err
		}
		s.starts, s.end = append(s.starts, start), start+info.Size()
	}
	if len(s.starts) == 0 || from < s.starts[0] || from > s.end {
		for _, start := range s.starts {
			if err := os.Remove(s.path(start)); err != nil {
				return nil, err
			}
		}
		s.starts, s.end = []int64{from}, from
	}
	s.file, err = s.create(s.starts[len(s.starts)-1])
	return s, err
}

func (s *Spool) path(start int64) string {
	return filepath.Join(s.dir, fmt.Sprintf("%s%020d", segmentPrefix, start))
}

func (s *Spool) create(start int64) (*os.File, error) {
	return os.OpenFile(s.path(start), os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o600)
}

// Write appends bytes of the stream.
func (s *Spool) Write(p []byte) (int, error) {
	n, err := s.file.Write(p)
	s.mu.Lock()
	s.end += int64(n)
	close(s.grown)
	s.grown = make(chan struct{})
	end, full := s.end, s.end-s.starts[len(s.starts)-1] >= s.segmentBytes
	s.mu.Unlock()
	if err != nil || !full {
		return n, err
	}
	return n, s.rotate(end)
}

// rotate begins a segment. It syncs the old one first, so that a power cut leaves no hole.
func (s *Spool) rotate(start int64) (err error) {
	if err := errors.Join(s.file.Sync(), s.file.Close()); err != nil {
		return err
	}
	if s.file, err = s.create(start); err != nil {
		return err
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	s.starts = append(s.starts, start)
	return nil
}

// End returns the offset up to which the stream was received, and a channel that is closed when more arrives.
func (s *Spool) End() (offset int64, grown <-chan struct{}) {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.end, s.grown
}

// Release deletes the segments that end at or before an offset.
func (s *Spool) Release(offset int64) error {
	s.mu.Lock()
	keep := s.indexLocked(offset)
	old := s.starts[:keep]
	s.starts = s.starts[keep:]
	s.mu.Unlock()
	for _, start := range old {
		if err := os.Remove(s.path(start)); err != nil {
			return err
		}
	}
	return nil
}

// indexLocked returns the segment that holds the byte after an offset.
func (s *Spool) indexLocked(offset int64) int {
	i, found := slices.BinarySearch(s.starts, offset)
	if found {
		return i
	}
	return max(i-1, 0)
}

// Reader returns the stream after an offset that was not released. At the end of the spool it waits for more, until the context ends.
func (s *Spool) Reader(ctx context.Context, offset int64) io.Reader {
	return &spoolReader{ctx, s, offset}
}

type spoolReader struct {
	ctx    context.Context
	spool  *Spool
	offset int64
}

func (r *spoolReader) Read(p []byte) (int, error) {
	s := r.spool
	end, grown := s.End()
	for ; end <= r.offset; end, grown = s.End() {
		select {
		case <-grown:
		case <-r.ctx.Done():
			return 0, r.ctx.Err()
		}
	}
	s.mu.Lock()
	start := s.starts[s.indexLocked(r.offset)]
	s.mu.Unlock()
	file, err := os.Open(s.path(start))
	if err != nil {
		return 0, err
	}
	defer file.Close()
	n, err := file.ReadAt(p[:min(int64(len(p)), end-r.offset)], r.offset-start)
	r.offset += int64(n)
	if n > 0 { // the rest is in the next segment
		return n, nil
	}
	return 0, err
}
