package cluster

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/engine/memstore"
	"github.com/rondokv/rondo/engine/object"
)

// scanOnlyStore is a store for a caller without the partition's lock. A Get could put a replaced row into the row cache, or give it a head.
type scanOnlyStore struct{ Store }

func (scanOnlyStore) Get(_, _ []byte) ([]byte, error) {
	return nil, errors.New("a Get without the partition's lock")
}

func TestInspectorCountsElementsWithoutAGet(t *testing.T) {
	ki := keyInspector{store: scanOnlyStore{memstore.WithLock(memstore.New())}}
	ref, stamp := object.KeyRef{Name: []byte("k")}, object.Stamp{HLC: 5, Node: 1, Inc: 1}
	key := object.AppendRowKey(nil, ki.secret, 1, ref, nil)
	_, err := ki.store.Apply([]object.Write{
		{Key: key, Row: (&object.KeyRow{HasElements: true}).AppendRow(nil)},
		{Key: object.AppendRowKey(nil, ki.secret, 1, ref, object.Field([]byte("f"))), Row: (&object.ElementRow{Stamp: stamp}).AppendRow(nil)},
	})
	if err != nil {
		t.Fatal(err)
	}
	if count, latest, err := ki.elementsOf(key); count != 1 || latest != stamp || err != nil {
		t.Errorf("%d elements, the latest at %v: %v", count, latest, err)
	}
}
