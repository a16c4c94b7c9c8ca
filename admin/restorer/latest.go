package restorer

import (
	"context"
	"fmt"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/moment"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	// growingLag is the greatest age at which the end of a range may still be moving.
	growingLag = 2 * time.Minute
	// latestPoll is the pause between two looks at that end.
	latestPoll = 2 * time.Second
)

// choice returns the source of a request. With the latest time, the operator means to lose no write of this cluster. So if the cluster has
// keys, choice waits until the range has passed the time of the request, or else refuses.
func (r *Restorer) choice(ctx context.Context, req adminapi.RestoreRequest) (source, error) {
	core, _ := r.o.Serving()
	asked, began := time.UnixMilli(core.NowMillis()), time.Now()
	s, err := r.find(ctx, req)
	if err != nil || req.At == nil || !req.At.IsZero() || !req.Replace || s.Cluster != r.o.Name {
		return s, err
	}
	hasKeys, err := r.probeKeys()
	for err == nil && hasKeys && !s.point.Time().After(asked) {
		switch end := s.point.Time(); {
		case !r.o.Continuous():
			return s, newerWritesError(end, "They are not uploaded, because backup.continuous is off")
		case asked.Sub(end) > growingLag || time.Since(began) > adminapi.LatestTimeout:
			return s, newerWritesError(end, "See rondo status")
		}
		if err = stdx.Sleep(ctx, latestPoll); err == nil {
			s, err = r.find(ctx, req)
		}
	}
	return s, err
}

func newerWritesError(end time.Time, cause string) error {
	return fmt.Errorf("the latest restorable time is %[1]s, but this cluster may have newer writes, which the restore would delete for good. "+
		"%[2]s. To go back to that time anyway, give --at %[1]s", moment.Format(end), cause)
}

// probeKeys reports whether some member has keys. It fails if no restore can begin.
func (r *Restorer) probeKeys() (bool, error) {
	probe := order{Step: stepProbe, ID: "keys"}
	if _, d := r.running(); d != nil {
		probe.Epoch = uint64(d.Epoch)
	}
	if r.probe(probe) == nil {
		return false, nil
	}
	probe.Replace = true
	return true, r.probe(probe)
}
