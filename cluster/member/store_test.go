package member

import (
	"errors"
	"log/slog"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/datatype/object"
)

type unreadableStore struct {
	Store
	err error
}

func (s unreadableStore) LoadState(string) ([]byte, error) { return nil, s.err }

func TestOnlyDamagedStateIsGivenUp(t *testing.T) {
	for cause, want := range map[error]error{object.ErrCorrupt: nil, syscall.EMFILE: syscall.EMFILE} {
		g := Guard{store: unreadableStore{err: cause}, log: slog.New(slog.DiscardHandler)}
		_, addresses := loadAddresses(g.store)
		checkpoint := g.start(1)
		if !errors.Is(addresses, want) || !errors.Is(checkpoint, want) {
			t.Errorf("after %q: addresses %v, checkpoint %v", cause, addresses, checkpoint)
		}
	}
}
