package stdx

import (
	"sync"
	"testing"
	"testing/synctest"
	"time"
)

func TestHoldersTakeTurnsInVirtualTime(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var m LongMutex
		var holders sync.WaitGroup
		began := time.Now()
		for range 3 {
			holders.Go(func() {
				m.Lock()
				defer m.Unlock()
				time.Sleep(time.Hour)
			})
		}
		holders.Wait()
		if took := time.Since(began); took != 3*time.Hour {
			t.Errorf("three turns of an hour took %s", took)
		}
	})
}
