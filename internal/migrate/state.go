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

	"github.com/rondokv/rondo/internal/migrate/endpoint"
	"github.com/rondokv/rondo/internal/statefile"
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
	// Unequal says that the import has only ended with differences so far, so the user was never told to switch.
	Unequal bool `json:"unequal,omitempty"`
	// Evicted is from the last time at which eviction had taken no imported key: the start, or a run whose comparison has passed.
	Evicted evictionCounts `json:"evicted,omitempty"`
	// LostKeys says that the last run has failed because of eviction. Resuming would not bring the evicted keys back.
	LostKeys bool `json:"lost_keys,omitempty"`
}

// completed reports whether any run has called the import complete.
func (p plan) completed() bool { return p.Finished && !p.Unequal }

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

// finish records that a run has ended in order.
func (s *state) finish(complete bool) error {
	s.Finished, s.Unequal = true, !complete && !s.completed()
	return s.save()
}

// begin forgets an earlier import.
func (s *state) begin(source, target *endpoint.Server) error {
	err := s.forgetPositions()
	if err != nil {
		return err
	}
	s.plan = plan{Target: target.Identity, Slots: slotsOf(source)}
	return s.save()
}

// forgetPositions deletes the snapshots, the streams, and the positions in them.
func (s *state) forgetPositions() error {
	entries, err := os.ReadDir(s.dir)
	for _, entry := range entries {
		if strings.HasPrefix(entry.Name(), shardPrefix) {
			err = errors.Join(err, os.RemoveAll(filepath.Join(s.dir, entry.Name())))
		}
	}
	return err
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
