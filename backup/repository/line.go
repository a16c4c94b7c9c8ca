package repository

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/backup/archive"
	"github.com/rondokv/rondo/datatype/object"
)

// Lineage is what a cluster knows of its past. See docs/design/backup.md#the-identity-of-a-cluster.
type Lineage struct {
	// Nodes are the members at the cluster's first backup, and the members of each running cluster that a restore has replaced by it.
	Nodes []object.NodeID `json:"nodes,omitempty"`
}

// maxLineageNodes limits Lineage.Nodes. Beyond it the oldest ids are dropped, which can only keep a backup from expiring.
const maxLineageNodes = 512

// With returns the lineage with more nodes.
func (l Lineage) With(nodes []object.NodeID) Lineage {
	more := slices.DeleteFunc(slices.Sorted(slices.Values(nodes)), func(id object.NodeID) bool { return slices.Contains(l.Nodes, id) })
	all := slices.Concat(l.Nodes, more)
	l.Nodes = all[max(len(all)-maxLineageNodes, 0):]
	return l
}

// Nodes returns the ids that tie a backup to its line.
func (b Backup) Nodes() []object.NodeID {
	nodes := slices.Clone(b.Lineage.Nodes)
	for _, m := range slices.Concat(b.Members, b.Missing) {
		nodes = append(nodes, m.Node)
	}
	return nodes
}

// AutomaticName returns the name of an automatic backup that begins at a time.
func AutomaticName(now time.Time) string { return "auto-" + now.UTC().Format("20060102T150405Z") }

var automaticName = regexp.MustCompile(`^auto-[0-9]{8}T[0-9]{6}Z$`)

// Automatic reports whether a cluster has made the backup by itself. A record of release 0.8 shows that only by its name.
func (b Backup) Automatic() bool { return !b.Manual && automaticName.MatchString(b.Name) }

// Line is the identity of a cluster, and of the clusters that it has replaced: the ids of their nodes. A node id is random, and no restore
// repeats it. Neither the name nor the id of a cluster would serve, because clusters with equal settings have both in common.
type Line map[object.NodeID]bool

// LineOf returns the line of a backup. Two backups are of one line if they have a node in common, or if other backups link them that way.
func LineOf(b Backup, all []Backup) Line {
	groups := make([][]object.NodeID, len(all))
	for i := range all {
		groups[i] = all[i].Nodes()
	}
	return linked(b.Nodes(), groups)
}

// linked returns some nodes, and the nodes of all groups that overlap with them, also through other groups. It takes over groups.
func linked(nodes []object.NodeID, groups [][]object.NodeID) Line {
	l := Line{}
	add := func(group []object.NodeID) {
		for _, id := range group {
			l[id] = true
		}
	}
	add(nodes)
	for before := 0; before != len(groups); {
		before = len(groups)
		groups = slices.DeleteFunc(groups, func(group []object.NodeID) bool {
			overlaps := l.overlaps(group)
			if overlaps {
				add(group)
			}
			return overlaps
		})
		slices.Reverse(groups) // a chain of backups takes two passes, from whichever end it begins
	}
	return l
}

func (l Line) overlaps(nodes []object.NodeID) bool {
	return slices.ContainsFunc(nodes, func(id object.NodeID) bool { return l[id] })
}

// Has reports whether a backup is of the line. A backup without a readable record is of no line.
func (l Line) Has(b Backup) bool { return l.overlaps(b.Nodes()) }

// nameLines sets Backup.Line. all is sorted, oldest first.
func nameLines(all []*stored) {
	backups := backupsOf(all)
	for _, newest := range slices.Backward(all) {
		if newest.Line != "" || len(newest.Members) == 0 {
			continue
		}
		line, name := LineOf(newest.Backup, backups), hexID(newest.Lineage.With(newest.Nodes()).Nodes[0])
		for _, s := range all {
			if line.Has(s.Backup) {
				s.Line = name
			}
		}
	}
}

// reportedNodes returns the ids that tie a report to its line.
func reportedNodes(report *archive.Report) []object.NodeID {
	nodes := []object.NodeID{report.Node}
	for id := range report.Members {
		nodes = append(nodes, id)
	}
	return nodes
}

// apart divides each archive that several clusters with one id have written. A cluster that is founded again with the settings of a lost
// cluster gets that cluster's id, and its writes must not continue the lost cluster's backups.
func apart(archives []*Archive, backups []Backup) (all []*Archive) {
	for _, joint := range archives {
		for rest := slices.Clone(joint.reports); len(rest) > 0; {
			var groups [][]object.NodeID
			for _, report := range rest {
				groups = append(groups, reportedNodes(report))
			}
			line := linked(groups[0], groups)
			ofLine := func(report *archive.Report) bool { return line[report.Node] }
			reports := slices.DeleteFunc(slices.Clone(rest), func(report *archive.Report) bool { return !ofLine(report) })
			rest = slices.DeleteFunc(rest, ofLine)
			if len(reports) == len(joint.reports) {
				all = append(all, joint)
				break
			}
			a := &Archive{Ring: joint.Ring, Reported: joint.Reported, Live: joint.Live, reports: reports, timeline: archive.NewTimeline(reports)}
			for _, b := range backups {
				if line.Has(b) {
					a.add(b)
				}
			}
			all = append(all, a)
		}
	}
	return all
}

// history is the finished backups of one line.
type history struct{ first, last Backup }

// describe returns the facts by which an operator recognises a cluster.
func (h history) describe() string {
	b := h.last
	return fmt.Sprintf("the cluster %s at %s, whose newest backup is %s, made at %s", b.Cluster, b.Members[0].Client, b.Name, b.Began.UTC().Format(time.RFC3339))
}

// historiesOf returns the lines of some backups, which are sorted oldest first.
func historiesOf(backups []Backup) (all []history) {
	for _, b := range backups {
		switch i := slices.IndexFunc(all, func(h history) bool { return h.last.Line == b.Line }); {
		case !b.Finished:
		case i < 0:
			all = append(all, history{b, b})
		default:
			all[i].last = b
		}
	}
	return all
}

// namesakes returns the lines that have the name of a backup's cluster, and had begun by the time of the query. A line counts although it
// lacks that time: the operator may mean a lost cluster, whose range has ended a little earlier than the operator thinks.
func (q Query) namesakes(b Backup, all []Backup) []history {
	return slices.DeleteFunc(historiesOf(all), func(h history) bool {
		return h.last.Line != b.Line && (h.last.Cluster != b.Cluster || !q.At.IsZero() && h.first.Began.After(q.At))
	})
}

// requireSole fails if Latest can mean several lines. Even a line that was restored from another line may be only its staging copy.
// running has the nodes of the cluster that asks, if any.
func (r *Repository) requireSole(lines []history, running []object.NodeID) error {
	if len(lines) < 2 {
		return nil
	}
	var choices strings.Builder
	for _, h := range lines {
		fmt.Fprintf(&choices, "\n%s@%s  %s", Latest, h.last.Line, h.describe())
		if linked(running, nil).Has(h.last) {
			choices.WriteString(" (this cluster)")
		}
	}
	return fmt.Errorf("%s has backups of several clusters. Name a backup, or write one of these names:%s", r.location, &choices)
}
