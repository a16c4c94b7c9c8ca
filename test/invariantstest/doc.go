// Package invariantstest tests that assertions fail.
package invariantstest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/invariants"
)

// Breaks runs a subtest in which f must fail the assertion whose message contains a text. It is skipped if the assertions are off.
func Breaks(t *testing.T, text string, f func(*testing.T)) {
	t.Helper()
	t.Run(text, func(t *testing.T) {
		if !invariants.Enabled {
			t.Skip("it needs the assertions, which .ci/gotest turns on")
		}
		defer func() {
			if got := fmt.Sprint(recover()); !strings.HasPrefix(got, "broken invariant: ") || !strings.Contains(got, text) {
				t.Errorf("the panic is %s", got)
			}
		}()
		f(t)
	})
}
