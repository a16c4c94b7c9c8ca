package cluster

import (
	"testing"
	"testing/synctest"

	"github.com/rondokv/rondo/cluster/dynamo"
)

// Without a workspace, each partition would keep buffers of its own.
func TestMaintenanceBorrowsAWorkspace(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		p := &newTestCluster(t, 1, 1).nodes[0].partitions[0]
		p.mu.Lock()
		defer p.mu.Unlock()
		locked, during := lockedPartition{p: p}, false
		locked.Step(func(dynamo.Time) { during = p.core.Borrowing() })
		if after := p.core.Borrowing(); !during || after {
			t.Errorf("the partition has a workspace during the step: %v, and after it: %v", during, after)
		}
	})
}
