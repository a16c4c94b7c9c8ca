//go:build blackbox

package manual

import (
	"os"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }
