package engine

import "testing"

func TestBackgroundWorkSpeedsUpBeforeWritersSlowDown(t *testing.T) {
	for sublevels := range l0Stop {
		duty := compactionDutyAt(sublevels)
		if duty <= 0 || duty > compactionDutyAt(sublevels+1) || flushDelay(sublevels) > 0 && duty < 1 {
			t.Errorf("%d sublevels: compactions have a duty of %v, and flushes wait %v", sublevels, duty, flushDelay(sublevels))
		}
	}
	for percent := range 100 {
		fill := float64(percent) / 100
		if duty := flushDutyAt(fill); duty <= 0 || commitDelay(fill) > 0 && duty < 1 {
			t.Errorf("a buffer at %d%%: flushes have a duty of %v, and commits wait %v", percent, duty, commitDelay(fill))
		}
	}
	if early, late := commitDelay(0.96), commitDelay(0.99); early == 0 || late <= early {
		t.Errorf("commits wait %v and then %v before the buffer is full", early, late)
	}
}
