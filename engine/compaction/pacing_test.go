package compaction

import "testing"

func TestBackgroundWorkSpeedsUpBeforeWritersSlowDown(t *testing.T) {
	for sublevels := range L0Stop {
		duty := compactionDutyAt(sublevels)
		if duty <= 0 || duty > compactionDutyAt(sublevels+1) || FlushDelay(sublevels) > 0 && duty < 1 {
			t.Errorf("%d sublevels: compactions have a duty of %v, and flushes wait %v", sublevels, duty, FlushDelay(sublevels))
		}
	}
	for percent := range 100 {
		fill := float64(percent) / 100
		if duty := flushDutyAt(fill); duty <= 0 || CommitDelay(fill) > 0 && duty < 1 {
			t.Errorf("a buffer at %d%%: flushes have a duty of %v, and commits wait %v", percent, duty, CommitDelay(fill))
		}
	}
	if early, late := CommitDelay(0.96), CommitDelay(0.99); early == 0 || late <= early {
		t.Errorf("commits wait %v and then %v before the buffer is full", early, late)
	}
}

func TestShareGrowsWithBacklog(t *testing.T) {
	if got := shareAt(0.8, L0Compaction); got != usualShare {
		t.Errorf("without a backlog: %v", got)
	}
	if a, b := FlushDelay(L0Compaction), FlushDelay(L0Stop); a != 0 || b == 0 {
		t.Errorf("flushes wait %v without a backlog, %v with a full level 0", a, b)
	}
	if a, b := shareAt(1.2, 0), shareAt(0, L0Slow); a != urgentShare || b != urgentShare {
		t.Errorf("with a full buffer %v, and %v just before level 0 delays flushes", a, b)
	}
}

func TestReclaimerHurriesCompactions(t *testing.T) {
	p := NewPacer(Backlog{Level0: new(Level0), Urgent: func() bool { return false }}, func() int64 { return 0 }, 1)
	busy := spare{disk: 1}
	usual := p.compactionDutyWith(busy, 0)
	p.reclaiming.Store(true)
	if hurried := p.compactionDutyWith(busy, 0); usual != compactionDuty || hurried != reclaimDuty {
		t.Errorf("compactions get %v of the time, and %v for the reclaimer", usual, hurried)
	}
}

func TestWorkYieldsToTheDiskButKeepsUp(t *testing.T) {
	var p Pacer
	idle, busyDisk := spare{processor: 1, disk: 1}, spare{processor: 1}
	if fast, slow := scanDutyWith(idle), scanDutyWith(busyDisk); fast != 1 || slow != diskScanDuty {
		t.Errorf("scans get %v of the time, and %v at a busy disk", fast, slow)
	}
	if fast, slow := p.compactionDutyWith(idle, 0), p.compactionDutyWith(busyDisk, 0); fast != 1 || slow != compactionDuty {
		t.Errorf("compactions get %v of the time, and %v at a busy disk", fast, slow)
	}
	if duty := p.compactionDutyWith(busyDisk, L0Stop); duty != 1 {
		t.Errorf("with a full level 0, compactions get %v of the time at a busy disk", duty)
	}
}
