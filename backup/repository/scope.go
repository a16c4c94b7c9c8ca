package repository

import (
	"slices"
	"strings"
	"unicode"

	"github.com/rondokv/rondo/backup/archive"
)

// scope is the part of a repository that a prune may change. The zero scope is the whole repository.
type scope struct {
	line    Line
	pattern string // see patternOf; empty: only automatic backups are deleted
}

// scopeOf returns the scope of Policy.Owner.
func scopeOf(owner *Backup, all []*stored) scope {
	if owner == nil {
		return scope{}
	}
	return scope{LineOf(*owner, backupsOf(all)), patternOf(owner.Name)}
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
	return s.has(b) && (s.line == nil || !b.Finished || b.Automatic() || patternOf(b.Name) == s.pattern)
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
