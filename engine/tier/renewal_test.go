package tier_test

import (
	"context"
	"errors"
	"io"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/tiertest"
)

// versioned refuses to write a key more often than limit.
type versioned struct {
	*tiertest.Objects
	limit int

	mu       sync.Mutex
	versions map[string]int
}

func (v *versioned) Put(ctx context.Context, key string, size int64, r io.Reader) error {
	v.mu.Lock()
	v.versions[key]++
	refused := v.versions[key] > v.limit
	v.mu.Unlock()
	if refused {
		return errors.New("too many versions")
	}
	return v.Objects.Put(ctx, key, size, r)
}

func newVersionedNode(t *testing.T, limit int) *node {
	n := newNode(t, tiertest.New())
	n.options.Objects = &versioned{Objects: n.bucket, limit: limit, versions: map[string]int{}}
	return n
}

// age lets a stopped node renew its owner record at each of many starts. It takes less CPU time than as many minutes of the mover.
func (n *node) age(renewals int) {
	n.stop()
	for range renewals {
		opened, err := tier.Open(n.site, n.options)
		must(n.t, err)
		must(n.t, opened.Close())
	}
	must(n.t, n.start())
}

func TestOwnerRecordMovesToNewKeys(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newVersionedNode(t, 105)
		must(t, n.start())
		n.cold(1, 100_000)
		n.age(105)
		pass(time.Minute)
		stale := n.snapshot()
		n.age(210)
		pass(2 * tier.IdleAfter)
		n.cold(2, 100_000)
		if keys := n.bucket.Keys(tier.RenewalsDir); len(keys) != 2 {
			t.Errorf("the later keys are %q", keys)
		}
		owners, err := tier.Owners(t.Context(), n.bucket)
		if len(owners) != 1 || owners[0].Idle() {
			t.Errorf("the running node is listed as %+v, %v", owners, err)
		}
		wantError(t, stale.start(), "take-over")

		stale.options.TakeOver = true
		must(t, stale.start())
		pass(3 * time.Minute)
		wantError(t, n.Status().Problem, "another copy")
		wantError(t, stale.Status().Problem, "another copy")
		must(t, tier.Erase(t.Context(), n.bucket, n.StoreID()))
		if left := n.bucket.Keys(""); len(left) > 0 {
			t.Errorf("left: %q", left)
		}
	})
}

func TestRecallDeletesAllKeysOfTheOwnerRecord(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.age(100)
		before := n.bucket.Keys("")
		must(t, n.SetRecall(true))
		pass(time.Minute)
		if left := n.bucket.Keys(""); len(left) > 0 || !strings.HasPrefix(before[len(before)-1], tier.RenewalsDir) {
			t.Errorf("of %q, the recall has left %q", before, left)
		}
	})
}

func TestFirstStartRefusesABucketThatReplacesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		wantError(t, newVersionedNode(t, 1).start(), "replace the owner record: too many versions")
	})
}
