// Package command_test tests the commands on keys through a whole server: their replies, which it compares with those of Redis, and their cost.
package command_test

import (
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
