package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/bench"
	"github.com/rondokv/rondo/bench/benchreport"
	"github.com/rondokv/rondo/conf"
)

func newBenchReport() *cobra.Command {
	o := benchreport.Options{Redis: "redis-server", Time: 12 * time.Minute}
	out, figures, from := "docs/benchmarks.md", "", ""
	cmd := &cobra.Command{
		Use:   "report",
		Short: "Measure Rondo beside Redis and write a page about it, with pictures",
		Long: `Measure Rondo beside redis-server with single commands, and a cluster of three
nodes while one node is killed. Write the tables into a page, and the charts into a
directory of the same name beside it. The rest of the page is kept.

--section measures one table instead:
  commands    a few commands of each kind, on a standalone node
  clients     a cluster with 3 to 2000 clients
  node-death  a cluster while one node is killed

With --figures the figures are kept as JSON. With --from nothing is measured: the
page is written again from such a file.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Time <= 0 {
				return fmt.Errorf("--time %s: expected more than 0", o.Time)
			}
			page, err := benchreport.NewPage(out)
			if err != nil {
				return err
			}
			var f benchreport.Figures
			if from != "" {
				if f, err = readFigures(from); err != nil {
					return err
				}
				return f.Write(page)
			}
			if o.Rondo, err = programPath(o.Rondo); err != nil {
				return err
			}
			o.Progress = cmd.ErrOrStderr()
			if f, err = benchreport.Measure(cmd.Context(), o); err != nil {
				return err
			}
			return errors.Join(f.Write(page), bench.WriteJSON(figures, f))
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&out, "out", out, "page to write")
	f.StringVar((*string)(&o.Section), "section", "", "measure only this table: commands, clients, node-death")
	conf.DurationVar(f, &o.Time, "time", o.Time, "length of all measurements together; starting servers and loading data comes on top")
	f.StringVar(&o.Redis, "redis", o.Redis, "redis-server to compare with")
	f.StringVar(&o.Rondo, "rondo", o.Rondo, "rondo to measure (default the rondo beside this program)")
	f.StringVar(&o.Commit, "commit", "", "what it was built from, for the page")
	f.StringVar(&o.TempDir, "temp-dir", o.TempDir, "directory for the servers' data")
	f.StringVar(&figures, "figures", figures, "file to keep the figures in")
	f.StringVar(&from, "from", from, "file of figures to write the page from, without measuring")
	return cmd
}

func readFigures(file string) (f benchreport.Figures, err error) {
	b, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(b, &f)
	}
	if err != nil {
		return f, fmt.Errorf("read figures from %s: %w", file, err)
	}
	return f, nil
}

// benchPage is the page of benchmarks into which a command writes its table.
type benchPage struct {
	path   string // empty = none
	commit string

	// Set by forTable.
	table string
	page  benchreport.Page
}

func (p *benchPage) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.path, "page", "", "page of benchmarks in which to replace this table; ignored if cells or servers are left out")
	cmd.Flags().StringVar(&p.commit, "commit", "", "commit that rondo was built from, for the table; ignored with --rondo")
}

// forTable returns the page for one table, before its measurement starts. A partial measurement gets no page, so that it does not
// replace a complete table.
func (p benchPage) forTable(cmd *cobra.Command, table string, complete bool) (_ benchPage, err error) {
	if cmd.Flags().Changed("rondo") {
		p.commit = ""
	}
	if p.path != "" && !complete {
		// A closed stderr is no reason to stop.
		_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "This measurement is not the standard comparison, so the table %q in %s stays as it is.\n", table, p.path)
		p.path = ""
	}
	if p.path == "" {
		return p, nil
	}
	p.table = table
	p.page, err = benchreport.NewPage(p.path)
	return p, err
}

func (p benchPage) version(reported string) string { return benchreport.Version(reported, p.commit) }

// write replaces the table that forTable has named.
func (p benchPage) write(text string) error {
	return p.writeBlock(benchreport.Block{Name: p.table, Text: text})
}

func (p benchPage) writeBlock(b benchreport.Block) error {
	if p.path == "" {
		return nil
	}
	return p.page.Write(b)
}
