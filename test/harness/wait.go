package harness

import (
	"fmt"
	"testing"
	"time"
)

// Patience is a deadline against a hang.
const Patience = 3 * time.Minute

// Must ends the test unless err is nil.
func Must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

// Retry repeats try until it succeeds or the limit has passed, and returns its last result. The pauses grow from 10 to 200 ms.
func Retry(limit time.Duration, try func() error) error {
	for began := time.Now(); ; time.Sleep(min(10*time.Millisecond+time.Since(began)/10, 200*time.Millisecond)) {
		if err := try(); err == nil || time.Since(began) >= limit {
			return err
		}
	}
}

// Eventually is like Retry, but ends the test if the goal is not reached.
func Eventually(t testing.TB, limit time.Duration, goal string, try func() error) {
	t.Helper()
	if err := Retry(limit, try); err != nil {
		t.Fatalf("waited %v for %q: %v", limit, goal, err)
	}
}

// Until is like Eventually, for a condition without an explanation.
func Until(t testing.TB, limit time.Duration, goal string, done func() bool) {
	t.Helper()
	Eventually(t, limit, goal, func() error { return Unless(done(), "it has not happened") })
}

// Unless returns an error unless ok is true.
func Unless(ok bool, format string, args ...any) error {
	if ok {
		return nil
	}
	return fmt.Errorf(format, args...)
}
