package server

import (
	"strings"
	"testing"
	"testing/synctest"
)

func TestLocalLevelsGetLocalMap(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		v := view(4, 2)
		for i := range v.Members {
			v.Members[i].DC = []string{"eu", "us"}[i%2]
		}
		r := newRingRig(t, v)
		c := r.dialCluster()
		const remote, local = "10.0.0.2", "10.0.0.3"
		want := func(movedTo string, prefix ...string) {
			t.Helper()
			if got := c.do(append(prefix, "GET", keyOf(1))...).Str; !strings.HasPrefix(got, "MOVED") || !strings.Contains(got, movedTo) {
				t.Errorf("got %q, want MOVED to %s", got, movedTo)
			}
			if len(prefix) > 0 {
				return
			}
			for _, form := range []string{"SLOTS", "SHARDS", "NODES"} {
				if got := string(c.do("CLUSTER", form).AppendTo(nil, 2)); strings.Contains(got, remote) != (movedTo == remote) {
					t.Errorf("CLUSTER %s: %q", form, got)
				}
			}
		}
		c.want("OK", "CONSISTENCY", "LOCAL_QUORUM")
		want(local)
		want(local, "AT", "QUORUM")
		c.want("OK", "CONSISTENCY", "READ", "LOCAL_ONE", "WRITE", "EACH_QUORUM")
		want(local)
		c.want("OK", "CONSISTENCY", "QUORUM")
		want(local, "AT", "LOCAL_ONE")
		want(remote)
	})
}
