package admin

import (
	"encoding/json"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/admin/advise"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// Exit statuses of rondo admin advise. 0 means to keep the nodes, 1 that there was an error.
const (
	exitAdd    = 10
	exitRemove = 11
)

func newAdvise(p cli.Process) *cobra.Command {
	o, asJSON, l := &adminFlags{p: p}, false, advise.DefaultLimits()
	cmd := &cobra.Command{
		Use:   "advise",
		Short: "Advise whether to add or remove nodes, and explain why",
		Long: `Report whether the cluster needs more nodes or can spare some, and why. The
output gives the weight, datacenter and rack of new nodes, or the nodes to remove.

The node at --addr collects the disk use, CPU use and operations of all members
over their advise.window. It advises adding nodes if there are fewer nodes than
replicas, or if the loss of one node or rack would take another node above
--disk-limit or --cpu-limit. It advises removing nodes if the remaining nodes
would stay below --disk-low and --cpu-low after such a loss. There is no advice
while the ring is changing.

Exit status: 0 keep the nodes, 10 add nodes, 11 remove nodes, 1 error.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if err := l.Check(); err != nil {
				return err
			}
			p, _, err := decode[adminapi.Advice](o.client().Get(cmd.Context(), "/admin/advise"))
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
	o.bindNode(cmd)
	f.BoolVar(&asJSON, "json", false, "print advice, limits and facts as JSON")
	f.Float64Var(&l.Disk, "disk-limit", l.Disk, "share of its disk space that a node may use after the loss of a node or rack")
	f.Float64Var(&l.CPU, "cpu-limit", l.CPU, "share of its CPU that a node may use after the loss of a node or rack")
	f.Float64Var(&l.DiskLow, "disk-low", l.DiskLow, "advise removing nodes if disk use would stay below this share")
	f.Float64Var(&l.CPULow, "cpu-low", l.CPULow, "advise removing nodes if CPU use in the busiest ten seconds would stay below this share")
	f.IntVar(&l.MinNodes, "min-nodes", 0, "never advise fewer nodes (default the number of replicas)")
	f.IntVar(&l.MaxNodes, "max-nodes", 0, "never advise more nodes (default no limit)")
	return cmd
}

// adviceStatus is the exit status of an advice.
func adviceStatus(a *advise.Advice) error {
	switch a.Action {
	case advise.Add:
		return cli.ExitStatus(exitAdd)
	case advise.Remove:
		return cli.ExitStatus(exitRemove)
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
