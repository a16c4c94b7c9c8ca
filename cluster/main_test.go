package cluster_test

import (
	"testing"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/test/clustertest"
)

func TestMain(m *testing.M) {
	cluster.CompleteForTest = clustertest.Complete
	m.Run()
}
