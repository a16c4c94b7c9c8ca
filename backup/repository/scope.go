package repository

import (
	"fmt"
	"slices"
	"strconv"
	"strings"
	"unicode"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
)

// scope is the part of a repository that a prune may change. The zero scope is the whole repository.
type scope struct {
	line    Line
	owned   bool   // of the finished backups, only those that are automatic or have the pattern are deleted
	pattern string // see patternOf
}

// scopeOf returns the scope of a policy. Every prune passes here, so no prune selects backups of a cluster that its caller has not meant.
func (r *Repository) scopeOf(p Policy, all []Backup) (scope, error) {
	lines := historiesOf(all)
	switch {
	case p.Owner != nil:
		return scope{line: LineOf(*p.Owner, all), owned: true, pattern: patternOf(p.Owner.Name)}, nil
	case p.Cluster != "":
		id, err := strconv.ParseUint(p.Cluster, 16, 64)
		line := LineOf(Backup{Members: []Member{{Node: object.NodeID(id)}}}, all)
		if err != nil || p.selectsByRule() && !slices.ContainsFunc(all, line.Has) {
			return scope{}, r.askForCluster(fmt.Sprintf("no backup of a cluster with the id %q", p.Cluster), lines)
		}
		return scope{line: line}, nil
	case !p.selectsByRule(), len(lines) == 0:
	case len(lines) > 1:
		return scope{}, r.askForCluster("backups of several clusters", lines)
	case p.Caller != "" && p.Caller != lines[0].last.Cluster:
		return scope{}, r.askForCluster("no backup of a cluster named "+p.Caller, lines)
	case p.CallerNode != 0 && !LineOf(Backup{Members: []Member{{Node: p.CallerNode}}}, all).Has(lines[0].last):
		return scope{}, r.askForCluster("no backup of the node that the settings describe", lines)
	}
	return scope{}, nil
}

// askForCluster returns the error of a prune that cannot tell which cluster is meant.
func (r *Repository) askForCluster(found string, lines []history) error {
	var choices strings.Builder
	for _, h := range lines {
		fmt.Fprintf(&choices, "\n--cluster %s  %s", h.last.Line, h.describe())
	}
	return fmt.Errorf("nothing was deleted, because %s has %s. Name the cluster to prune:%s", r.location, found, &choices)
}

// patternOf returns what the names of one job's backups have in common.
func patternOf(name string) string {
	return strings.Map(func(c rune) rune {
		if unicode.IsDigit(c) {
			return '0'
		}
		return c
	}, name)
}

// has reports whether the prune may change a backup. The remains of an interrupted prune have no record, and belong to every scope.
func (s scope) has(b Backup) bool { return s.line == nil || len(b.Members) == 0 || s.line.Has(b) }

// deletes reports whether the prune may delete a backup.
func (s scope) deletes(b Backup) bool {
	ofOwner := !b.Finished || b.Automatic() || patternOf(b.Name) == s.pattern
	return s.has(b) && (!s.owned || ofOwner)
}

// hasArchive reports whether the prune may delete segments of an archive.
func (s scope) hasArchive(a *Archive) bool {
	return s.line == nil || slices.ContainsFunc(a.reports, func(report *archive.Report) bool { return s.line.overlaps(reportedNodes(report)) })
}

// endRange lets no range begin at a backup that has expired but stays, so that it does not keep all later segments for ever.
// Every release reads the new record like that of a backup which is older than the continuous backup.
func (plan *prunePlan) endRange(s *stored) {
	if s.Taken != (archive.Period{}) {
		s.Taken = archive.Period{}
		plan.rangeless = append(plan.rangeless, s.Backup)
	}
}
