package repository

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/objectstore"
)

// catalogsDir has the copies of the catalog that the continuous backup uploads (docs/design/backup.md#the-catalog-in-the-archive).
const catalogsDir = "catalogs"

// goodCatalogKey has the groups node, time and checksum.
var goodCatalogKey = regexp.MustCompile(`^` + catalogsDir + `/[0-9a-f]{16}/([0-9a-f]{16})-([0-9a-f]{16})-([0-9a-f]{64})$`)

// catalogCopy is a node's catalog at one time.
type catalogCopy struct {
	objectstore.Entry
	node object.NodeID
	at   object.HLC
	sum  string
}

// PutCatalog encrypts and stores a node's catalog. It tries only once.
func (r *Repository) PutCatalog(ctx context.Context, report *archive.Report, now object.HLC, records *catalog.Snapshot) error {
	keys, err := r.keys.encrypter()
	if keys == nil && err == nil {
		err = r.requirePlain(ctx)
	}
	stored := records.Stored()
	if keys != nil && err == nil {
		stored, err = keys.EncryptBytes(stored)
	}
	if err != nil {
		return err
	}
	return r.writeOnce(ctx, fmt.Sprintf("%s/%s/%s-%016x-%s", catalogsDir, ringDir(report.Ring), hexID(report.Node), uint64(now), sumOf(stored)), stored)
}

// catalogCopies returns the copies of each node of a cluster, oldest first.
func (r *Repository) catalogCopies(ctx context.Context, ring string) (byNode [][]catalogCopy, _ error) {
	entries, err := r.list(ctx, catalogsDir+"/"+ringDir(ring))
	for _, e := range entries {
		m := goodCatalogKey.FindStringSubmatch(e.Key)
		if m == nil {
			continue
		}
		node, _ := strconv.ParseUint(m[1], 16, 64) // the pattern has checked both numbers
		at, _ := strconv.ParseUint(m[2], 16, 64)
		if len(byNode) == 0 || byNode[len(byNode)-1][0].node != object.NodeID(node) {
			byNode = append(byNode, nil)
		}
		byNode[len(byNode)-1] = append(byNode[len(byNode)-1], catalogCopy{e, object.NodeID(node), object.HLC(at), m[3]})
	}
	return byNode, err
}

// LaterCatalog is what the continuous backup adds to the catalog of a backup.
type LaterCatalog struct {
	Records  *catalog.Snapshot // nil: none
	Warnings []string
}

// LaterCatalog returns the newest users of a backup's line, so that no revoked credential returns. With a point, it also returns the
// settings and functions of that time.
func (r *Repository) LaterCatalog(ctx context.Context, b Backup, p *Point) (LaterCatalog, error) {
	backups, err := r.List(ctx)
	if err != nil {
		return LaterCatalog{}, err
	}
	line := LineOf(b, backups)
	rings := []string{b.Ring}
	for _, later := range backups {
		if line.Has(later) && later.sortTime().After(b.sortTime()) && !slices.Contains(rings, later.Ring) {
			rings = append(rings, later.Ring)
		}
	}
	m := catalogMerger{repo: r, base: b, merged: catalog.New(catalog.Options{})}
	for _, ring := range rings {
		byNode, err := r.copiesOfLine(ctx, ring, line)
		for _, copies := range byNode {
			m.addUsers(ctx, copies)
			if p != nil && ring == b.Ring {
				m.addUntil(ctx, copies, *p)
			}
		}
		if err := errors.Join(err, m.err); err != nil {
			return LaterCatalog{}, err
		}
	}
	return LaterCatalog{Records: m.merged.Snapshot(), Warnings: m.warnings}, nil
}

// copiesOfLine is catalogCopies without the nodes of another cluster that has the same id. The reports show the nodes that no backup names.
func (r *Repository) copiesOfLine(ctx context.Context, ring string, line Line) ([][]catalogCopy, error) {
	byNode, err := r.catalogCopies(ctx, ring)
	if err != nil || !slices.ContainsFunc(byNode, func(copies []catalogCopy) bool { return !line[copies[0].node] }) {
		return byNode, err
	}
	archives, _, err := r.archivesIn(ctx, reportsDir+"/"+ringDir(ring), nil)
	var joined []object.NodeID
	for _, a := range slices.DeleteFunc(apart(archives, nil), func(a *Archive) bool { return !scope{line: line}.hasArchive(a) }) {
		for _, report := range a.reports {
			joined = append(joined, reportedNodes(report)...)
		}
	}
	return slices.DeleteFunc(byNode, func(copies []catalogCopy) bool {
		return !line[copies[0].node] && !slices.Contains(joined, copies[0].node)
	}), err
}

// catalogMerger merges copies of a catalog. An unreadable copy must not prevent a restore, and the other nodes have usually uploaded the same records.
type catalogMerger struct {
	repo     *Repository
	base     Backup
	merged   *catalog.Catalog
	warnings []string
	err      error
}

func (m *catalogMerger) addUsers(ctx context.Context, copies []catalogCopy) {
	m.add(ctx, copies, func(kind catalog.Kind, _ catalog.Stamp) bool { return kind == catalog.Users || kind == catalog.Logins })
}

// addUntil adds the last copy before a point, and the changes that preceded the point but were uploaded after it.
func (m *catalogMerger) addUntil(ctx context.Context, copies []catalogCopy, p Point) {
	after := slices.IndexFunc(copies, func(c catalogCopy) bool { return c.at > p.Replayed.To })
	if after < 0 {
		after = len(copies)
	} else {
		m.add(ctx, copies[after:after+1], func(_ catalog.Kind, at catalog.Stamp) bool { return at < catalog.Stamp(p.Time().UnixNano()) })
	}
	m.add(ctx, copies[:after], func(catalog.Kind, catalog.Stamp) bool { return true })
}

// add merges the newest readable copy.
func (m *catalogMerger) add(ctx context.Context, copies []catalogCopy, wanted func(catalog.Kind, catalog.Stamp) bool) {
	for i := len(copies) - 1; i >= 0 && m.err == nil; i-- {
		records, err := m.repo.readCatalog(ctx, m.base, copies[i])
		if err == nil {
			m.err = m.merged.Merge(records, wanted)
			return
		}
		if !errors.Is(err, ErrDamaged) {
			m.err = err
		} else if len(m.warnings) == 0 {
			m.warnings = append(m.warnings, fmt.Sprintf("check the users and settings after the restore, because %v", err))
		}
	}
}

func (r *Repository) readCatalog(ctx context.Context, b Backup, c catalogCopy) (*catalog.Snapshot, error) {
	var stored []byte
	for tries := 0; sumOf(stored) != c.sum; tries++ {
		if tries == 2 {
			return nil, &damageError{c.Key, isDamaged}
		}
		err := objectstore.Retry(ctx, func() (err error) { stored, err = readUpTo(ctx, r.store, c.Key, c.Size+1); return err })
		if err != nil && !errors.Is(err, objectstore.ErrAbsent) {
			return nil, r.failed("read", c.Key, err)
		}
	}
	keys, err := r.keys.decrypter(ctx, b)
	if keys != nil {
		stored, err = io.ReadAll(keys.Decrypt(bytes.NewReader(stored)))
	}
	if errors.Is(err, encryption.ErrUnreadable) {
		return nil, &damageError{c.Key, "is encrypted for a key that " + r.keys.file + " lacks"}
	}
	if err != nil {
		return nil, err
	}
	records, err := catalog.Decode(stored)
	if err != nil {
		return nil, &damageError{c.Key, isDamaged}
	}
	return records, nil
}

// addOldCatalogs adds the copies that no kept or future backup needs. A node uploads only after a change, so its newest copy stays.
func (r *Repository) addOldCatalogs(ctx context.Context, plan *prunePlan, a *Archive, now time.Time) error {
	byNode, err := r.catalogCopies(ctx, a.Ring)
	from := a.neededFrom(plan.Kept)
	for _, copies := range byNode {
		for i, c := range copies[:len(copies)-1] {
			if next := copies[i+1]; next.at < from && now.Sub(next.Modified) > unclaimedAge {
				plan.catalogs = append(plan.catalogs, c.Key)
			}
		}
	}
	return err
}
