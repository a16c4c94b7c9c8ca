package readahead

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/datatype/object"
)

// uncachedRows has 10,000 rows of 1 KB, and waits before every tenth row each time.
type uncachedRows struct {
	Disk
	object.Rows
	remote bool
}

func (u uncachedRows) WaitsForTier() bool { return u.remote }

func (uncachedRows) Scan(lo, _ []byte, fn func(key, row []byte) bool) error {
	row := make([]byte, 1000)
	for i := 0; i < 10000 && fn(lo, row); i++ {
		if i%10 == 0 {
			<-time.After(3 * patience)
		}
	}
	return nil
}

func TestScanIsRefusedAFewTimes(t *testing.T) {
	for remote, want := range map[bool]int{true: 5, false: 0} {
		synctest.Test(t, func(t *testing.T) {
			store := uncachedRows{remote: remote}
			w := New(store, object.Secret{})
			w.UseTier(store, nil)
			r, rows, refusals := w.Reader(), 0, 0
			count := func(_, _ []byte) bool { rows++; return true }
			for ; refusals <= want && errors.Is(r.Scan(nil, nil, count), ErrCold); refusals++ {
				rows = 0
				r.Wait()
			}
			if refusals != want || rows != 10000 {
				t.Errorf("remote %v: %d rows after %d refusals, want all rows after %d", remote, rows, refusals, want)
			}
		})
	}
}
