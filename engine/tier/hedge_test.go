package tier

import (
	"context"
	"io"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/internal/stdx"
)

// flaky delays or fails every nth read. A read that fails or is cancelled spoils its buffer.
type flaky struct {
	Objects
	nth   int64
	delay time.Duration
	err   error
	reads atomic.Int64
}

func (f *flaky) ReadAt(ctx context.Context, _ string, p []byte, _ int64) (err error) {
	if f.reads.Add(1)%f.nth == 0 {
		if err = stdx.Sleep(ctx, f.delay); err == nil {
			err = f.err
		}
	}
	p[0] = 'y'
	if err != nil {
		p[0] = 'n'
	}
	return err
}

func TestReadsAreRepeatedWithinALimit(t *testing.T) {
	const reads, broken = 1000, outageError("broken")
	for name, c := range map[string]struct {
		storage             *flaky
		mostBad, mostExtras int64 // a bad read fails, or takes over half a second
	}{
		"healthy":           {&flaky{nth: 1, delay: 30 * time.Millisecond}, 0, 0},
		"some are slow":     {&flaky{nth: 20, delay: 2 * time.Second}, 0, 53},
		"some break":        {&flaky{nth: 20, err: io.ErrUnexpectedEOF}, 0, 53},
		"all are slow":      {&flaky{nth: 1, delay: 400 * time.Millisecond}, 0, 11},
		"a third is slow":   {&flaky{nth: 3, delay: 2 * time.Second}, 300, reads/10 + 10},
		"a third breaks":    {&flaky{nth: 3, err: broken}, 300, reads/10 + 20},
		"all break":         {&flaky{nth: 1, err: broken}, reads, 2},
		"an object is gone": {&flaky{nth: 1, err: ErrMissing}, reads, 0},
	} {
		synctest.Test(t, func(t *testing.T) {
			client, bad := newClient(Options{Objects: c.storage, Hedge: true}), int64(0)
			for range reads {
				began := time.Now()
				data, err := client.read(t.Context(), "key", span{0, pageBytes})
				synctest.Wait()
				if err == nil && data[0] != 'y' {
					t.Fatalf("%s: got the bytes of a failed request", name)
				}
				if err != nil || time.Since(began) > time.Second/2 {
					bad++
				}
			}
			if extras := c.storage.reads.Load() - reads; bad > c.mostBad || extras > c.mostExtras {
				t.Errorf("%s: %d bad reads and %d extra requests, want at most %d and %d", name, bad, extras, c.mostBad, c.mostExtras)
			}
			if c.storage.err == nil && client.failures.Load() > 0 {
				t.Errorf("%s: a cancelled request counts as a failure", name)
			}
			if released := client.hedger.memory.TryAcquire(hedgeMemory); !released {
				t.Errorf("%s: a hedge has kept its memory", name)
			}
		})
	}
}
