package benchreport

import (
	"strings"
)

// commandsBlock has a row for each command. REQUIRES: each command has a cell without a pipeline, and then one with a pipeline of 16.
func (f Figures) commandsBlock() Block {
	r := f.Commands
	t := table{{"Command", "Thousand ops/s", "CPU ratio", "P=16: thousand ops/s", "P=16: CPU ratio"}}
	for j, c := range r.Servers[rondo].Cells {
		if c.Pipeline == 1 {
			t.add(strings.ToUpper(string(c.Command)))
		}
		rate := pair(func(i int) string { return figure(r.Servers[i].Cells[j].Median.Throughput / 1000) })
		t[len(t)-1] = append(t[len(t)-1], rate, c.CPURatio.String())
	}
	return Block{Name: string(Commands), Text: f.heading(r.Machine, func(i int) string { return r.Servers[i].Version }, r.Setup) + t.String()}
}
