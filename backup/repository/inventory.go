package repository

import (
	"context"
	"strings"
	"time"

	"github.com/rondokv/rondo/objectstore"
)

// Inventory is the state of a repository, as far as a schedule needs it.
type Inventory struct {
	Backups  []Backup             // as List returns them
	Reported map[string]time.Time // by Backup.Ring: when a node last wrote its report, by the storage's clock
}

// Inventory reads no reports, and lists neither files nor segments.
func (r *Repository) Inventory(ctx context.Context) (s Inventory, err error) {
	if s.Backups, err = r.List(ctx); err != nil {
		return s, err
	}
	nodes, err := r.listReports(ctx, reportsDir)
	var reports []objectstore.Entry
	for _, k := range nodes {
		reports = append(append(reports, k.generations...), k.fixed...)
	}
	s.Reported = map[string]time.Time{}
	for _, b := range s.Backups {
		prefix := reportsDir + "/" + ringDir(b.Ring) + "/"
		for _, e := range reports {
			if strings.HasPrefix(e.Key, prefix) && e.Modified.After(s.Reported[b.Ring]) {
				s.Reported[b.Ring] = e.Modified
			}
		}
	}
	return s, err
}
