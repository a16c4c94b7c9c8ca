package migrate

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/gofrs/flock"

	"github.com/rondokv/rondo/cmd/internal/migrate/endpoint"
	"github.com/rondokv/rondo/cmd/internal/statefile"
)

// state is the state directory of an import.
type state struct {
	dir  string
	lock *flock.Flock
	plan
}

// plan is what an import knows about itself. Its file exists from the time at which the import may delete the target's keys.
type plan struct {
	Target endpoint.Identity `json:"target"`
	Slots  []string          `json:"slots"` // of each shard of the source
	// Finished is set once an import has ended in order. Applications may use the target from then on, so it is not emptied unasked.
	Finished bool `json:"finished"`
}

// openState locks the directory, and reports whether it holds an earlier import.
func openState(dir string) (s *state, resumed bool, err error) {
	if err := os.MkdirAll(dir, 0o700); err != nil {
		return nil, false, fmt.Errorf("create the state directory, which --state can put elsewhere: %w", err)
	}
	s = &state{dir: dir, lock: flock.New(filepath.Join(dir, "LOCK"))}
	if locked, err := s.lock.TryLock(); err != nil {
		return nil, false, fmt.Errorf("lock %s: %w", dir, err)
	} else if !locked {
		return nil, false, fmt.Errorf("another import is running in %s", dir)
	}
	if resumed, err = statefile.Read(s.path(), &s.plan); err != nil {
		return nil, false, errors.Join(err, s.close())
	}
	return s, resumed, nil
}

func (s *state) close() error { return s.lock.Unlock() }
func (s *state) path() string { return filepath.Join(s.dir, "import.json") }
func (s *state) save() error  { return statefile.Write(s.path(), s.plan) }

const shardPrefix = "shard-"

func (s *state) shardDir(i int) string { return filepath.Join(s.dir, shardPrefix+strconv.Itoa(i+1)) }

// begin forgets an earlier import.
func (s *state) begin(source, target *endpoint.Server) error {
	entries, err := os.ReadDir(s.dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), shardPrefix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, entry.Name())))
		}
	}
	if err != nil {
		return err
	}
	s.plan = plan{Target: target.Identity, Slots: slotsOf(source)}
	return s.save()
}

// fits reports whether the source still has the shards with which the import began.
func (s *state) fits(source *endpoint.Server) bool { return slices.Equal(s.Slots, slotsOf(source)) }

func slotsOf(source *endpoint.Server) []string {
	var slots []string
	for _, shard := range source.Shards() {
		slots = append(slots, shard.Slots.String())
	}
	return slots
}
