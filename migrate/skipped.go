package migrate

import (
	"errors"
	"fmt"
	"hash/maphash"
	"io/fs"
	"os"
	"strings"
	"sync"

	"github.com/rondokv/rondo/migrate/selection"
)

// maxRemembered limits the memory of a skippedList. Further keys are listed each time that the import meets them.
const maxRemembered = 1 << 22

// skippedList is the file that names each key that an import has skipped, in any of its runs. It is safe for concurrent use.
type skippedList struct {
	seed maphash.Seed

	mu     sync.Mutex
	file   *os.File
	listed map[uint64]bool // hashes of lines
	lines  int
	err    error
}

func openSkipped(path string) (*skippedList, error) {
	earlier, err := os.ReadFile(path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return nil, err
	}
	s := &skippedList{seed: maphash.MakeSeed(), listed: map[uint64]bool{}}
	for line := range strings.Lines(string(earlier)) {
		s.count(line)
	}
	s.file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	return s, err
}

// count reports whether a line is new.
func (s *skippedList) count(line string) bool {
	hash := maphash.String(s.seed, line)
	if s.listed[hash] {
		return false
	}
	if len(s.listed) < maxRemembered {
		s.listed[hash] = true
	}
	s.lines++
	return true
}

func (s *skippedList) add(key selection.Unsupported) {
	s.mu.Lock()
	defer s.mu.Unlock()
	line := key.String() + "\n"
	isNew := s.count(line)
	if isNew && s.err == nil {
		_, s.err = s.file.WriteString(line)
	}
}

// close says how many keys were skipped.
func (s *skippedList) close(notice func(text string)) error {
	if err := errors.Join(s.err, s.file.Sync(), s.file.Close()); err != nil {
		return fmt.Errorf("write the list of skipped keys: %w", err)
	}
	if s.lines > 0 {
		notice(fmt.Sprintf("Keys of unsupported types that were skipped: %d. %s lists them.", s.lines, s.file.Name()))
	}
	return nil
}
