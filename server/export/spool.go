package export

import (
	"errors"
	"fmt"
	"os"

	"github.com/rondokv/rondo/server/command"
)

const (
	// spoolMemory is how many bytes a spool keeps in memory. More go to its file.
	spoolMemory = 4 << 20
	spoolBlock  = 256 << 10
)

var errRow = errors.New("the rows of a page are damaged")

// spool holds the rows of one key. Its file has no name, so a crash leaves nothing behind. It grows as far as the disk allows; beyond that the
// export fails.
type spool struct {
	dir  string
	tick func() error // called before each block is read from the file

	file   *os.File
	inFile int64
	tail   []byte // the rows behind those in the file
	err    error  // the first failure of reading; no rows are yielded after it
}

func (s *spool) size() int64 { return s.inFile + int64(len(s.tail)) }

// reset empties the spool. Rows that it has yielded are no longer valid.
func (s *spool) reset() {
	if s.close(); cap(s.tail) > 2*spoolMemory {
		s.tail = nil
	}
	s.inFile, s.tail = 0, s.tail[:0]
}

func (s *spool) close() {
	if s.file != nil {
		_ = s.file.Close() // its bytes are not needed any more
		s.file = nil
	}
}

// add appends whole rows.
func (s *spool) add(rows []byte) (err error) {
	if s.tail = append(s.tail, rows...); len(s.tail) < spoolMemory {
		return nil
	}
	if s.file == nil {
		if s.file, err = os.CreateTemp(s.dir, "export-*.tmp"); err == nil { //nolint:forbidigo // a node passes the anchor of its directory
			err = os.Remove(s.file.Name()) //nolint:forbidigo // the same
		}
	}
	if err == nil {
		_, err = s.file.Write(s.tail)
	}
	if err != nil {
		return fmt.Errorf("write a temporary file: %w", err)
	}
	s.inFile, s.tail = s.size(), s.tail[:0]
	return nil
}

// block returns bytes from one offset on, at most up to another. They begin with a whole row, unless the spool is damaged.
func (s *spool) block(from, to int64) []byte {
	if from >= s.inFile {
		return s.tail[from-s.inFile : to-s.inFile]
	}
	left := min(to, s.inFile) - from
	for n := int64(spoolBlock); ; n *= 4 {
		if s.err = s.tick(); s.err != nil {
			return nil
		}
		b := make([]byte, min(n, left))
		if _, err := s.file.ReadAt(b, from); err != nil {
			s.err = fmt.Errorf("read a temporary file: %w", err)
			return nil
		}
		if _, whole := command.CutRow(b); whole > 0 || n >= left {
			return b
		}
	}
}

// Each implements command.Spool. The bytes of a row stay valid until the spool is reset.
func (s *spool) Each(from, to int64, yield func(command.Section, command.Row) bool) {
	for at := from; at < to && s.err == nil; {
		block, began := s.block(at, to), at
		for row, n := command.CutRow(block); n > 0; row, n = command.CutRow(block) {
			if !yield(command.Section{Spool: s, From: at, To: at + int64(n)}, row) {
				return
			}
			at, block = at+int64(n), block[n:]
		}
		if at == began && s.err == nil {
			s.err = errRow
		}
	}
}
