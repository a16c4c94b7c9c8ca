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

// firstGeneration names a node's first key. Generations count down, so a listing shows the newest key first.
const firstGeneration = 999_999_999_999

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

// listReports lists a directory of reports twice. If a bucket refuses deletes, it skips the superseded keys.
func (r *Repository) listReports(ctx context.Context, dir string) (nodes []*reportKeys, err error) {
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
			if seen++; seen <= 2*keptKeys || m[2] == "" {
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

// pruneReports deletes the superseded keys that their nodes have failed to delete, page by page. A bucket with retention has a key
// for every report.
func (r *Repository) pruneReports(ctx context.Context) error {
	list := func(fn func(objectstore.Entry) error) error {
		prefix, seen := "", 0
		return r.walk(ctx, reportsDir, "", func(e objectstore.Entry) (next string, _ error) {
			m := goodReportKey.FindStringSubmatch(e.Key)
			if m == nil || m[2] == "" {
				return "", nil
			}
			if m[1] != prefix {
				prefix, seen = m[1], 0
			}
			if seen++; seen <= keptKeys {
				return "", nil
			}
			return "", fn(e)
		})
	}
	return inBatches(list, func(batch []objectstore.Entry) error {
		_, err := r.removeOld(ctx, batch)
		return err
	})
}

// Reporter uploads the reports of one node. It is not safe for concurrent use.
type Reporter struct{ series series }

// Reporter continues the keys of a node. It also returns the stored report; nil if there is none, or if it is damaged.
func (r *Repository) Reporter(ctx context.Context, ring string, node object.NodeID) (*Reporter, *archive.Report, error) {
	nodes, err := r.listReports(ctx, reportsDir+"/"+ringDir(ring))
	s := series{repo: r, limit: maxVersions}
	i := slices.IndexFunc(nodes, func(k *reportKeys) bool { return k.prefix == reportPrefix(ring, node) })
	if i < 0 {
		return &Reporter{s}, nil, err
	}
	for _, e := range slices.Backward(nodes[i].generations) {
		generation, _ := strconv.ParseUint(goodReportKey.FindStringSubmatch(e.Key)[2], 10, 64) // it has only digits
		s.number, s.keys = firstGeneration-generation+1, append(s.keys, e.Key)
	}
	stored, _, err := r.newestReport(ctx, nodes[i])
	if errors.Is(err, ErrDamaged) || errors.Is(err, objectstore.ErrAbsent) {
		err = nil
	}
	return &Reporter{s}, stored, err
}

// Put replaces the report. It does not retry after a failure.
func (w *Reporter) Put(ctx context.Context, report *archive.Report) error {
	text, err := seal(report)
	if err != nil {
		return err
	}
	prefix := reportPrefix(report.Ring, report.Node)
	w.series.name = func(number uint64) string { return fmt.Sprintf("%s-%012d.json", prefix, firstGeneration-number) }
	// If the node is now of a new cluster, its last report for the former cluster must stay.
	w.series.keys = slices.DeleteFunc(w.series.keys, func(k string) bool { return !strings.HasPrefix(k, prefix) })
	return w.series.put(ctx, text)
}
