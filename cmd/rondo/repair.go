package main

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/internal/admin/adminapi"
)

func repairText(r adminapi.RepairReply) string {
	if r.Standalone {
		return "nothing to repair: a standalone node has no replicas to compare"
	}
	return fmt.Sprintf("%d partitions are being repaired", r.Partitions)
}

func newRepair(p process) *cobra.Command {
	o, request, all := &adminFlags{p: p}, adminapi.RepairRequest{}, false
	cmd := &cobra.Command{
		Use: "repair", Short: "Compare the replicas now, and bring them in sync", Args: cobra.NoArgs,
		Long: `Compare the replicas of each key, bring them in sync, and purge deleted and expired
keys. The nodes also do this automatically once every repair.interval.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if all && len(request.Partitions) > 0 {
				return errors.New("--all and --partition: give one of them")
			}
			return o.repair(cmd.Context(), request)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "all partitions, as without --partition")
	cmd.Flags().IntSliceVar(&request.Partitions, "partition", nil, "only this partition; may be given again")
	return o.bind(cmd, false, true)
}

func (o *adminFlags) repair(ctx context.Context, request adminapi.RepairRequest) error {
	reply, body, err := decode[adminapi.RepairReply](o.client().Post(ctx, "/admin/repair", request))
	if err != nil {
		return err
	}
	if err := o.print(body, repairText(*reply)+"\n"); err != nil || !o.watch || reply.Standalone {
		return err
	}
	return o.watchRepair(ctx, reply.Partitions)
}

// watchRepair shows how many repairs have ended, until all have.
func (o *adminFlags) watchRepair(ctx context.Context, all int) error {
	for {
		p, body, err := decode[adminapi.Ring](o.client().Get(ctx, "/admin/ring"))
		if err != nil {
			return err
		}
		if p.Copies == nil {
			return fmt.Errorf("read the answer: no copies in %.100q", body)
		}
		done := max(0, all-p.Copies.Asked)
		if err := o.printProgress(body, fmt.Sprintf("%s %d/%d  %s", bar(done, all), done, all, copiesText(p.Copies))); err != nil {
			return err
		}
		if p.Copies.Asked == 0 {
			return nil
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

// copiesText says how the copies compare.
func copiesText(c *maintain.Copies) string {
	var parts []string
	add := func(n int, text string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, text))
		}
	}
	add(c.Level, "partitions in sync")
	add(c.Hinted, "with a copy that is behind: hints are on their way")
	add(c.Apart, "with a copy that is behind until the next repair")
	add(c.Damaged, "with a copy whose damaged rows are being fetched")
	add(c.Unchecked, "partitions not compared yet")
	add(c.Silent, "of the nodes did not answer")
	return strings.Join(parts, ", ")
}
