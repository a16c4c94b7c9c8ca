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
}

func (p *benchPage) addFlags(cmd *cobra.Command) {
	cmd.Flags().StringVar(&p.path, "page", "", "page of benchmarks in which to replace this table; ignored if cells or servers are left out")
	cmd.Flags().StringVar(&p.commit, "commit", "", "commit that this program was built from, for the table; ignored with --rondo")
}

// forTable returns the page for one table, before its measurement starts. A partial measurement gets no page, so that it does not
// replace a complete table.
func (p benchPage) forTable(cmd *cobra.Command, t benchreport.Table, complete bool) (benchPage, error) {
	if cmd.Flags().Changed("rondo") {
		p.commit = ""
	}
	if p.path != "" && !complete {
		// A closed stderr is no reason to stop.
		_, _ = fmt.Fprintf(cmd.ErrOrStderr(), "This measurement is not the standard comparison, so the table %q in %s stays as it is.\n", t, p.path)
		p.path = ""
	}
	if p.path == "" {
		return p, nil
	}
	return p, t.Check(p.path)
}

// version adds the commit to the version that Rondo reported.
func (p benchPage) version(reported string) string {
	if p.commit == "" {
		return reported
	}
	return fmt.Sprintf("%s (commit %s)", reported, p.commit)
}

func (p benchPage) write(t benchreport.Table, text string) error {
	if p.path == "" {
		return nil
	}
	return t.Write(p.path, text)
}
