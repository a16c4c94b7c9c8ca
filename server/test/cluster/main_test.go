// Package cluster_test tests what clients see of a cluster: routing, consistency levels, transactions, overload and the failure of nodes.
package cluster_test

import (
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
