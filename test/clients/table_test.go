//go:build blackbox

package clients

import (
	"fmt"
	"slices"
	"strings"
)

// phaseTable shows each client's longest pause and errors in each phase.
func phaseTable(tr *traffic) string {
	rows := [][]string{slices.Concat([]string{"Client", "Pipelines"}, tr.phases)}
	for _, c := range tr.clients {
		all := c.ledger.Of(tr.phases...)
		row := []string{c.String(), fmt.Sprint(all.Calls)}
		for _, phase := range tr.phases {
			row = append(row, pauseCell(c.ledger.Of(phase)))
		}
		rows = append(rows, row)
	}
	return markdown(rows)
}

// faultList has the texts of all errors, and examples of lost and reordered pipelines.
func faultList(tr *traffic) string {
	var b strings.Builder
	for _, c := range tr.clients {
		for _, phase := range tr.phases {
			r := c.ledger.Of(phase)
			if r.Failed() > 0 {
				fmt.Fprintf(&b, "%s, %s: %s\n", c, phase, r.ErrorText())
			}
			if faults := slices.Concat(r.Lost, r.Reordered); len(faults) > 0 {
				fmt.Fprintf(&b, "%s, %s: %d lost, %d reordered, such as %s\n", c, phase, len(r.Lost), len(r.Reordered), faults[0])
			}
		}
	}
	return b.String()
}

// comparisonTable is the table of docs/benchmarks.md. A row covers all clients of a library.
func comparisonTable(libraries []library, rondo, control []*loadClient) string {
	rows := [][]string{{"Library", "Kill: Rondo", "Kill: Redis Cluster", "Other events: Rondo", "Other events: Redis Cluster"}}
	for _, l := range libraries {
		row := []string{l.name}
		for _, phases := range [][]string{{killed, down}, {returned, restarted, joined, left}} {
			for _, clients := range [][]*loadClient{rondo, control} {
				var sum Report
				for _, c := range clients {
					if c.library.name == l.name {
						row[0] = l.name + " " + c.version
						sum.Add(c.ledger.Of(phases...))
					}
				}
				row = append(row, pauseCell(sum))
			}
		}
		rows = append(rows, row)
	}
	return markdown(rows)
}

// pauseCell is the longest pause, with the numbers of the faults that occurred.
func pauseCell(r Report) string {
	cell := fmt.Sprintf("%.1f s", r.Pause.Seconds())
	count := func(n int, fault string) {
		if n > 0 {
			cell += fmt.Sprintf(", %d %s", n, fault)
		}
	}
	count(r.Failed(), "failed")
	count(len(r.Lost), "lost")
	count(len(r.Reordered), "reordered")
	count(r.Repeated, "repeated")
	return cell
}

// markdown formats a table whose first row is the header.
func markdown(rows [][]string) string {
	var b strings.Builder
	for i, row := range rows {
		fmt.Fprintf(&b, "| %s |\n", strings.Join(row, " | "))
		if i == 0 {
			fmt.Fprintf(&b, "|%s\n", strings.Repeat("---|", len(row)))
		}
	}
	return b.String()
}
