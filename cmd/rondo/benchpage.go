package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/internal/tool/benchreport"
)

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
	cmd.Flags().StringVar(&p.commit, "commit", "", "commit that this program was built from, for the table; ignored with --rondo")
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
