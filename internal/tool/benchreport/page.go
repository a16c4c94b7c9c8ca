package benchreport

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"math"
	"os"
	"path/filepath"
	"strings"
	"text/template"
	"time"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/ycsb"
	"github.com/rondokv/rondo/internal/tool/chart"
)

//go:embed page.txt
var pageText string

// Page is a file to be written, with a directory for its pictures.
type Page struct {
	path     string
	pictures string
}

// NewPage makes sure that a page can be written to path, before anybody measures for a quarter of an hour.
func NewPage(path string) (Page, error) {
	p := Page{path: path, pictures: strings.TrimSuffix(path, filepath.Ext(path))}
	if p.pictures == path {
		return p, fmt.Errorf("write the page of benchmarks: %s has no extension such as .md", path)
	}
	if err := os.MkdirAll(p.pictures, 0o755); err != nil {
		return p, fmt.Errorf("write the page of benchmarks: %w", err)
	}
	f, err := os.OpenFile(path, os.O_WRONLY, 0)
	if errors.Is(err, fs.ErrNotExist) {
		return p, nil // it will be made beside its pictures
	}
	if err == nil {
		err = f.Close()
	}
	if err != nil {
		return p, fmt.Errorf("write the page of benchmarks: %w", err)
	}
	return p, nil
}

// errIncomplete refuses figures that were not all measured.
var errIncomplete = errors.New("figures are missing")

// Write writes the page and its pictures. It keeps the later sections that the page already has.
func (p Page) Write(f Figures) error {
	if len(f.YCSB.Servers) != 2 || len(f.YCSB.Cells) == 0 || len(f.Commands.Servers) != 2 || len(f.Outage.Run.Seconds) == 0 {
		return fmt.Errorf("write %s: %w", p.path, errIncomplete)
	}
	old, err := os.ReadFile(p.path)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		return fmt.Errorf("keep the tables of other commands: %w", err)
	}
	v := view{Figures: f, Pictures: filepath.Base(p.pictures)}
	for _, part := range []struct {
		file  string
		write func(io.Writer) error
	}{
		{filepath.Join(p.pictures, "latency.svg"), v.drawLatency},
		{filepath.Join(p.pictures, "node-death.svg"), v.drawDeath},
		{p.path, func(w io.Writer) error { return v.writePage(w, string(old)) }},
	} {
		var b bytes.Buffer
		err := part.write(&b)
		if err == nil {
			err = os.WriteFile(part.file, b.Bytes(), 0o644)
		}
		if err != nil {
			return fmt.Errorf("write %s: %w", part.file, err)
		}
	}
	return nil
}

func (v view) writePage(w io.Writer, old string) error {
	t, err := template.New("page").Parse(pageText)
	if err != nil {
		return err
	}
	var page strings.Builder
	if err := t.Execute(&page, v); err != nil {
		return err
	}
	_, err = io.WriteString(w, keepLaterSections(page.String(), old))
	return err
}

// laterSections begins the part of the page that people and other commands write.
const laterSections = "\n## A cluster"

func keepLaterSections(page, old string) string {
	_, later, found := strings.Cut(old, laterSections)
	if !found {
		return page
	}
	report, _, _ := strings.Cut(page, laterSections)
	return report + laterSections + later
}

// drawn reports whether a workload is in the picture of latencies: updates, reads, and scans stand for the others.
func drawn(c bench.YCSBCell) bool {
	return c.Choice == ycsb.Zipfian && strings.Contains("A C E", c.Workload)
}

func (v view) drawLatency(w io.Writer) error {
	var panels []chart.Panel
	for _, c := range v.YCSB.Cells {
		if !drawn(c) {
			continue
		}
		p := chart.Panel{Title: fmt.Sprintf("%s (%s): latency, ms", c.Workload, c.Does), Log: true}
		for i, r := range c.Results {
			curve := chart.Curve{Name: v.YCSB.Servers[i].Name}
			for _, d := range r.Curve[:shown(r)] {
				curve.Values = append(curve.Values, ms(d))
			}
			p.Curves = append(p.Curves, curve)
		}
		panels = append(panels, p)
	}
	return chart.Percentiles(w, bench.Percentiles(), panels)
}

func (v view) drawDeath(w io.Writer) error {
	var answered, failed, p50, p99, slowest []float64
	for _, s := range v.Outage.Run.Seconds {
		latency := func(d time.Duration) float64 {
			if s.Throughput == 0 {
				return math.NaN() // nothing was answered
			}
			return ms(d)
		}
		answered, failed = append(answered, s.Throughput), append(failed, float64(s.Errors))
		p50, p99, slowest = append(p50, latency(s.P50)), append(p99, latency(s.P99)), append(slowest, latency(s.Max))
	}
	o := v.Outage.Options
	return chart.OverTime(w, time.Second, []chart.Panel{
		{Title: "requests a second", Curves: []chart.Curve{{Name: "answered", Values: answered}, {Name: "failed", Values: failed}}},
		{Title: "latency, ms", Log: true, Curves: []chart.Curve{{Name: "p50", Values: p50}, {Name: "p99", Values: p99}, {Name: "slowest", Values: slowest}}},
	}, chart.Mark{At: o.Killed, Text: "killed"}, chart.Mark{At: o.Started, Text: "started again"})
}

func ms(d time.Duration) float64 { return float64(d) / float64(time.Millisecond) }
