package main

import (
	"encoding/json"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/internal/adminapi"
	"github.com/rondokv/rondo/cmd/internal/advise"
)

// Exit statuses of rondo admin advise. 0 means to keep the nodes, 1 that there was an error.
const (
	exitAdd    = 10
	exitRemove = 11
)

// exitStatus ends the process with a status that is a result, not a failure.
type exitStatus int

// Error implements error.
func (e exitStatus) Error() string { return fmt.Sprintf("exit status %d", int(e)) }

func newAdvise() *cobra.Command {
	addr, asJSON, l := adminapi.DefaultAddr, false, advise.DefaultLimits()
	cmd := &cobra.Command{
		Use:   "advise",
		Short: "Advise whether to add or remove nodes, and explain why",
		Long: `Say whether the ring needs nodes or can spare some: which weight, in which
datacenter and rack; which nodes to remove; and why, in words and figures.

The asked node asks all members for their disks, processors and operations of the
last five minutes. Nodes are missing when there are fewer than copies, or when
the loss of one node, or of one rack, would take another one's disk or processors
above its limit. Nodes can be spared when even without them, and after such a
loss, all stay below the lower limits. While the ring changes there is no advice.

Exit status: 0 keep the nodes, 10 add some, 11 remove some, 1 after an error.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := l.Check(); err != nil {
				return err
			}
			p, _, err := decode[adminapi.Advice](adminapi.Client{Addr: addr}.Get(cmd.Context(), "/admin/advise"))
			if err != nil {
				return err
			}
			p.Limits, p.Advice = l, advise.Give(p.Facts, l)
			if err := showAdvice(cmd.OutOrStdout(), p, asJSON); err != nil {
				return err
			}
			return adviceStatus(&p.Advice)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.StringVar(&addr, "addr", addr, "host:port of the node's admin HTTP")
	f.BoolVar(&asJSON, "json", false, "print advice, limits and facts as JSON")
	f.Float64Var(&l.Disk, "disk-limit", l.Disk, "share of its disk space that a node may use after the loss of a node or rack")
	f.Float64Var(&l.CPU, "cpu-limit", l.CPU, "share of its processors that a node may use after such a loss")
	f.Float64Var(&l.DiskLow, "disk-low", l.DiskLow, "advise removing nodes if disks stay below this without them")
	f.Float64Var(&l.CPULow, "cpu-low", l.CPULow, "advise removing nodes if processors stay below this without them, in their busiest ten seconds")
	f.IntVar(&l.MinNodes, "min-nodes", 0, "never advise fewer nodes (default as many as copies)")
	f.IntVar(&l.MaxNodes, "max-nodes", 0, "never advise more nodes (default no limit)")
	return cmd
}

// adviceStatus is the exit status of an advice.
func adviceStatus(a *advise.Advice) error {
	switch a.Action {
	case advise.Add:
		return exitStatus(exitAdd)
	case advise.Remove:
		return exitStatus(exitRemove)
	}
	return nil
}

func showAdvice(w io.Writer, p *adminapi.Advice, asJSON bool) error {
	if asJSON {
		enc := json.NewEncoder(w)
		enc.SetIndent("", "  ")
		return enc.Encode(p)
	}
	var b strings.Builder
	p.Advice.Write(&b)
	if err := p.Facts.Write(&b); err != nil {
		return err
	}
	_, err := io.WriteString(w, b.String())
	return err
}
