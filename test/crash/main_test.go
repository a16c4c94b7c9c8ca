//go:build blackbox

package crash

import (
	"os"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }
