package driver

import (
	"context"
	"time"

	"github.com/rondokv/rondo/engine/object"
)

// ArchiveStatus describes the continuous backup, as one node sees it.
type ArchiveStatus struct {
	// Until is how far the repository knows this node's writes to be archived. It is at least the time at which this life's uploads began.
	Until object.HLC
	// Baseless says that no backup has begun a range. Ended says that the newest range takes no more writes.
	Baseless, Ended bool
	// Failure is the error of the latest upload, or nil.
	Failure error
}

// Status does not wait for the repository.
func (a *Archive) Status() ArchiveStatus {
	a.mu.Lock()
	defer a.mu.Unlock()
	s := ArchiveStatus{Until: a.published, Failure: a.uploadErr}
	if c := a.coverage; c != nil {
		s.Ended = c.Until < a.report.Dropped || !c.Growing && c.Until != 0 // the other replicas may have kept what this node has dropped
		s.Baseless = !c.Growing && !s.Ended
	}
	return s
}

// covered reports whether a range is known to grow with this node's present period.
func (a *Archive) covered() bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	c, r := a.coverage, a.report
	return c != nil && c.Growing && r.Open && c.Until >= r.Vouched[len(r.Vouched)-1].From
}

// coveredPauses is how many pauses pass between two looks at a range that grows.
const coveredPauses = 20

// BackedUp says that a backup has finished, which may have begun a range. It does not block.
func (a *Archive) BackedUp() { notify(a.backedUp) }

// watchCoverage reads the state of the newest range, which no node knows by itself. A look reads all reports, so its pause grows with the cluster.
func (a *Archive) watchCoverage(ctx context.Context) {
	for i := 1; ; i++ {
		select {
		case <-time.After(uploadPause * time.Duration(1+len(a.Core.Ring().Members())/4)):
		case <-a.backedUp:
		case <-ctx.Done():
			return
		}
		a.uploading.Lock()
		repo := a.repo
		a.uploading.Unlock()
		if repo == nil || a.covered() && i%coveredPauses != 0 {
			continue
		}
		if c, err := repo.Coverage(ctx, a.current().Ring); err == nil { // the uploads report an outage
			a.mu.Lock()
			a.coverage = &c
			a.mu.Unlock()
		}
	}
}
