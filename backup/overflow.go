package backup

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"sync"

	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/tier"
)

// Overflow moves the tables of a restore to the storage tier as they arrive, until the remaining files fit on the local disk.
// Files arrive in the order of their names, so the oldest tables move. A nil Overflow moves nothing. It is safe for concurrent use.
type Overflow struct {
	tier    *tier.Tier
	local   int64 // how many bytes may stay
	retrier retrier

	mu    sync.Mutex
	moved int64
}

// newOverflow returns nil without a tier. REQUIRES: Tier.Hold, until the stubs have their final paths.
func newOverflow(t *tier.Tier) *Overflow {
	if t == nil {
		return nil
	}
	return &Overflow{tier: t, local: t.IntakeBytes()}
}

// Arrived may replace a file of a backup by a stub. REQUIRES: the file matches its checksum.
func (o *Overflow) Arrived(ctx context.Context, m *Manifest, name string) error {
	if o == nil || !strings.HasSuffix(name, ".sst") {
		return nil
	}
	rowBytes := engine.MovableBytes(name)
	if rowBytes == 0 {
		return nil
	}
	o.mu.Lock()
	fits := m.Bytes()-o.moved <= o.local
	o.moved += rowBytes
	o.mu.Unlock()
	if fits {
		return nil
	}
	err := o.retrier.do(ctx, func() error { return o.tier.Take(ctx, name, rowBytes) })
	if errors.Is(err, tier.ErrUnreachable) {
		return fmt.Errorf("%w. Restore again when the tier is back", err)
	}
	return err
}
