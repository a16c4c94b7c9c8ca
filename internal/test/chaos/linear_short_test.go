//go:build blackbox

package chaos

import (
	"os"
	"slices"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// TestShortLinearHistory is the short form of TestLinear: three nodes go through a kill, a pause and a split.
func TestShortLinearHistory(t *testing.T) {
	if os.Getenv(apartVariable) == "" {
		harness.Missing(t, "network namespaces (root, ip, nsenter)")
	}
	chosen := []string{"kill", "pause", "full split"}
	r := newLinearRun(t, 3, "LINEAR")
	r.record(func() {
		for _, f := range slices.Concat(aimedFaults()...) {
			if slices.Contains(chosen, f.name) {
				r.inject(f)
			}
		}
	})
	if r.violations > 0 {
		t.Fatalf("%d histories violate LINEAR", r.violations)
	}
	disturbed := 0
	for _, name := range chosen {
		counts := r.rec.byFault[name]
		disturbed += counts.disturbed
		if counts.by[OK] <= len(r.subjects)/len(chosen) { // the audits alone read fewer keys
			t.Errorf("only %d operations succeeded around the fault %q", counts.by[OK], name)
		}
	}
	if disturbed == 0 {
		t.Error("no client noticed a fault")
	}
}
