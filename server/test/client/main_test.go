// Package client_test tests the features of a connection: ACL, admin commands, INFO, Pub/Sub, keyspace notifications and tracking.
package client_test

import (
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
