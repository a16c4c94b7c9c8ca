package restorer

import (
	"context"
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/moment"
)

// choice returns the source of a request. With the latest time, the operator means to lose no write of this cluster. So if the cluster has
// keys, choice waits until the range has passed the time of the request, or else refuses.
func (r *Restorer) choice(ctx context.Context, req adminapi.RestoreRequest) (source, error) {
	core, _ := r.o.Serving()
	asked := time.UnixMilli(core.NowMillis())
	s, err := r.find(ctx, req)
	if err != nil || req.At == nil || !req.At.IsZero() || !req.Replace {
		return s, err
	}
	if hasKeys, err := r.probeKeys(); err != nil || !hasKeys {
		return s, err
	}
	patience := adminapi.LatestTimeout
	if s.Cluster == r.o.Name && !r.o.Continuous() { // nothing will be uploaded
		patience = 0
	}
	err = moment.AwaitEnd(ctx, asked, patience, func() (_ time.Time, err error) {
		s, err = r.find(ctx, req)
		return s.point.Time(), err
	})
	return s, err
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
