//go:build blackbox

package bigdata

import (
	"os"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }
