package testenv

import "testing"

// SkipPart reports a part that a test leaves out, as a skipped subtest. The test continues.
func SkipPart(t *testing.T, part, reason string) {
	t.Helper()
	t.Run(part, func(t *testing.T) { t.Skip(reason) })
}

// FullOnly runs a part of a test. With -short, it reports the part as skipped instead.
func FullOnly(t *testing.T, part string, run func()) {
	t.Helper()
	if testing.Short() {
		SkipPart(t, part, "runs only without -short")
		return
	}
	run()
}
