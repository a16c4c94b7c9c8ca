package cacheload

import (
	"context"
	"errors"
	"slices"
	"testing"
	"testing/synctest"
	"time"
)

// fakeCache is an exact LRU cache. If frozen, it evicts its newest key instead.
type fakeCache struct {
	room   int
	frozen bool
	order  []string // the least recently used key first
	values map[string]string
	err    error
}

func (f *fakeCache) touch(key string) {
	f.order = append(slices.DeleteFunc(f.order, func(k string) bool { return k == key }), key)
}

func (f *fakeCache) Get(_ context.Context, keys []string) (values []string, _ error) {
	for _, key := range keys {
		if f.values[key] != "" && !f.frozen {
			f.touch(key)
		}
		values = append(values, f.values[key])
	}
	return values, f.err
}

func (f *fakeCache) Set(_ context.Context, items []Item, _ time.Duration) error {
	for _, item := range items {
		if len(f.order) == f.room {
			victim := 0
			if f.frozen {
				victim = f.room - 1
			}
			delete(f.values, f.order[victim])
			f.order = slices.Delete(f.order, victim, victim+1)
		}
		f.values[item.Key] = string(item.Value)
		f.touch(item.Key)
	}
	return nil
}

func (f *fakeCache) Close() error { return nil }

func drive(f *fakeCache) *Driver {
	f.values = map[string]string{}
	return NewDriver(Options{ValueSize: 16, Batch: 1}, []Client{f})
}

func TestShiftExposesACacheThatKeepsItsOldKeys(t *testing.T) {
	const room, reads = 400, 2000
	hits := func(trace Trace, frozen bool) float64 {
		d := drive(&fakeCache{room: room, frozen: frozen})
		_, fillErr := d.Fill(t.Context(), trace.History(room), 0)
		c, err := d.Read(t.Context(), trace.Requests(reads), 0)
		if err := errors.Join(fillErr, err, c.Failure); err != nil || c.Reads != reads || c.Hits+c.Sets != reads || c.Latency.Count != reads {
			t.Fatalf("%+v, %v", c, err)
		}
		return float64(c.Hits) / reads
	}
	steady, shifted := Trace{Keys: 2000}, Trace{Keys: 2000, Shift: true}
	if lru, frozen := hits(steady, false), hits(steady, true); lru < 0.55 || lru-frozen > 0.03 {
		t.Errorf("without a shift: LRU has %.2f hits, the frozen cache %.2f", lru, frozen)
	}
	if lru, frozen := hits(shifted, false), hits(shifted, true); lru-frozen < 0.15 {
		t.Errorf("with a shift: LRU has %.2f hits, the frozen cache %.2f", lru, frozen)
	}
}

func TestHistoryOfASmallerCacheIsASuffix(t *testing.T) {
	trace := Trace{Keys: 1000}
	if small, large := trace.History(100), trace.History(300); !slices.Equal(small, large[200:]) {
		t.Errorf("%v does not end with %v", large, small)
	}
	for _, n := range []int64{300, 1000, 5000} {
		keys := slices.Compact(slices.Sorted(slices.Values(trace.History(n))))
		if int64(len(keys)) != min(n, trace.Keys) {
			t.Errorf("History(%d) has %d different keys", n, len(keys))
		}
	}
}

func TestReadIsPaced(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		begin := time.Now()
		_, err := drive(&fakeCache{room: 10}).Read(t.Context(), Trace{Keys: 50}.Requests(1000), 10*time.Second)
		if took := time.Since(begin); err != nil || took != 10*time.Second-burstEvery {
			t.Errorf("took %v: %v", took, err)
		}
	})
}

func TestFailuresAreNoHits(t *testing.T) {
	f := &fakeCache{room: 10}
	d := drive(f)
	f.values[name(7)] = "another value"
	c, err := d.Read(t.Context(), []int64{7, 8, 8}, 0)
	if err != nil || c.Hits != 1 || c.Failures != 1 || !errors.Is(c.Failure, ErrWrongValue) {
		t.Errorf("%+v, %v", c, err)
	}
	f.err = errors.New("down")
	c, err = d.Read(t.Context(), make([]int64, 10*maxFailures), 0)
	if !errors.Is(err, f.err) || c.Reads != maxFailures {
		t.Errorf("%+v, %v", c, err)
	}
}
