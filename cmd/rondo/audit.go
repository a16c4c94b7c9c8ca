package main

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/internal/admin/adminapi"
)

func newAudit(p process) *cobra.Command {
	o, request, statusOnly := &adminFlags{p: p}, adminapi.RepairRequest{}, false
	cmd := &cobra.Command{
		Use: "audit", Short: "Compare all stored rows of the replicas now, and repair missing rows", Args: cobra.NoArgs,
		Long: `Compare all stored rows of the replicas, copy the rows that a replica lacks, and
check the counts of keys. A repair compares only recent changes. The nodes audit
automatically once every scrub.interval, at scrub.rate.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if !statusOnly {
				if _, err := o.client().Post(cmd.Context(), "/admin/audit", request); err != nil {
					return err
				}
			}
			return o.showAudit(cmd.Context())
		},
	}
	cmd.Flags().IntSliceVar(&request.Partitions, "partition", nil, "only this partition; may be given again")
	cmd.Flags().BoolVar(&statusOnly, "status", false, "show the state of the audits, and begin none")
	cmd.MarkFlagsMutuallyExclusive("partition", "status")
	return o.bind(cmd, false, true)
}

func (o *adminFlags) showAudit(ctx context.Context) error {
	for wasIdle := false; ; {
		p, body, err := decode[adminapi.AuditStatus](o.client().Get(ctx, "/admin/audit"))
		if err != nil {
			return err
		}
		// The nodes answer at different moments, and a replica counts its keys after the primary has finished.
		idle := !slices.ContainsFunc(p.Nodes, func(a adminapi.NodeAudit) bool { return a.Left > 0 })
		if err := o.printProgress(body, auditTable(p)); err != nil || !o.watch || idle && wasIdle {
			return err
		}
		if err := pause(ctx); err != nil {
			return err
		}
		wasIdle = idle
	}
}

func auditTable(p *adminapi.AuditStatus) string {
	table := ""
	for _, a := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\n", a.Node, orDash(a.Name), auditText(&a.Audit))
	}
	table = aligned(table)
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
