package server

import (
	"strconv"
	"testing"
)

func TestCountCache(t *testing.T) {
	cache, calls := newCountCache(), int64(0)
	count := func(value []byte) (int64, bool) {
		calls++
		n, err := strconv.ParseInt(string(value), 10, 64)
		return n, err == nil
	}
	for i := range int64(2 * cachedCounts) { // so values share slots
		for range 2 {
			if n, ok := cache.get(strconv.AppendInt(nil, i, 10), count); n != i || !ok || calls != i+1 {
				t.Fatalf("value %d: %d, %v, after %d computations", i, n, ok, calls)
			}
		}
	}
	for range 2 {
		if _, ok := cache.get([]byte("damaged"), count); ok {
			t.Error("a damaged value has a count")
		}
	}
}
