package repository

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"regexp"
	"slices"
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

// marker is an object that shows other processes that its owner is alive.
type marker struct {
	stop context.CancelFunc
	done sync.WaitGroup

	turn   chan struct{} // capacity 1; it is full while series is in use
	series *series

	mu      sync.Mutex
	renewed time.Time // when the last successful write began
	lapsed  bool      // others may have taken the owner for dead
}

// mark writes a marker, and keeps writing it until release. A failed write shows in held.
func mark(ctx context.Context, s *series) (*marker, error) {
	m := &marker{turn: make(chan struct{}, 1), series: s, renewed: time.Now()}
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
	m.turn <- struct{}{}
	defer func() { <-m.turn }()
	began := time.Now()
	content := []byte(began.UTC().Format(time.RFC3339Nano) + "\n")
	if err := objectstore.Retry(ctx, func() error { return m.series.put(ctx, content) }); err != nil {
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

// whileHeld runs a request of a prune, unless a backup may have stopped waiting for that prune. A nil marker sets no limit.
func (m *marker) whileHeld(ctx context.Context, request func(context.Context) error) error {
	if m == nil {
		return request(ctx)
	}
	until := m.held()
	if !time.Now().Before(until) {
		return fmt.Errorf("the prune could not write to %s for a minute, and has stopped: run it again", m.series.repo.location)
	}
	ctx, cancel := context.WithDeadline(ctx, until)
	defer cancel()
	return request(ctx)
}

// release deletes the marker, also after ctx has ended. If that fails, the marker expires.
func (m *marker) release(ctx context.Context) {
	m.stop()
	m.done.Wait()
	ctx, cancel := afterwards(ctx)
	defer cancel()
	_ = m.series.repo.retire(ctx, m.series.keys)
}

// retired is the content of a marker that could not be deleted. No other marker has its size, so a listing is enough to tell.
const retired = "ended\n"

// retiredSuffix makes the key for that content if the marker cannot be overwritten either.
const retiredSuffix = ".ended"

func isRetired(e objectstore.Entry) bool { return e.Size == int64(len(retired)) }

// retire deletes the keys of a marker, oldest first. If the bucket refuses that, it stores retired, so that nobody waits for the marker.
func (r *Repository) retire(ctx context.Context, keys []string) error {
	err := r.removeInOrder(ctx, keys)
	if err == nil || objectstore.IsTransient(err) {
		return err
	}
	newest := keys[len(keys)-1]
	if errors.Is(err, objectstore.ErrRetained) {
		newest += retiredSuffix
	}
	return r.write(ctx, newest, []byte(retired))
}

func (r *Repository) removeInOrder(ctx context.Context, keys []string) error {
	for _, key := range keys {
		if err := r.remove(ctx, key); err != nil {
			return err
		}
	}
	return nil
}

// pruneSeries returns the marker of a new prune. Its key changes only in a bucket that refuses to replace it.
func (r *Repository) pruneSeries(id string) *series {
	return &series{repo: r, limit: math.MaxInt, name: func(number uint64) string { return prunesDir + "/" + id + keyNumber(number) }}
}

// keyNumber returns the part of a marker's key that tells it from the marker's other keys.
func keyNumber(number uint64) string {
	if number == 0 {
		return ""
	}
	return fmt.Sprint(".", number)
}

// goodPruneKey has the group id.
var goodPruneKey = regexp.MustCompile(`^` + prunesDir + `/([0-9a-f]{12})(?:\.[0-9]+)?(?:\` + retiredSuffix + `)?$`)

// pruneMarker is the listed marker of a prune.
type pruneMarker struct {
	keys    []string // oldest first
	written time.Time
	retired bool
}

// prunes returns the markers of prunes by their ids.
func (r *Repository) prunes(ctx context.Context) (map[string]pruneMarker, error) {
	entries, err := r.list(ctx, prunesDir)
	slices.SortStableFunc(entries, func(a, b objectstore.Entry) int { return a.Modified.Compare(b.Modified) })
	all := map[string]pruneMarker{}
	for _, e := range entries {
		if m := goodPruneKey.FindStringSubmatch(e.Key); m != nil {
			before := all[m[1]]
			all[m[1]] = pruneMarker{keys: append(before.keys, e.Key), written: e.Modified, retired: before.retired || isRetired(e)}
		}
	}
	return all, err
}

// removeRetired deletes the markers that former prunes could not delete, oldest first, until the bucket refuses that.
func (r *Repository) removeRetired(ctx context.Context, all map[string]pruneMarker) {
	for _, m := range slices.SortedFunc(maps.Values(all), func(a, b pruneMarker) int { return a.written.Compare(b.written) }) {
		if m.retired && r.removeInOrder(ctx, m.keys) != nil {
			return
		}
	}
}

// awaitPrunes returns when the prunes that run now have ended or died. Later prunes see what was written before the call.
func (r *Repository) awaitPrunes(ctx context.Context) error {
	waiting, err := r.prunes(ctx)
	maps.DeleteFunc(waiting, func(_ string, m pruneMarker) bool { return m.retired })
	changed := time.Now()
	for pause := 250 * time.Millisecond; err == nil && len(waiting) > 0; pause = min(pause*5/4, beat/3) {
		if err := stdx.Sleep(ctx, pause); err != nil {
			return err
		}
		asked := time.Now()
		var now map[string]pruneMarker
		if now, err = r.prunes(ctx); err != nil {
			return err
		}
		for id, was := range waiting {
			switch m, ok := now[id]; {
			case !ok || m.retired:
				delete(waiting, id)
			case !m.written.Equal(was.written):
				waiting[id], changed = m, time.Now()
			case asked.Sub(changed) >= lease:
				delete(waiting, id)
				err = errors.Join(err, r.retire(ctx, m.keys))
			}
		}
	}
	return err
}
