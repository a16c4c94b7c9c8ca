package repository

import (
	"context"
	"errors"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/internal/stdx/sleep"
)

const (
	// beat is how often a marker is written.
	beat = 15 * time.Second
	// lease is how long others respect a marker after its last write. Its owner relies on it for half as long.
	lease = 2 * time.Minute
)

// marker is a key that shows other processes that its owner is alive.
type marker struct {
	repo *Repository
	key  string
	stop context.CancelFunc
	done sync.WaitGroup

	mu      sync.Mutex
	renewed time.Time // when the last successful write began
	lapsed  bool      // others may have taken the owner for dead
}

// mark writes a marker, and keeps writing it until release. A failed write shows in held.
func (r *Repository) mark(ctx context.Context, key string) (*marker, error) {
	m := &marker{repo: r, key: key, renewed: time.Now()}
	if err := m.renew(ctx); err != nil {
		return nil, err
	}
	ctx, m.stop = context.WithCancel(ctx)
	m.done.Go(func() {
		for sleep.For(ctx, beat) == nil {
			_ = m.renew(ctx)
		}
	})
	return m, nil
}

func (m *marker) renew(ctx context.Context) error {
	began := time.Now()
	if err := m.repo.write(ctx, m.key, []byte(began.UTC().Format(time.RFC3339Nano)+"\n")); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lapsed = m.lapsed || time.Since(m.renewed) >= lease/2
	m.renewed = began
	return nil
}

// held returns until when the owner may rely on the marker. It is in the past if the marker has ever lapsed.
func (m *marker) held() time.Time {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.lapsed {
		return time.Time{}
	}
	return m.renewed.Add(lease / 2)
}

// release deletes the marker, also after ctx has ended. If that fails, the marker expires.
func (m *marker) release(ctx context.Context) {
	m.stop()
	m.done.Wait()
	ctx, cancel := afterwards(ctx)
	defer cancel()
	_ = m.repo.remove(ctx, m.key)
}

// prunes returns the markers of prunes, and when each was written.
func (r *Repository) prunes(ctx context.Context) (map[string]time.Time, error) {
	entries, err := r.list(ctx, prunesDir)
	all := map[string]time.Time{}
	for _, e := range entries {
		if goodID.MatchString(strings.TrimPrefix(e.Key, prunesDir+"/")) {
			all[e.Key] = e.Modified
		}
	}
	return all, err
}

// awaitPrunes returns when the prunes that run now have ended or died. Later prunes see what was written before the call.
func (r *Repository) awaitPrunes(ctx context.Context) error {
	waiting, err := r.prunes(ctx)
	changed := time.Now()
	for err == nil && len(waiting) > 0 {
		if err := sleep.For(ctx, 250*time.Millisecond); err != nil {
			return err
		}
		asked := time.Now()
		var now map[string]time.Time
		if now, err = r.prunes(ctx); err != nil {
			return err
		}
		for key, was := range waiting {
			switch written, ok := now[key]; {
			case !ok:
				delete(waiting, key)
			case !written.Equal(was):
				waiting[key], changed = written, time.Now()
			case asked.Sub(changed) >= lease:
				delete(waiting, key)
				err = errors.Join(err, r.remove(ctx, key))
			}
		}
	}
	return err
}
