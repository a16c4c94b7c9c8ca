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

	"github.com/rondokv/rondo/internal/disk"
	"github.com/rondokv/rondo/migrate/endpoint"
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
	choices
	// NoMode says that no run has set the target's mode, because its user may not read settings or the target has no such setting.
	NoMode bool `json:"no_mode,omitempty"`
	// Leftovers says that the target may still have keys from before the import began.
	Leftovers bool `json:"leftovers,omitempty"`
	// Finished is set once an import has ended in order. Applications may use the target from then on, so it is not emptied unasked.
	Finished bool `json:"finished"`
	// Unequal says that the import has only ended with differences so far, so the user was never told to switch.
	Unequal bool `json:"unequal,omitempty"`
	// Evicted is from the last time at which eviction had taken no imported key: the start, or a run whose comparison has passed.
	Evicted evictionCounts `json:"evicted,omitempty"`
	// LostKeys says that the last run has failed because of eviction. Resuming would not bring the evicted keys back.
	LostKeys bool `json:"lost_keys,omitempty"`
}

// choices are the options that decide which keys the target has. A run with other choices cannot resume.
type choices struct {
	Selection       string `json:"selection,omitempty"` // as flags
	Merge           bool   `json:"merge,omitempty"`
	SkipUnsupported bool   `json:"skip_unsupported,omitempty"`
}

// allow reports whether a later run may have some choices. It may begin to skip, since the first unsupported key ends an import.
func (c choices) allow(later choices) bool {
	c.SkipUnsupported = c.SkipUnsupported || later.SkipUnsupported
	return c == later
}

func (c choices) flags() string {
	text := c.Selection
	if c.Merge {
		text += " --merge"
	}
	if c.SkipUnsupported {
		text += " --skip-unsupported"
	}
	return strings.TrimSpace(text)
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
	if resumed, err = disk.ReadJSON(s.path(), &s.plan); err != nil {
		return nil, false, errors.Join(err, s.close())
	}
	return s, resumed, nil
}

func (s *state) close() error { return s.lock.Unlock() }
func (s *state) path() string { return filepath.Join(s.dir, "import.json") }
func (s *state) save() error  { return disk.WriteJSON(s.path(), s.plan) }

// remove deletes the files of a merge of files, and the directory unless it has other files.
func (s *state) remove() error {
	err := errors.Join(os.RemoveAll(s.ledgerDir()), os.RemoveAll(s.path()), os.RemoveAll(s.lock.Path()))
	_ = os.Remove(s.dir) // the user may have named a directory that is in use
	return err
}

func (s *state) ledgerDir() string   { return filepath.Join(s.dir, "ledger") }
func (s *state) skippedPath() string { return filepath.Join(s.dir, "skipped.txt") }

const shardPrefix = "shard-"

func (s *state) shardDir(i int) string { return filepath.Join(s.dir, shardPrefix+strconv.Itoa(i+1)) }

// finish records that a run has ended in order.
func (s *state) finish(complete bool) error {
	s.Finished, s.Unequal, s.Leftovers = true, !complete && !s.completed(), false
	return s.save()
}

// begin forgets an earlier import, except its ledger.
func (s *state) begin(p plan) error {
	err := errors.Join(s.forgetPositions(), os.RemoveAll(s.skippedPath()))
	if err != nil {
		return err
	}
	s.plan = p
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
