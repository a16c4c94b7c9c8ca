package objectstore

import (
	"errors"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/minio/minio-go/v7/pkg/credentials"
)

func TestValidCredentialsOutlastAFailingRenewal(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var down atomic.Bool
		var asked atomic.Int64
		creds := credentials.New(&role{fetch: func(*credentials.CredContext) (credentials.Value, error) {
			asked.Add(1)
			<-time.After(dialTimeout)
			if down.Load() {
				return credentials.Value{}, errors.New("no answer")
			}
			return credentials.Value{Expiration: time.Now().Add(time.Hour)}, nil
		}})
		use := func(d time.Duration, mostRenewals int64) {
			asked.Store(0)
			for range d / time.Second {
				now := <-time.After(time.Second)
				if v, err := creds.GetWithContext(nil); err != nil || v.Expiration.Before(now) || time.Since(now) > 0 {
					t.Fatalf("at %v: waited %v for %+v, %v", now, time.Since(now), v, err)
				}
			}
			if asked.Load() > mostRenewals {
				t.Errorf("%d renewals in %v", asked.Load(), d)
			}
		}
		must(creds.GetWithContext(nil))
		down.Store(true)
		use(59*time.Minute, 66)
		<-time.After(time.Minute)
		_, err := creds.GetWithContext(nil)
		wantError(t, err, "instance role (no answer)")
		down.Store(false)
		must(creds.GetWithContext(nil))
		use(2*time.Hour, 2)
	})
}
