package member

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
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

func (s *levelStore) Identity() (object.NodeID, object.Incarnation, object.Secret) {
	return s.id, 1, object.Secret{}
}

func (s *levelStore) LoadState(string) ([]byte, error) { return s.saved, nil }

func (s *levelStore) SaveState(_ string, value []byte) error {
	s.saved = value
	return nil
}

func (s *levelStore) Sync() error { return nil }

func TestRecordedLevelAfterARestore(t *testing.T) {
	for recorded, want := range map[wire.FeatureLevel]wire.FeatureLevel{3: 0, 4: 0, 7: 0, 8: 8, 9: 9, 99: wire.OwnFeatureLevel} {
		restored := &levelStore{id: 2, saved: (&upgrade{store: &levelStore{id: 1}}).record(recorded)}
		var u upgrade
		var finished bool
		err := u.loadLevel(restored, nil, func() error {
			finished = true
			return nil
		})
		if err != nil || u.level() != want || finished != (want == wire.OwnFeatureLevel) {
			t.Errorf("level %d is loaded as %d, and the store is finished: %t, %v", recorded, u.level(), finished, err)
		}
	}
}

// Release 0.8 must refuse the store before the store has anything that 0.8 cannot read.
func TestStoreIsFinishedBeforeTheRecord(t *testing.T) {
	store := &levelStore{id: 1}
	errDisk := errors.New("the disk has failed")
	if _, err := StandaloneLevel(store, nil, func() error { return errDisk }); !errors.Is(err, errDisk) || store.saved != nil {
		t.Fatalf("the record is %x after %v", store.saved, err)
	}
	level, err := StandaloneLevel(store, nil, func() error { return nil })
	if err != nil || !level.UpgradeFinished() || store.saved == nil {
		t.Fatalf("the record is %x after %v", store.saved, err)
	}
}
