package repository

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

const (
	// maxVersions is how often one key is written. A bucket with versioning keeps every write, and S3 servers limit the versions of a key.
	maxVersions = 100
	// keptReports is how many keys of a node's report stay. A reader may have listed the older key just before the newer key appeared.
	keptReports = 2
	// firstGeneration names a node's first key. Generations count down, so a listing shows the newest key first.
	firstGeneration = 999_999_999_999
)

// goodReportKey has the groups node and generation. The key of release 0.7 has no generation.
var goodReportKey = regexp.MustCompile(`^(` + reportsDir + `/[0-9a-f]{16}/[0-9a-f]{16})(?:-([0-9]{12}))?\.json$`)

func reportPrefix(ring string, node object.NodeID) string {
	return reportsDir + "/" + ringDir(ring) + "/" + hexID(node)
}

// reportKeys are the listed keys of one node's report.
type reportKeys struct {
	prefix      string
	generations []objectstore.Entry // newest first
	fixed       []objectstore.Entry // the key of release 0.7, if it is there
}

// listReports lists a directory of reports twice. If a bucket refuses deletes, it skips the superseded keys unless all is set.
func (r *Repository) listReports(ctx context.Context, dir string, all bool) (nodes []*reportKeys, err error) {
	const skipAt = 1000 // skipping costs a request, as does a page
	var entries []objectstore.Entry
	for range 2 {
		prefix, seen := "", 0
		err := r.walk(ctx, dir, "", func(e objectstore.Entry) (next string, _ error) {
			m := goodReportKey.FindStringSubmatch(e.Key)
			if m == nil {
				return "", nil
			}
			if m[1] != prefix {
				prefix, seen = m[1], 0
			}
			if seen++; all || seen <= 2*keptReports || m[2] == "" {
				entries = append(entries, e)
			} else if seen == skipAt {
				return prefix + "-~", nil
			}
			return "", nil
		})
		if err != nil {
			return nil, err
		}
	}
	slices.SortFunc(entries, func(a, b objectstore.Entry) int {
		return cmp.Or(cmp.Compare(a.Key, b.Key), b.Modified.Compare(a.Modified))
	})
	for _, e := range slices.CompactFunc(entries, func(a, b objectstore.Entry) bool { return a.Key == b.Key }) {
		m := goodReportKey.FindStringSubmatch(e.Key)
		if len(nodes) == 0 || nodes[len(nodes)-1].prefix != m[1] {
			nodes = append(nodes, &reportKeys{prefix: m[1]})
		}
		if k := nodes[len(nodes)-1]; m[2] == "" {
			k.fixed = append(k.fixed, e)
		} else {
			k.generations = append(k.generations, e)
		}
	}
	return nodes, nil
}

// newestReport returns a node's report, and when it was written. The key of release 0.7 is the newer key if the node has gone back to 0.7.
func (r *Repository) newestReport(ctx context.Context, k *reportKeys) (newest *archive.Report, written time.Time, err error) {
	for _, e := range k.generations {
		if newest, err = r.readReport(ctx, e.Key); !errors.Is(err, objectstore.ErrAbsent) {
			written = e.Modified
			break
		}
	}
	for _, e := range k.fixed {
		switch fixed, failure := r.readReport(ctx, e.Key); {
		case err != nil && !errors.Is(err, objectstore.ErrAbsent):
		case newest == nil, failure == nil && fixed.Observed() > newest.Observed():
			return fixed, e.Modified, failure
		case failure != nil && !errors.Is(failure, ErrDamaged):
			return nil, written, failure
		}
	}
	return newest, written, err
}

func (r *Repository) readReport(ctx context.Context, key string) (*archive.Report, error) {
	report := archive.NewReport("", 0)
	if err := r.readSealed(ctx, key, report); err != nil {
		return nil, err
	}
	if !strings.HasPrefix(key, reportPrefix(report.Ring, report.Node)) {
		return nil, &damageError{key, isDamaged}
	}
	return report, nil
}

// addOldReports adds the superseded keys that their nodes have failed to delete.
func (r *Repository) addOldReports(ctx context.Context, plan *prunePlan) error {
	nodes, err := r.listReports(ctx, reportsDir, true)
	for _, k := range nodes {
		for _, e := range k.generations[min(keptReports, len(k.generations)):] {
			plan.reports = append(plan.reports, e.Key)
		}
	}
	return err
}

// Reporter uploads the reports of one node. It is not safe for concurrent use.
type Reporter struct {
	repo       *Repository
	generation uint64   // of the key that Put writes
	writes     int      // of that key, including the failed writes, which may have left a version
	keys       []string // that exist, oldest first
}

// Reporter continues the keys of a node. It also returns the stored report; nil if there is none, or if it is damaged.
func (r *Repository) Reporter(ctx context.Context, ring string, node object.NodeID) (*Reporter, *archive.Report, error) {
	nodes, err := r.listReports(ctx, reportsDir+"/"+ringDir(ring), false)
	w := &Reporter{repo: r, generation: firstGeneration}
	i := slices.IndexFunc(nodes, func(k *reportKeys) bool { return k.prefix == reportPrefix(ring, node) })
	if i < 0 {
		return w, nil, err
	}
	for _, e := range slices.Backward(nodes[i].generations) {
		generation, _ := strconv.ParseUint(goodReportKey.FindStringSubmatch(e.Key)[2], 10, 64) // it has only digits
		w.generation, w.keys = generation-1, append(w.keys, e.Key)
	}
	stored, _, err := r.newestReport(ctx, nodes[i])
	if errors.Is(err, ErrDamaged) || errors.Is(err, objectstore.ErrAbsent) {
		err = nil
	}
	return w, stored, err
}

// Put replaces the report. It tries only once.
func (w *Reporter) Put(ctx context.Context, report *archive.Report) error {
	text, err := seal(report)
	if err != nil {
		return err
	}
	if w.writes++; w.writes > maxVersions {
		w.generation, w.writes = w.generation-1, 1
	}
	prefix := reportPrefix(report.Ring, report.Node)
	key := fmt.Sprintf("%s-%012d.json", prefix, w.generation)
	if err := w.repo.writeOnce(ctx, key, text); err != nil {
		return err
	}
	// If the node is now of a new cluster, its last report for the former cluster must stay.
	if w.keys = slices.DeleteFunc(w.keys, func(k string) bool { return !strings.HasPrefix(k, prefix) }); !slices.Contains(w.keys, key) {
		w.keys = append(w.keys, key)
	}
	for ; len(w.keys) > keptReports; w.keys = w.keys[1:] {
		_ = w.repo.store.Remove(ctx, w.keys[0]) // or a prune does
	}
	return nil
}
