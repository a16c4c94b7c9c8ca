package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func newAudit(p cli.Process) *cobra.Command {
	o, request, statusOnly := &adminFlags{p: p}, adminapi.RepairRequest{}, false
	cmd := &cobra.Command{
		Use: "audit", Short: "Compare all stored rows of the replicas now, and repair missing rows", Args: cobra.NoArgs,
		Long: `Compare all stored rows of the replicas, copy the rows that a replica lacks, and
check the counts of keys. A repair compares only recent changes. The nodes audit
automatically once every scrub.interval, at scrub.rate.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !statusOnly {
				return o.runAudit(cmd.Context(), request)
			}
			_, err := o.showAudit(cmd.Context())
			return err
		},
	}
	cmd.Flags().IntSliceVar(&request.Partitions, "partition", nil, "only this partition; may be given again")
	cmd.Flags().BoolVar(&statusOnly, "status", false, "show the state of the audits, and begin none")
	cmd.MarkFlagsMutuallyExclusive("partition", "status")
	return o.bind(cmd, false, true)
}

var errAuditIncomplete = errors.New("the audit is incomplete; run it again when rondo admin ring status shows that all nodes are up and no data moves")

func (o *adminFlags) runAudit(ctx context.Context, request adminapi.RepairRequest) error {
	before, _, err := decode[adminapi.AuditStatus](o.client().Get(ctx, "/admin/audit"))
	if err == nil {
		_, err = o.client().Post(ctx, "/admin/audit", request)
	}
	if err != nil {
		return err
	}
	after, err := o.showAudit(ctx)
	if err == nil && o.watch && (after.Silent > 0 || incompleteAudits(after) > incompleteAudits(before)) {
		return errAuditIncomplete
	}
	return err
}

func incompleteAudits(p *adminapi.AuditStatus) (sum uint64) {
	for i := range p.Nodes {
		sum += p.Nodes[i].Incomplete
	}
	return sum
}

// showAudit returns the last status that it has printed.
func (o *adminFlags) showAudit(ctx context.Context) (*adminapi.AuditStatus, error) {
	for wasIdle := false; ; {
		p, body, err := decode[adminapi.AuditStatus](o.client().Get(ctx, "/admin/audit"))
		if err != nil {
			return nil, err
		}
		// The nodes answer at different moments, and a replica counts its keys after the primary has finished.
		idle := !slices.ContainsFunc(p.Nodes, func(a adminapi.NodeAudit) bool { return a.Left > 0 })
		if err := o.printProgress(body, auditTable(p)); err != nil || !o.watch || idle && wasIdle {
			return p, err
		}
		if err := pause(ctx); err != nil {
			return nil, err
		}
		wasIdle = idle
	}
}

func auditTable(p *adminapi.AuditStatus) string {
	table := ""
	for _, a := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\n", a.Node, cli.OrDash(a.Name), auditText(&a.Audit))
	}
	table = cli.Aligned(table)
	if p.Silent > 0 {
		table += fmt.Sprintf("%d of the nodes did not answer\n", p.Silent)
	}
	return strings.TrimSuffix(table, "\n")
}

func auditText(a *maintain.Audit) string {
	text := fmt.Sprintf("partitions left: %d, audited: %d", a.Left, a.Passes)
	add := func(label string, n uint64) {
		if n > 0 {
			text += fmt.Sprintf(", %s: %d", label, n)
		}
	}
	add("unaudited", uint64(a.Unaudited))
	add("incomplete", a.Incomplete)
	text += fmt.Sprintf("; keys repaired: %d", a.Repaired)
	add("lost", a.Lost)
	add("wrong counts", a.WrongCounts)
	return text
}
