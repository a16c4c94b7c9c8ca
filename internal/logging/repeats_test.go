package logging

import (
	"fmt"
	"testing"
	"testing/synctest"
	"time"
)

func TestRepeats(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var r Repeats
		expect := func(subject string, want bool, wantLeftOut int) {
			t.Helper()
			if got, leftOut := r.Admit(subject); got != want || leftOut != wantLeftOut {
				t.Errorf("Admit(%q) = %v, %d, want %v, %d", subject, got, leftOut, want, wantLeftOut)
			}
		}
		for i := range 3 {
			expect("a", i == 0, 0)
			expect("b", i == 0, 0)
		}
		r.Forget("b")
		expect("b", true, 0)
		time.Sleep(window)
		expect("a", true, 2)
		expect("a", false, 0)
		for i := range 2 * maxKinds {
			expect(fmt.Sprint(i), true, 0)
		}
		if len(r.subjects) > maxKinds {
			t.Errorf("%d subjects are remembered", len(r.subjects))
		}
	})
}
