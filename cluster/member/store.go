package member

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
)

// Store is what the node keeps of itself and of the ring on its disk. All calls may wait for the disk.
type Store interface {
	Identity() (object.NodeID, object.Incarnation, object.Secret)
	// HasRows says whether there are keys.
	HasRows() (bool, error)
	// SetSecret replaces the secret of a store without rows.
	SetSecret(object.Secret) error
	// LoadState returns the last value that SaveState saved under that name, nil for none.
	LoadState(name string) ([]byte, error)
	SaveState(name string, b []byte) error
	// Sync makes all saved values durable.
	Sync() error
}

// Names in the store.
const (
	ringState    = "ring"      // the ring document and the Paxos register
	addressState = "addresses" // last known addresses of the members
)

// loadRing reads the ring of the data directory; nil if there is none.
func loadRing(store Store) (*founding.Document, *ring.Ring, error) {
	b, err := store.LoadState(ringState)
	if err != nil || b == nil {
		return nil, nil, err
	}
	return founding.DecodeDocument(b)
}

// saveRing makes a document durable, whatever the durability of rows is.
func saveRing(store Store, d *founding.Document) error {
	b, err := d.EncodeStored()
	if err != nil {
		return err
	}
	if err := store.SaveState(ringState, b); err != nil {
		return err
	}
	return store.Sync()
}

// Addresses are the last known addresses of a member, with its name and version.
type Addresses struct {
	ID      object.NodeID `json:"id"`
	Client  string        `json:"client"`
	Forward string        `json:"forward,omitempty"`
	Peer    string        `json:"peer"`
	Gossip  string        `json:"gossip"`
	Admin   string        `json:"admin,omitempty"`
	Name    string        `json:"name,omitempty"`
	Version string        `json:"version,omitempty"`
}

// loadAddresses reads the last known addresses of the members, with which a restarted node finds them even if all have moved
// since the ring document. A damaged value counts as none.
func loadAddresses(store Store) (map[object.NodeID]Addresses, error) {
	known := map[object.NodeID]Addresses{}
	b, err := store.LoadState(addressState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return nil, fmt.Errorf("read the addresses of the members: %w", err)
	}
	var list []Addresses
	if err != nil || json.NewDecoder(bytes.NewReader(b)).Decode(&list) != nil {
		return known, nil
	}
	for _, a := range list {
		known[a.ID] = a
	}
	return known, nil
}

func saveAddresses(store Store, list []Addresses) error {
	b, err := json.Marshal(list)
	if err != nil {
		return err
	}
	return store.SaveState(addressState, b)
}
