// Package script_test tests Lua scripts and functions through a whole server or cluster.
package script_test

import (
	"testing"

	"github.com/rondokv/rondo/test/servertest"
)

func TestMain(m *testing.M) { servertest.Main(m) }
