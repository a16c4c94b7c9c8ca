package admin

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strconv"
	"strings"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/maintain"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func repairText(r adminapi.RepairReply) string {
	if r.Standalone {
		return "nothing to repair: a standalone node has no replicas to compare"
	}
	return fmt.Sprintf("%d partitions are being repaired", r.Partitions)
}

func newRepair(p cli.Process) *cobra.Command {
	o, request, all := &adminFlags{p: p}, adminapi.RepairRequest{}, false
	cmd := &cobra.Command{
		Use: "repair", Short: "Compare the replicas now, and bring them in sync", Args: cobra.NoArgs,
		Long: `Compare the replicas of each key, bring them in sync, and purge deleted and expired
keys. The nodes also do this automatically once every repair.interval.

With --watch, the exit status is 1 if a member is down or the repair is incomplete.`,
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
	return o.watchRepair(ctx, request, reply.Partitions)
}

// repairTries is how often a watch requests the repair. A node that has just started gives up its repairs until it reaches all replicas.
const repairTries = 3

// watchRepair shows how many repairs have ended, until all have.
func (o *adminFlags) watchRepair(ctx context.Context, request adminapi.RepairRequest, all int) error {
	query := url.Values{}
	for _, i := range request.Partitions {
		query.Add("partition", strconv.Itoa(i))
	}
	for unconfirmed, tries := 0, 1; ; {
		p, body, err := decode[adminapi.Ring](o.client().Get(ctx, "/admin/ring?"+query.Encode()))
		if err != nil {
			return err
		}
		if p.Copies == nil {
			return fmt.Errorf("read the answer: no copies in %.100q", body)
		}
		done := max(0, all-p.Copies.Asked)
		if err := o.printProgress(body, fmt.Sprintf("%s %d/%d  %s", cli.Bar(done, all), done, all, copiesText(p.Copies))); err != nil {
			return err
		}
		switch unconfirmed++; {
		case p.Copies.Asked > 0:
			unconfirmed = 0
		case repaired(p.Copies):
			return nil
		case p.Copies.Silent == 0 && tries < repairTries && unconfirmed >= quietPolls/2:
			tries, unconfirmed = tries+1, 0
			if _, err := o.client().Post(ctx, "/admin/repair", request); err != nil {
				return err
			}
		case unconfirmed >= quietPolls: // a busy node may miss a query
			return fmt.Errorf("the repair is incomplete: %s. Run it again when all members are up", copiesText(p.Copies))
		}
		if err := pause(ctx); err != nil {
			return err
		}
	}
}

// repaired reports whether repairs that have ended were successful. A repair also ends when it is given up, or when its node dies.
func repaired(c *maintain.Copies) bool {
	return c.Silent == 0 && c.Apart+c.Damaged+c.Unchecked == 0
}

// copiesText says how the copies compare.
func copiesText(c *maintain.Copies) string {
	var parts []string
	add := func(n int, text string) {
		if n > 0 {
			parts = append(parts, english.Plural(n, "partition", "partitions")+" "+text)
		}
	}
	add(c.Level, "in sync")
	add(c.Hinted, "where a replica has missed writes (hints are on their way)")
	add(c.Apart, "where a replica has missed writes (the next repair copies them)")
	add(c.Damaged, "with a copy whose damaged rows are being fetched")
	add(c.Unchecked, "not compared yet")
	if c.Silent > 0 {
		parts = append(parts, fmt.Sprintf("%d of the nodes did not answer", c.Silent))
	}
	return strings.Join(parts, ", ")
}
