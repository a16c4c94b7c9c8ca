package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cmd/internal/adminapi"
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
			return o.repair(cmd.Context(), cmd.OutOrStdout(), request)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "all partitions, as without --partition")
	cmd.Flags().IntSliceVar(&request.Partitions, "partition", nil, "only this partition; may be given again")
	return o.bind(cmd, false, true)
}

func (o *adminFlags) repair(ctx context.Context, w io.Writer, request adminapi.RepairRequest) error {
	body, err := o.client().Post(ctx, "/admin/repair", request)
	if err != nil {
		return err
	}
	var reply adminapi.RepairReply
	if err := json.Unmarshal(body, &reply); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	if o.asJSON {
		if _, err := w.Write(body); err != nil {
			return err
		}
	} else if _, err := fmt.Fprintln(w, repairText(reply)); err != nil {
		return err
	}
	if !o.watch || reply.Standalone {
		return nil
	}
	return o.watchRepair(ctx, w, reply.Partitions)
}

// watchRepair shows how many repairs have ended, until all have.
func (o *adminFlags) watchRepair(ctx context.Context, w io.Writer, all int) error {
	t := time.NewTicker(watchEvery)
	defer t.Stop()
	for last := ""; ; {
		body, err := o.client().Get(ctx, "/admin/ring")
		if err != nil {
			return err
		}
		var p adminapi.Ring
		if err := json.Unmarshal(body, &p); err != nil || p.Copies == nil {
			return fmt.Errorf("read the answer: no copies in %.100q", body)
		}
		done := max(0, all-p.Copies.Asked)
		full := barWidth * done / max(all, 1)
		text := fmt.Sprintf("[%s%s] %d/%d  %s", strings.Repeat("#", full), strings.Repeat(".", barWidth-full), done, all, copiesText(p.Copies))
		if o.asJSON {
			text = strings.TrimSpace(string(body))
		}
		if o.asJSON || text != last {
			if _, err := fmt.Fprintln(w, text); err != nil {
				return err
			}
			last = text
		}
		if p.Copies.Asked == 0 {
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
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
