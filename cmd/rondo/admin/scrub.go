package admin

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func newScrub(p cli.Process) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := &cobra.Command{
		Use: "scrub", Short: "Compare all files with their checksums now, and replace damaged rows", Args: cobra.NoArgs,
		Long: `Compare the files of all nodes with their checksums. Damaged rows are fetched from
the other nodes that have copies. The nodes do so by themselves once each
scrub.interval, and read no faster than scrub.rate.

With --watch, the exit status is 1 if damage remains or some files were not checked.`,
		RunE: func(cmd *cobra.Command, _ []string) error { return o.scrub(cmd.Context()) },
	}
	return o.bind(cmd, false, true)
}

func (o *adminFlags) scrub(ctx context.Context) error {
	p, body, err := decode[adminapi.ScrubStatus](o.client().Post(ctx, "/admin/scrub", struct{}{}))
	for faulty := 0; err == nil; {
		if err := o.printProgress(body, strings.TrimSuffix(scrubTable(p), "\n")); err != nil || !o.watch {
			return err
		}
		fault := scrubFault(p)
		if faulty++; fault == nil {
			faulty = 0
		}
		if scrubDone(p) && (fault == nil || faulty >= quietPolls) { // what was just found may be replaced in a moment
			return fault
		}
		if err := pause(ctx); err != nil {
			return err
		}
		p, body, err = decode[adminapi.ScrubStatus](o.client().Get(ctx, "/admin/scrub"))
	}
	return err
}

// scrubDone reports whether no node has anything to do any more.
func scrubDone(p *adminapi.ScrubStatus) bool {
	return !slices.ContainsFunc(p.Nodes, func(s adminapi.NodeScrub) bool { return s.Running || s.Lost > 0 })
}

// scrubFault returns why a scrub that ends now is no success, or nil.
func scrubFault(p *adminapi.ScrubStatus) error {
	switch {
	case slices.ContainsFunc(p.Nodes, func(s adminapi.NodeScrub) bool { return s.Damaged > 0 }):
		return errors.New("damaged rows remain: start the members that are down, or restore a backup")
	case p.Silent > 0 || slices.ContainsFunc(p.Nodes, func(s adminapi.NodeScrub) bool { return s.Failures > 0 }):
		return errors.New("the scrub is incomplete: a node did not answer, or could not read all its files")
	}
	return nil
}

func scrubTable(p *adminapi.ScrubStatus) string {
	table := ""
	for _, s := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\n", s.Node, cli.OrDash(s.Name), scrubText(&s))
	}
	if table = cli.Aligned(table); p.Silent > 0 {
		table += fmt.Sprintf("%d of the nodes did not answer\n", p.Silent)
	}
	return table
}

func scrubText(s *adminapi.NodeScrub) string {
	var parts []string
	if s.Running {
		parts = append(parts, fmt.Sprintf("%s %s of %s", cli.Bar(s.Done, s.All), humanize.IBytes(s.Done), humanize.IBytes(s.All)))
	}
	if s.Lost > 0 {
		parts = append(parts, fmt.Sprintf("damaged rows of %d partitions are being fetched", s.Lost))
	}
	if s.Damaged > 0 {
		parts = append(parts, fmt.Sprintf("damaged rows in %d places, which no other node can send now", s.Damaged))
	}
	if s.Failures > 0 {
		parts = append(parts, "the last scrub could not read all files: see the node's log")
	}
	if len(parts) == 0 {
		parts = append(parts, "nothing is damaged")
	}
	if s.Healed > 0 {
		parts = append(parts, fmt.Sprintf("%d replaced since the start", s.Healed))
	}
	return strings.Join(parts, ", ")
}
