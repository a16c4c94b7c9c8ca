package main

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster"
)

// repairOrder is POST /admin/repair: no partitions are all of them.
type repairOrder struct {
	Partitions []int `json:"partitions,omitempty"`
}

// repairReply is its answer.
type repairReply struct {
	Partitions int  `json:"partitions"`           // that are being repaired
	Standalone bool `json:"standalone,omitempty"` // the ring has one node, so there is nothing to repair
}

func (r repairReply) text() string {
	if r.Standalone {
		return "nothing to repair: a standalone node has no replicas to compare"
	}
	return fmt.Sprintf("%d partitions are being repaired", r.Partitions)
}

// takeRepair begins repairs on all nodes that can be reached.
func (n *node) takeRepair(w http.ResponseWriter, r *http.Request) {
	m := n.ordered(w, r)
	if m == nil {
		return
	}
	var o repairOrder
	if err := decodeOrder(r, &o); err != nil && !errors.Is(err, io.EOF) {
		http.Error(w, "bad order: "+err.Error(), http.StatusBadRequest)
		return
	}
	if all := m.View().Ring.Partitions(); len(o.Partitions) > 0 {
		for _, p := range o.Partitions {
			if p < 0 || p >= all {
				http.Error(w, fmt.Sprintf("no partition %d: they go from 0 to %d", p, all-1), http.StatusBadRequest)
				return
			}
		}
	}
	writeJSON(w, repairReply{Partitions: m.Core().RepairAll(o.Partitions), Standalone: len(m.View().Document.Members) == 1})
}

func newRepair(p process) *cobra.Command {
	o, order, all := &ordering{p: p}, repairOrder{}, false
	cmd := &cobra.Command{
		Use: "repair", Short: "Compare the copies of the keys now, and bring them level", Args: cobra.NoArgs,
		Long: `Compare the copies of each key on all nodes, bring them level, and remove what was
deleted or has expired. The nodes do so by themselves once each repair.interval.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if all && len(order.Partitions) > 0 {
				return errors.New("--all and --partition: give one of them")
			}
			return o.repair(cmd.Context(), cmd.OutOrStdout(), order)
		},
	}
	cmd.Flags().BoolVar(&all, "all", false, "all partitions, as without --partition")
	cmd.Flags().IntSliceVar(&order.Partitions, "partition", nil, "only this partition; may be given again")
	return o.bind(cmd, false, true)
}

func (o *ordering) repair(ctx context.Context, w io.Writer, order repairOrder) error {
	body, err := o.send(ctx, "/admin/repair", order)
	if err != nil {
		return err
	}
	var reply repairReply
	if err := json.Unmarshal(body, &reply); err != nil {
		return fmt.Errorf("read the answer: %w", err)
	}
	if o.asJSON {
		if _, err := w.Write(body); err != nil {
			return err
		}
	} else if _, err := fmt.Fprintln(w, reply.text()); err != nil {
		return err
	}
	if !o.watch || reply.Standalone {
		return nil
	}
	return o.watchRepair(ctx, w, reply.Partitions)
}

// watchRepair shows how many repairs have ended, until all have.
func (o *ordering) watchRepair(ctx context.Context, w io.Writer, all int) error {
	t := time.NewTicker(watchEvery)
	defer t.Stop()
	for last := ""; ; {
		body, err := askNode(ctx, o.addr, "/admin/ring")
		if err != nil {
			return err
		}
		var p ringPage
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
func copiesText(c *cluster.Copies) string {
	var parts []string
	add := func(n int, text string) {
		if n > 0 {
			parts = append(parts, fmt.Sprintf("%d %s", n, text))
		}
	}
	add(c.Level, "partitions with level copies")
	add(c.Hinted, "with a copy that is behind: hints are on their way")
	add(c.Apart, "with a copy that is behind until the next repair")
	add(c.Damaged, "with a copy whose damaged rows are being fetched")
	add(c.Unchecked, "partitions not compared yet")
	add(c.Silent, "nodes do not say what they know")
	return strings.Join(parts, ", ")
}
