package testenv

import (
	"os"
	"os/exec"
	"syscall"
	"testing"
	"time"
)

// Tool returns the path of a program in PATH. Without the program, it calls Missing.
func Tool(t testing.TB, name string) string {
	t.Helper()
	path, err := exec.LookPath(name)
	if err != nil {
		Missing(t, name)
	}
	return path
}

// Server returns the path in an environment variable, such as REDIS_8. If the variable is empty, it calls Missing.
func Server(t testing.TB, variable string) string {
	t.Helper()
	path := os.Getenv(variable)
	if path == "" {
		Missing(t, "the path of a server in "+variable)
	}
	return path
}

// Missing skips a test whose requirement the machine does not meet. With REQUIRE_TOOLS=1, as in CI, the test fails instead.
func Missing(t testing.TB, requirement string) {
	t.Helper()
	if os.Getenv("REQUIRE_TOOLS") == "1" {
		t.Fatalf("needs %s, and REQUIRE_TOOLS=1 forbids a skip", requirement)
	}
	t.Skipf("needs %s", requirement)
}

// InVirtualTime reports whether the caller runs inside synctest.Test, whose times have no monotonic reading.
func InVirtualTime() bool {
	now := time.Now()
	return now == now.Round(0) //nolint:staticcheck // unlike Equal, == also compares the monotonic reading, which Round removes
}

// CPUTime returns the processor time that the process uses while fn runs. Unlike wall time, it excludes the wait for a processor.
// The test must not be parallel.
func CPUTime(t testing.TB, fn func()) time.Duration {
	t.Helper()
	used := func() time.Duration {
		var u syscall.Rusage
		if err := syscall.Getrusage(syscall.RUSAGE_SELF, &u); err != nil {
			t.Fatal(err)
		}
		return time.Duration(u.Utime.Nano() + u.Stime.Nano())
	}
	before := used()
	fn()
	return used() - before
}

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

// Python returns the Python in REDIS_PYTHON, which has the libraries of .ci/requirements.txt. If the variable is empty, it calls Missing.
func Python(t testing.TB) string {
	t.Helper()
	path := os.Getenv("REDIS_PYTHON")
	if path == "" {
		Missing(t, "a Python with redis-py in REDIS_PYTHON (.ci/tools redis-py)")
	}
	return path
}
