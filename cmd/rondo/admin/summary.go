package admin

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// The status of a large cluster has at most so many rows in each table, and so many nodes in a sentence.
const mostRows, mostNamed = 10, 3

// summaryText replaces the table of all members in a large cluster. It shows the racks, and the members that need attention.
func summaryText(p *adminapi.Ring) string {
	racks := p.Racks()
	var noted []adminapi.Member
	for _, r := range racks {
		if !r.Down() { // the row of such a rack says enough
			noted = append(noted, r.Members...)
		}
	}
	noted = slices.DeleteFunc(noted, func(m adminapi.Member) bool { return urgencyOf(p, &m) == routine })
	slices.SortFunc(noted, func(a, b adminapi.Member) int {
		return cmp.Or(cmp.Compare(urgencyOf(p, &b), urgencyOf(p, &a)), cmp.Compare(b.PartitionsLeft, a.PartitionsLeft), compareNames(a.Name, b.Name))
	})
	text, all := racksTable(racks), fmt.Sprintf("--wide lists all %d nodes\n", len(p.Members))
	if len(noted) == 0 {
		return text + all
	}
	if len(noted) > mostRows {
		noted, all = noted[:mostRows], fmt.Sprintf("and %d more with a fault or a move; %s", len(noted)-mostRows, all)
	}
	return text + "\n" + membersTable(noted, false) + all
}

// urgency says how much a member needs the operator's attention.
type urgency int

const (
	routine urgency = iota
	moving
	leaving
	faulty
	absent
)

func urgencyOf(p *adminapi.Ring, m *adminapi.Member) urgency {
	switch {
	case !m.Alive:
		return absent
	case memberState(m) != "up", m.Unwritable != "", m.Damaged, m.ClosedPartitions > 0, m.TimeUnconfirmed:
		return faulty
	case m.Leaving, m.Departing:
		return leaving
	case m.MovesEpoch == p.Epoch && m.PartitionsLeft > 0:
		return moving
	}
	return routine
}

// racksTable has a row for each rack. Of too many racks, it keeps those with the most nodes down, and adds up the rest.
func racksTable(racks []adminapi.Rack) string {
	racks = slices.Clone(racks)
	slices.SortStableFunc(racks, func(a, b adminapi.Rack) int { return compareNames(a.Name, b.Name) })
	if len(racks) > mostRows {
		down := func(r adminapi.Rack) int { return len(r.Members) - countAlive(r.Members) }
		slices.SortStableFunc(racks, func(a, b adminapi.Rack) int { return cmp.Compare(down(b), down(a)) })
		rest := adminapi.Rack{Name: fmt.Sprintf("(%d more)", len(racks)-mostRows+1)}
		for _, r := range racks[mostRows-1:] {
			rest.Members = append(rest.Members, r.Members...)
		}
		racks = append(racks[:mostRows-1], rest)
	}
	table := "RACK\tNODES\tALIVE\tVERSION\tKEYS\tDISK\tSHARE\tMOVES\n"
	for _, r := range racks {
		table += rackRow(r)
	}
	return cli.Aligned(table)
}

func countAlive(members []adminapi.Member) (alive int) {
	for i := range members {
		alive += b2i(members[i].Alive)
	}
	return alive
}

// rackRow adds up the figures of a rack's members.
func rackRow(r adminapi.Rack) string {
	var sum adminapi.Member
	var versions []string
	for _, m := range r.Members {
		sum.Share += m.Share
		sum.PartitionsDone += m.PartitionsDone
		sum.PartitionsLeft += m.PartitionsLeft
		sum.BytesDone += m.BytesDone
		if m.Usage != nil {
			before := cmp.Or(sum.Usage, new(adminapi.Usage))
			sum.Usage = &adminapi.Usage{Keys: before.Keys + m.Usage.Keys, Bytes: before.Bytes + m.Usage.Bytes}
		}
		if m.Version != "" {
			versions = append(versions, versionText(m.Version, false))
		}
	}
	slices.Sort(versions)
	keys, disk := usageTexts(sum.Usage)
	return fmt.Sprintf("%s\t%d\t%d\t%s\t%s\t%s\t%.1f%%\t%s\n", cli.OrDash(r.Name), len(r.Members), countAlive(r.Members),
		cli.OrDash(strings.Join(slices.Compact(versions), ", ")), keys, disk, 100*sum.Share, movesText(&sum))
}

// listText joins phrases about nodes. In a large cluster, it only counts most of them.
func listText(p *adminapi.Ring, phrases []string) string {
	if p.Large() && len(phrases) > mostNamed+1 {
		return fmt.Sprintf("%s and %d more", strings.Join(phrases[:mostNamed], ", "), len(phrases)-mostNamed)
	}
	return strings.Join(phrases, ", ")
}
