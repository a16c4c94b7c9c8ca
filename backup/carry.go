package backup

import (
	"encoding/json"
	"errors"
	"io/fs"
	"os"

	"github.com/rondokv/rondo/internal/disk"
)

// carriedName is the file of Standby.Carry.
const carriedName = "carried.json"

// Carry leaves saved states of the running store for the start after the switch, in place of those of an earlier call. The prepared store
// may be hours old, and cannot have them. Carry returns once the states are durable.
func (s Standby) Carry(states map[string][]byte) error {
	text, err := json.Marshal(states)
	if err != nil {
		return err
	}
	return s.inside(func(s Standby) error {
		if !s.has(stageReady) && !s.has(stageChosen) {
			return ErrNotPrepared
		}
		return disk.Replace(s.path(carriedName), text)
	})
}

func (s Standby) has(stage string) bool {
	_, err := os.Stat(s.path(stage))
	return err == nil
}

// Arrive passes the states of Carry to apply, if Switch has replaced their store. apply must make its changes durable, and is called again
// only if the node dies before Arrive returns.
func (s Standby) Arrive(apply func(states map[string][]byte) error) error {
	return s.inside(func(s Standby) error {
		if !s.has(stageReplaced) {
			return nil
		}
		text, err := os.ReadFile(s.path(carriedName))
		if errors.Is(err, fs.ErrNotExist) {
			return nil
		}
		var states map[string][]byte
		if err == nil {
			err = json.Unmarshal(text, &states)
		}
		if err == nil {
			err = apply(states)
		}
		if err != nil {
			return err
		}
		return errors.Join(os.Remove(s.path(carriedName)), disk.SyncDir(s.path("")))
	})
}
