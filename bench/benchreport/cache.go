package benchreport

import (
	"fmt"
	"io"
	"strings"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/chart"
)

// CacheBlock shows hits against memory. REQUIRES: the reports differ only in their memory, which rises. Each has Redis and then Rondo.
func CacheBlock(reports []bench.CacheReport, commit string) Block {
	first := reports[0]
	memory := "Memory without page cache"
	if first.Cgroup {
		memory = "Memory including page cache"
	}
	t := table{{memory + ", MB", "Hits %", "CPU us", "Resident MB", "Write amplification", "Read p99 ms"}}
	sizes := chart.Sizes{Unit: memory + ", MB"}
	hits := chart.Panel{Title: "Hits", Unit: "% of reads", Curves: bothCurves()}
	cpu := chart.Panel{Title: "CPU time", Unit: "µs a request", Curves: bothCurves()}
	for _, r := range reports {
		t.add(fmt.Sprint(r.Memory>>20),
			pair(func(i int) string { return figure(r.Results[i].Hits) }),
			pair(func(i int) string { return figure(r.Results[i].CPU) }),
			pair(func(i int) string { return fmt.Sprint(r.Results[i].RSS >> 20) }),
			pair(func(i int) string { return fmt.Sprintf("%.1f", r.Results[i].Written) }),
			pair(func(i int) string { return figure(ms(r.Results[i].Latency.P99)) }))
		sizes.Values = append(sizes.Values, int(r.Memory>>20))
		for i, result := range r.Results {
			hits.Curves[i].Values = append(hits.Curves[i].Values, result.Hits)
			cpu.Curves[i].Values = append(cpu.Curves[i].Values, result.CPU)
		}
	}
	_, setup, _ := strings.Cut(first.Setup, fmt.Sprintf(" %d MB, ", first.Memory>>20)) // the table has the memory
	both := versions(commit, func(i int) string { return first.Results[i].Version })
	return Block{
		Name: "cache", Text: heading{first.Date, first.Machine, both, setup + pairOrder}.String() + t.String(),
		Title: "Cache hits by " + strings.ToLower(memory),
		Draw: func(w io.Writer, title string) error {
			return chart.OverSizes(w, title, sizes, []chart.Panel{hits, cpu})
		},
	}
}
