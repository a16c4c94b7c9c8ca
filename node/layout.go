package node

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"strconv"
	"strings"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/keyspace"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

// layoutState is the name under which the store keeps by which layout its keys lie; absent: all lie by their names.
const layoutState = backup.LayoutState

// keepLayout stores the layout. It refuses to change that of a database in which this node holds keys, which nobody would find any more.
func keepLayout(cfg conf.Config, store *engine.Store, core *cluster.Node) error {
	was, err := storedLayout(store)
	now := object.OneSlotDBsOf(cfg.OneSlotDatabases()...)
	if err != nil || was == now {
		return err
	}
	for db := range (was ^ now).All() {
		holds := false
		err := core.Keyspace().Keys(keyspace.Own, db, func([]byte) bool {
			holds = true
			return false
		})
		if err != nil {
			return fmt.Errorf("look for keys of database %d: %w", db, err)
		}
		if holds {
			return fmt.Errorf("setting databases.one-slot: it can change for empty databases only, and database %d holds keys. "+
				"Start with the old value (%s) and empty it on all replicas with AT ALL FLUSHDB before you change it", db, namesOf(was))
		}
	}
	return store.SaveState(layoutState, binary.BigEndian.AppendUint16(nil, uint16(now)))
}

// sameLayout refuses a restored store whose layout differs from the settings.
func sameLayout(cfg conf.Config, store *engine.Store) error {
	was, err := storedLayout(store)
	if err == nil && was != object.OneSlotDBsOf(cfg.OneSlotDatabases()...) {
		return fmt.Errorf("setting databases.one-slot: the backup was made with the value %s. Start the nodes with that value", namesOf(was))
	}
	return err
}

func storedLayout(store *engine.Store) (object.OneSlotDBs, error) {
	saved, err := store.LoadState(layoutState)
	if err != nil {
		return 0, fmt.Errorf("read where keys lie: %w", err)
	}
	if len(saved) != 2 {
		return 0, nil
	}
	return object.OneSlotDBs(binary.BigEndian.Uint16(saved)), nil
}

// namesOf writes databases as the setting does.
func namesOf(dbs object.OneSlotDBs) string {
	var words []string
	for db := range dbs.All() {
		words = append(words, strconv.Itoa(int(db)))
	}
	return cmp.Or(strings.Join(words, ","), "none")
}
