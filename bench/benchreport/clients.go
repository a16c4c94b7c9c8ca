package benchreport

import (
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/chart"
	"github.com/rondokv/rondo/bench/load"
)

// ClientsRun compares a cluster with Redis at one number of clients. All runs and systems have the same cells.
type ClientsRun struct {
	Clients int                   `json:"clients"`
	Keys    int64                 `json:"keys"`
	Turn    time.Duration         `json:"turn_ns"`
	Systems [2]bench.SystemReport `json:"systems"` // Redis, then Rondo
}

func (f Figures) clientsBlock() Block {
	first := f.Clients[0]
	t := table{{"Clients"}}
	for _, c := range first.Systems[rondo].Cells {
		t[0] = append(t[0], strings.ToUpper(string(c.Command))+" p99 ms")
	}
	voided := 0
	for _, run := range f.Clients {
		row := []string{strconv.Itoa(run.Clients)}
		for j := range run.Systems[rondo].Cells {
			row = append(row, pair(func(i int) string { return load.Millis(run.Systems[i].Cells[j].Median.Latency.P99) }))
		}
		t.add(row...)
		voided += run.Systems[rondo].Voided
	}
	setup := fmt.Sprintf("%d keys; %d rounds of %s", first.Keys, rounds, first.Turn)
	text := f.heading(f.Machine, func(i int) string { return first.Systems[i].Version }, setup) + t.String()
	if voided > 0 {
		text += fmt.Sprintf("\nTurns that were repeated because Rondo returned errors: %d.\n", voided)
	}
	return Block{Name: string(Clients), Text: text, Title: "Throughput of three nodes by number of clients", Draw: f.drawClients}
}

func (f Figures) drawClients(w io.Writer, title string) error {
	sizes := chart.Sizes{Unit: "Clients"}
	for _, run := range f.Clients {
		sizes.Values = append(sizes.Values, run.Clients)
	}
	var panels []chart.Panel
	for j, c := range f.Clients[0].Systems[rondo].Cells {
		curves := bothCurves()
		for _, run := range f.Clients {
			for i, s := range run.Systems {
				curves[i].Values = append(curves[i].Values, s.Cells[j].Median.Throughput/1000)
			}
		}
		panels = append(panels, chart.Panel{Title: strings.ToUpper(string(c.Command)), Unit: "thousand ops/s", Curves: curves})
	}
	return chart.OverSizes(w, title, sizes, panels)
}
