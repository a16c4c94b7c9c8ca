package restorer

import (
	"cmp"
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"os"
	"slices"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/merge"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
)

// source is a backup in a repository.
type source struct {
	repository.Backup
	repo     *repository.Repository
	point    *repository.Point // nil: no time was asked for
	members  []merge.Member
	coverage merge.Coverage
}

func (r *Restorer) find(ctx context.Context, req adminapi.RestoreRequest) (s source, err error) {
	var running []object.NodeID
	members, _ := r.running()
	for _, m := range members {
		running = append(running, object.NodeID(m.ID))
	}
	s.repo, err = repository.Open(ctx, req.From, r.o.Storage)
	switch {
	case err != nil:
	case req.At == nil:
		s.Backup, err = s.repo.FindFor(ctx, req.Name, running)
	default:
		q := repository.Query{At: *req.At, Name: req.Name, Running: running}
		if !req.Rename {
			q.Cluster = r.o.Name
		}
		s.point = new(repository.Point)
		s.Backup, *s.point, err = s.repo.FindAt(ctx, q)
	}
	if err != nil {
		return s, err
	}
	if s.members, err = merge.Remote(ctx, s.repo, s.Backup); errors.Is(err, repository.ErrKey) {
		return s, fmt.Errorf("%w, on every node", err)
	} else if err != nil {
		return s, err
	}
	s.coverage, err = merge.Survey(s.members)
	return s, err
}

// ring returns the ring of the backup; nil if it has none.
func (s source) ring() *ring.Document {
	if s.coverage.Document == nil {
		return nil
	}
	return s.coverage.Document.Document
}

// fits reports whether the backup's own ring could serve on the running nodes, with one member on each.
func (s source) fits(nodes int, founders []string) bool {
	return s.point == nil && nodes == len(s.members) && s.coverage.Majority && (s.coverage.Document != nil || len(founders) == 0)
}

// newShape returns the ring of the running nodes, with the partitions of the backup. running is nil for a node without a ring.
func (r *Restorer) newShape(s source, nodes []ring.Member, running *ring.Document) (*ring.Founding, error) {
	f := &ring.Founding{Name: r.o.Name, Members: nodes, Replicas: r.o.Replicas, Slots: r.o.PartitionSlots, Peers: r.o.Peers}
	if running != nil {
		f.Replicas, f.PerDC, f.Slots, f.Peers = running.Replicas, running.PerDC, running.Slots, running.Peers
	}
	for i := range nodes {
		if nodes[i].Leaving {
			return nil, errChanging
		}
	}
	// The restored nodes stop if they hear the cluster with this id. A backup without a ring needs an id that no cluster has.
	unused := sha256.Sum256([]byte(s.Ref()))
	f.Cluster = hex.EncodeToString(unused[:len(founding.ClusterID{})])
	if was := s.coverage.Document; was != nil {
		f.Cluster, f.Slots = was.Cluster, was.Slots // the tombstone of a flush belongs to a partition
	} else if s.point != nil {
		f.Slots = s.PartitionSlots
	}
	return f, nil
}

// reshapedRing returns the ring of a stepMerge, and the new id of each node. All nodes get the same result.
func reshapedRing(o order) (*founding.Document, map[object.NodeID]object.NodeID, error) {
	if o.Shape == nil {
		return nil, nil, errors.New("the request has no ring")
	}
	d, err := ring.Found(*o.Shape)
	if err != nil {
		return nil, nil, fmt.Errorf("place the backup's partitions on this cluster: %w", err)
	}
	d.Nearest, d.Rules = o.Nearest, nil // JSON has turned the absent rules into "null", except on the leading node
	return founding.Restored(founding.NewDocument(d), o.To)
}

// mergeShare prepares a store with this node's partitions of the new ring, and returns the node's new id.
func (r *Restorer) mergeShare(ctx context.Context, o order) (object.NodeID, error) {
	d, ids, err := reshapedRing(o)
	if err != nil {
		return 0, err
	}
	placed, ringErr := d.Ring()
	s, err := r.find(ctx, adminapi.RestoreRequest{From: o.Location, Name: o.Backup})
	var replay merge.Replay
	if err == nil && o.Point != nil {
		replay, err = merge.RemoteReplay(ctx, s.repo, s.Backup, *o.Point)
	}
	var later repository.LaterCatalog
	if err == nil {
		later, err = s.repo.LaterCatalog(ctx, s.Backup, o.Point)
	}
	if err := cmp.Or(ringErr, err); err != nil {
		return 0, err
	}
	self := ids[r.o.Self]
	err = r.o.Standby.Build(func(dir string) error {
		err := merge.Job{
			Dir: dir, Members: s.members, Replay: replay, PartitionSlots: d.Slots, Node: self, DiskReserve: r.o.DiskReserve(), Progress: r.progress,
			Wants: func(p ring.Partition) bool { return placed.Owns(p, ring.NodeID(self)) },
			Prepare: func(store *engine.Store) error {
				return errors.Join(r.o.Restoring.Check(store), r.o.Restoring.SaveStates(store), member.Restore(store, d, self, false))
			},
			Finish: func(store *engine.Store) error {
				changes, err := r.o.Restoring.Adopt(store, later.Records)
				if err != nil {
					return err
				}
				fitted, err := r.o.Fit(store, s.ring(), d.Document)
				r.warn(o, slices.Concat(later.Warnings, changes, fitted))
				return err
			},
		}.Run(ctx)
		size := bytesIn(engine.RowsPath(dir))
		r.progress(size, size)
		return err
	})
	if errors.Is(err, engine.ErrDiskFull) {
		err = fmt.Errorf("the node's share of the backup does not fit on its local disk. Restore onto more nodes or larger disks: %w", err)
	}
	return self, err
}

// bytesIn returns the size of the files in a directory. It is only displayed, so errors are ignored.
func bytesIn(dir string) (sum int64) {
	entries, _ := os.ReadDir(dir)
	for _, e := range entries {
		if info, err := e.Info(); err == nil {
			sum += info.Size()
		}
	}
	return sum
}
