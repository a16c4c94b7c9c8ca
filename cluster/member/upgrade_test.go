package member

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/engine/object"
)

func TestStartBesideRefusedMembers(t *testing.T) {
	one := []object.NodeID{7}
	for _, c := range []struct {
		releases
		want error
	}{
		{releases{}, nil},
		{releases{tooOld: one}, peer.ErrTooOld},
		{releases{unfinished: one}, peer.ErrUnfinished},
		{releases{tooOld: one, linked: 1}, nil},
		{releases{unfinished: one, linked: 1}, nil},
		{releases{tooOld: one, unfinished: one, linked: 1}, peer.ErrTooOld},
		{releases{tooOld: one, unfinished: one, linked: 2}, nil},
	} {
		if err := c.check(); !errors.Is(err, c.want) {
			t.Errorf("%+v: got %v, want %v", c.releases, err, c.want)
		}
	}
}

// levelStore is the store of a node with one saved value.
type levelStore struct {
	Store
	id    object.NodeID
	saved []byte
}

func (s levelStore) Identity() (object.NodeID, object.Incarnation, object.Secret) {
	return s.id, 1, object.Secret{}
}

func (s levelStore) LoadState(string) ([]byte, error) { return s.saved, nil }

func TestRecordedLevelAfterARestore(t *testing.T) {
	for _, c := range []struct{ recorded, own, restored wire.FeatureLevel }{{3, 0, 0}, {4, 4, 4}, {5, 5, 5}, {6, 6, 6}, {7, 7, 7}, {8, 8, 7}, {99, wire.OwnFeatureLevel, 7}} {
		record := (&upgrade{store: levelStore{id: 1}}).record(c.recorded)
		own, errOwn := FeatureLevelOf(levelStore{id: 1, saved: record})
		restored, errRestored := FeatureLevelOf(levelStore{id: 2, saved: record})
		if err := errors.Join(errOwn, errRestored); err != nil || own != c.own || restored != c.restored {
			t.Errorf("%+v: got %d and %d, %v", c, own, restored, err)
		}
	}
}
