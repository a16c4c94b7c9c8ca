package stdx

import (
	"context"
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestHangingCallsAreLimited(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		g, mounted, began := &DetachGate{Spare: 2}, make(chan struct{}), make(chan struct{}, 100)
		read := func() (int, error) { began <- struct{}{}; <-mounted; return 7, nil }
		for range 10 {
			if _, err := DetachWithin(time.Second, g, read); !errors.Is(err, ErrHangs) {
				t.Fatal(err)
			}
		}
		if len(began) != 3 {
			t.Errorf("%d calls hang", len(began))
		}
		ctx, cancel := context.WithCancel(t.Context())
		time.AfterFunc(time.Hour, cancel)
		if _, err := DetachValue(ctx, nil, read); !errors.Is(err, context.Canceled) {
			t.Errorf("after a cancellation: %v", err)
		}
		close(mounted)
		synctest.Wait()
		slow := func() (int, error) { time.Sleep(time.Second); return read() }
		if n, err := DetachWithin(time.Minute, g, slow); n != 7 || err != nil {
			t.Errorf("after the mount is back: %d, %v", n, err)
		}
	})
}
