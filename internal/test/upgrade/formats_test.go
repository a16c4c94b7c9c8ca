//go:build blackbox

package upgrade

import (
	"errors"
	"fmt"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/test/harness"
)

func TestOldDirectories(t *testing.T) {
	skipIfShort(t)
	for _, r := range []release{
		{1, "933ea77"}, {2, "607398c"}, refusedRelease(), {4, "cb618e26"}, {5, "a5cd2778"}, {6, "a753ab6c"}, {7, "84e01ebe"}, lastRelease(),
		releaseOfLevel3(),
	} {
		t.Run(fmt.Sprint("format", r.format), func(t *testing.T) {
			binary := r.binary(t)
			t.Run("stopped", func(t *testing.T) { reopen(t, binary, r.format, (*harness.Node).Stop) })
			t.Run("killed", func(t *testing.T) { reopen(t, binary, r.format, (*harness.Node).Kill) })
		})
	}
}

// reopen writes with the old build and ends it. The new build must read all keys, change them, and still have them after a crash.
func reopen(t *testing.T, binary string, format int, end func(*harness.Node)) {
	ctx := t.Context()
	node := harness.StartRondo(t, harness.Options{Binary: binary, Durability: "always"})
	c := connect(t, node, 0)
	var ledgers []*ledger
	for _, k := range kinds() {
		if k.format <= format {
			small, large := newLedger(k, "small"), newLedger(k, "large")
			must(t, errors.Join(small.fill(ctx, c, 10), large.fill(ctx, c, largeItems)))
			ledgers = append(ledgers, small, large)
		}
	}
	for _, end := range []func(*harness.Node){end, (*harness.Node).Kill} {
		size, err := c.DBSize(ctx).Result()
		must(t, err)
		end(node)
		node.Upgrade()
		c = connect(t, node, 0)
		eventually(t, "keys are counted", func() error { return checkKeyspace(ctx, c, int(size)) })
		if ttl, err := c.TTL(ctx, ledgers[0].key+":0").Result(); err != nil || ttl < time.Hour || ttl > 24*time.Hour {
			t.Errorf("TTL of a key that expires in a day: %v, %v", ttl, err)
		}
		for _, l := range ledgers {
			must(t, l.verifyAll(ctx, c))
			must(t, l.fill(ctx, c, 10))
		}
	}
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}
