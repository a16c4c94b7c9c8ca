package main

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/internal/admin/adminapi"
)

// settledPolls is how many queries in a row must find the ring settled. One is too few: a node that was just told to stop still answers,
// and a member can store a hint between its answer and the moment at which it sees a node again.
const settledPolls = 4

func newRingWait(p process) *cobra.Command {
	o, healthy, timeout := &adminFlags{p: p}, false, 10*time.Minute
	cmd := &cobra.Command{
		Use: "wait --healthy", Short: "Wait until the ring is healthy, so that the next node can be restarted", Args: cobra.NoArgs,
		Long: `Wait until all members serve and reach each other, the writes that a node missed
have been delivered, and no change of the ring is under way. Run it after each step
of a rolling restart. It keeps trying while the node at --addr is down.

Exit status: 0 when the ring is healthy, 1 after --timeout or an error.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			switch {
			case !healthy:
				return errors.New("say what to wait for: --healthy")
			case timeout < 0:
				return fmt.Errorf("--timeout %v: expected a duration such as 5m, or 0 for no limit", timeout)
			}
			return o.waitHealthy(cmd.Context(), timeout)
		},
	}
	o.bindNode(cmd)
	cmd.Flags().BoolVar(&healthy, "healthy", false, "wait until the ring is healthy and at rest")
	cmd.Flags().DurationVar(&timeout, "timeout", timeout, "give up after this time; 0: never")
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the node's last JSON reply, and no progress")
	return cmd
}

func (o *adminFlags) waitHealthy(ctx context.Context, timeout time.Duration) error {
	if timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, timeout)
		defer cancel()
	}
	reason, shown := "the node at --addr "+o.addr+" has not answered", ""
	for settled, wrong := 0, false; ; {
		p, body, err := o.ring(ctx)
		switch {
		case ctx.Err() != nil: // the reason before says more than this error
		case errors.As(err, new(*adminapi.SetupError)):
			if wrong { // a node that is stopping can give one wrong answer
				return err
			}
			settled, wrong, reason = 0, true, err.Error()
		case err == nil && p.Health.Settled():
			if settled++; settled == settledPolls {
				return o.print(body, o.healthText(p.Health))
			}
			wrong, reason = false, "the ring has only just become healthy"
		default:
			settled, wrong = 0, false
			line := "the node at " + o.addr + " does not answer"
			if err != nil {
				reason = err.Error()
			} else {
				line = string(p.Health.Verdict) + ": " + strings.Join(p.Health.Reasons, " ")
				reason = strings.TrimSpace(o.healthText(p.Health))
			}
			// The numbers of partitions change at every query, and are no news.
			if news := regexp.MustCompile(`\d+ partitions? ha(s|ve)`).ReplaceAllString(line, ""); news != shown {
				shown = news
				if err := o.print(nil, "waiting: "+line+"\n"); err != nil {
					return err
				}
			}
		}
		if err := pause(ctx); errors.Is(err, context.DeadlineExceeded) {
			return fmt.Errorf("gave up after %v: %s", timeout, reason)
		} else if err != nil {
			return fmt.Errorf("interrupted: %s", reason)
		}
	}
}
