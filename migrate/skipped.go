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

// maxRemembered limits the memory of a skippedList. Further keys are listed each time that the import meets them. Commands on them
// are replayed, and only the comparison finds what these have created.
const maxRemembered = 1 << 22

// skippedList is the file that names each key that an import has skipped, in any of its runs. It is safe for concurrent use.
type skippedList struct {
	seed maphash.Seed

	mu     sync.Mutex
	file   *os.File
	listed map[uint64]bool // hashes of keys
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
		if key, err := selection.ParseUnsupported(line); err == nil { // a crash may have cut the line
			s.count(key)
		}
	}
	s.file, err = os.OpenFile(path, os.O_WRONLY|os.O_APPEND|os.O_CREATE, 0o600)
	return s, err
}

func (s *skippedList) hash(db int, key string) uint64 {
	return maphash.Comparable(s.seed, selection.Unsupported{DB: db, Key: key})
}

// has reports whether a key is listed.
func (s *skippedList) has(db int, key string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.listed[s.hash(db, key)]
}

// count reports whether a key is new.
func (s *skippedList) count(key selection.Unsupported) bool {
	hash := s.hash(key.DB, key.Key)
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
	isNew := s.count(key)
	if isNew && s.err == nil {
		_, s.err = s.file.WriteString(key.String() + "\n")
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
