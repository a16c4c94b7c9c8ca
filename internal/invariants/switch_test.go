package invariants

import (
	"os"
	"testing"
)

// The linker ignores a wrong name after -X. All assertions would then be off, and no other test would fail.
func TestScriptsSetTheSwitch(t *testing.T) {
	want := os.Getenv("ASSERTIONS")
	if want == "" {
		t.Skip("it needs the flags of .ci/gotest")
	}
	if Enabled != (want == "on") {
		t.Errorf("Enabled is %v with ASSERTIONS=%s", Enabled, want)
	}
}
