package repository

import (
	"context"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
	"github.com/rondokv/rondo/objectstore"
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
	name func(writes int) string // returns the key after so many writes
	stop context.CancelFunc
	done sync.WaitGroup

	mu      sync.Mutex
	writes  int
	keys    []string  // that may exist, oldest first
	renewed time.Time // when the last successful write began
	lapsed  bool      // others may have taken the owner for dead
}

// mark writes a marker, and keeps writing it until release. A failed write shows in held.
func (r *Repository) mark(ctx context.Context, name func(writes int) string) (*marker, error) {
	m := &marker{repo: r, name: name, renewed: time.Now()}
	if err := m.renew(ctx); err != nil {
		return nil, err
	}
	ctx, m.stop = context.WithCancel(ctx)
	m.done.Go(func() {
		for stdx.Sleep(ctx, beat) == nil {
			_ = m.renew(ctx)
		}
	})
	return m, nil
}

func (m *marker) renew(ctx context.Context) error {
	began := time.Now()
	key, former := m.next()
	for _, key := range former {
		_ = m.repo.retire(ctx, key) // or it expires
	}
	if err := m.repo.write(ctx, key, []byte(began.UTC().Format(time.RFC3339Nano)+"\n")); err != nil {
		return err
	}
	m.mu.Lock()
	defer m.mu.Unlock()
	m.lapsed = m.lapsed || time.Since(m.renewed) >= lease/2
	m.renewed = began
	return nil
}

// next returns the key of the next write. It returns the former keys once they have expired, so that no listing misses the marker.
func (m *marker) next() (key string, former []string) {
	m.mu.Lock()
	defer m.mu.Unlock()
	key = m.name(m.writes)
	if !slices.Contains(m.keys, key) {
		m.keys = append(m.keys, key)
	}
	if m.writes++; m.writes%maxVersions == maxVersions/2 {
		former, m.keys = m.keys[:len(m.keys)-1], []string{key}
	}
	return key, former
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
	for _, key := range m.keys {
		_ = m.repo.retire(ctx, key)
	}
}

// retired is the content of a marker that could not be deleted. No other marker has its size, so a listing is enough to tell.
const retired = "ended\n"

func isRetired(e objectstore.Entry) bool { return e.Size == int64(len(retired)) }

// retire deletes a marker. If the bucket refuses that, it overwrites the marker, so that nobody waits for it.
func (r *Repository) retire(ctx context.Context, key string) error {
	err := r.remove(ctx, key)
	if err == nil || objectstore.IsTransient(err) {
		return err
	}
	return r.write(ctx, key, []byte(retired))
}

// prunes returns the markers of prunes, and when each was written.
func (r *Repository) prunes(ctx context.Context) (map[string]time.Time, error) {
	entries, err := r.list(ctx, prunesDir)
	all := map[string]time.Time{}
	for _, e := range entries {
		if goodID.MatchString(strings.TrimPrefix(e.Key, prunesDir+"/")) && !isRetired(e) {
			all[e.Key] = e.Modified
		}
	}
	return all, err
}

// awaitPrunes returns when the prunes that run now have ended or died. Later prunes see what was written before the call.
func (r *Repository) awaitPrunes(ctx context.Context) error {
	waiting, err := r.prunes(ctx)
	changed := time.Now()
	for pause := 250 * time.Millisecond; err == nil && len(waiting) > 0; pause = min(pause*5/4, beat/3) {
		if err := stdx.Sleep(ctx, pause); err != nil {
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
				err = errors.Join(err, r.retire(ctx, key))
			}
		}
	}
	return err
}
