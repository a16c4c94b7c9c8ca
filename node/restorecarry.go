package node

import (
	"errors"
	"fmt"
	"log/slog"
	"sync"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
)

// carrier takes the users, settings and functions of a running node across the switch of a restore. The restored store has them as of the
// end of its download, but a password can be revoked until the node has stopped.
type carrier struct {
	standby backup.Standby
	store   stateStore
	log     *slog.Logger

	mu     sync.Mutex
	chosen bool
}

// choose is backup.Standby.Choose.
func (c *carrier) choose() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	if err := c.carryLocked(); err != nil {
		return err
	}
	if err := c.standby.Choose(); err != nil {
		return err
	}
	c.chosen = true
	return nil
}

// follow watches the catalog. So a change is carried before it is acknowledged.
func (c *carrier) follow(*catalog.Snapshot) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if !c.chosen {
		return
	}
	if err := c.carryLocked(); err != nil {
		c.log.Error("this node may lose the last change of users or settings in the restore", "reason", err)
	}
}

// carryLocked takes the fingerprints too, so that an edit of the configuration file which waits for a restart remains an edit.
func (c *carrier) carryLocked() error {
	states := map[string][]byte{}
	for _, name := range []string{catalogState, configState, loginsState} {
		states[name], _ = c.store.LoadState(name) // a damaged store must not prevent its own replacement
	}
	return c.standby.Carry(states)
}

// receiveCarried completes the first start after a switch. REQUIRES: the store is open, and the catalog is not.
func (n *Node) receiveCarried(cfg conf.Config) error {
	err := n.standby(cfg).Arrive(func(states map[string][]byte) error {
		if err := keepCarried(states, n.store); err != nil {
			return err
		}
		return n.store.Sync()
	})
	if err != nil {
		return fmt.Errorf("keep the users and settings from before the restore: %w", err)
	}
	return nil
}

func keepCarried(states map[string][]byte, s stateStore) error {
	if err := errors.Join(s.SaveState(configState, states[configState]), s.SaveState(loginsState, states[loginsState])); err != nil {
		return err
	}
	restored, err := restoredCatalog(s)
	if err != nil || states[catalogState] == nil { // openCatalog deals with damage
		return nil
	}
	running, err := catalog.Decode(states[catalogState])
	if err != nil {
		return err
	}
	return restored.Keep(running)
}
