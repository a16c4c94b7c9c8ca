package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/internal/adminapi"
)

func newScrub(p process) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := &cobra.Command{
		Use: "scrub", Short: "Compare all files with their checksums now, and replace damaged rows", Args: cobra.NoArgs,
		Long: `Compare the files of all nodes with their checksums. Damaged rows are fetched from
the other nodes that have copies. The nodes do so by themselves once each
scrub.interval, and read no faster than scrub.rate.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.scrub(cmd.Context(), cmd.OutOrStdout()) },
	}
	return o.bind(cmd, false, true)
}

func (o *adminFlags) scrub(ctx context.Context, w io.Writer) error {
	body, err := o.client().Post(ctx, "/admin/scrub", struct{}{})
	if err != nil {
		return err
	}
	t := time.NewTicker(watchEvery)
	defer t.Stop()
	for damaged := 0; ; {
		var p adminapi.ScrubStatus
		if err := json.Unmarshal(body, &p); err != nil {
			return fmt.Errorf("read the answer: %w", err)
		}
		show := func(w io.Writer) error { return printScrub(w, &p) }
		if o.asJSON {
			show = func(w io.Writer) error { _, err := w.Write(body); return err }
		}
		if err := show(w); err != nil || !o.watch {
			return err
		}
		if damaged++; !anyDamaged(&p) {
			damaged = 0
		}
		if scrubDone(&p) && (damaged == 0 || damaged >= quietPolls) { // what was just found may be replaced in a moment
			return nil
		}
		select {
		case <-ctx.Done():
			return ctx.Err()
		case <-t.C:
		}
		if body, err = o.client().Get(ctx, "/admin/scrub"); err != nil {
			return err
		}
	}
}

// scrubDone reports whether no node has anything to do any more.
func scrubDone(p *adminapi.ScrubStatus) bool {
	for _, s := range p.Nodes {
		if s.Running || s.Lost > 0 {
			return false
		}
	}
	return true
}

func anyDamaged(p *adminapi.ScrubStatus) bool {
	return slices.ContainsFunc(p.Nodes, func(s adminapi.NodeScrub) bool { return s.Damaged > 0 })
}

func printScrub(w io.Writer, p *adminapi.ScrubStatus) error {
	t := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	for _, s := range p.Nodes {
		_, _ = fmt.Fprintf(t, "%s\t%s\n", s.Node, scrubText(&s)) // Flush tells of errors
	}
	if p.Silent > 0 {
		_, _ = fmt.Fprintf(t, "%d of the nodes\tdid not answer\n", p.Silent)
	}
	return t.Flush()
}

func scrubText(s *adminapi.NodeScrub) string {
	var parts []string
	if s.Running {
		full := int(barWidth * min(s.Done, s.All) / max(s.All, 1))
		parts = append(parts, fmt.Sprintf("[%s%s] %s of %s", strings.Repeat("#", full), strings.Repeat(".", barWidth-full), megabytes(s.Done), megabytes(s.All)))
	}
	if s.Lost > 0 {
		parts = append(parts, fmt.Sprintf("damaged rows of %d partitions are being fetched", s.Lost))
	}
	if s.Damaged > 0 {
		parts = append(parts, fmt.Sprintf("damaged rows in %d places, which no other node can send now", s.Damaged))
	}
	if len(parts) == 0 {
		parts = append(parts, "nothing is damaged")
	}
	if s.Healed > 0 {
		parts = append(parts, fmt.Sprintf("%d replaced since the start", s.Healed))
	}
	return strings.Join(parts, ", ")
}
