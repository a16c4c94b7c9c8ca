package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"text/tabwriter"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/internal/admin/adminapi"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// adminFlags holds the flags of an admin command.
type adminFlags struct {
	addr     string
	node     adminapi.Client // see bindNode
	password string
	asJSON   bool
	loss     bool
	watch    bool
	p        process
	lastLine string // see printProgress
	printed  bool   // print has written something
}

// bind adds the flags of a command that changes something. With --json, such a command prints JSON also when it fails.
// REQUIRES: cmd.RunE is set.
func (o *adminFlags) bind(cmd *cobra.Command, loss, watch bool) *cobra.Command {
	o.bindNode(cmd)
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the node's JSON reply")
	cmd.Flags().StringVar(&o.password, "password", "", "requirepass of the node or password of --user, needed from another machine (or RONDO_REQUIREPASS)")
	if loss {
		cmd.Flags().BoolVar(&o.loss, "accept-data-loss", false, "continue with the remaining replicas when a majority of a partition's replicas is dead")
	}
	if watch {
		cmd.Flags().BoolVar(&o.watch, "watch", false, "show progress until the work is done")
	}
	run := cmd.RunE
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		err := run(cmd, args)
		if err != nil && o.asJSON && !o.printed {
			body, _ := json.MarshalIndent(adminapi.Failure{Code: adminapi.CodeOf(err), Text: err.Error()}, "", "  ") // strings always have a JSON form
			_ = o.print(append(body, '\n'), "")                                                                      // the command's own error matters more
		}
		return err
	}
	return cmd
}

// client returns a client for the node that the flags name.
func (o *adminFlags) client() adminapi.Client {
	c := o.node
	c.Addr, c.Password = o.addr, cmp.Or(o.password, o.p.variable("RONDO_REQUIREPASS"), c.Password)
	if o.password != "" {
		c.Fallback = nil
	}
	return c
}

// decode parses the result of Client.Get or Client.Post. It returns the body as well, for --json.
func decode[T any](body []byte, err error) (*T, []byte, error) {
	if err != nil {
		return nil, nil, err
	}
	reply := new(T)
	if err := json.Unmarshal(body, reply); err != nil {
		return nil, nil, fmt.Errorf("read the answer: %w", err)
	}
	return reply, body, nil
}

// print prints a node's reply with --json, and otherwise a text about it.
func (o *adminFlags) print(body []byte, text string) error {
	if o.asJSON {
		text = string(body)
	}
	o.printed = o.printed || text != ""
	_, err := io.WriteString(o.p.out, text)
	return err
}

// printProgress is print for a watch: it does not print the same line twice in a row.
func (o *adminFlags) printProgress(body []byte, line string) error {
	if line == o.lastLine {
		return o.print(body, "")
	}
	o.lastLine = line
	return o.print(body, line+"\n")
}

// watchEvery is how often a watched node is queried.
const watchEvery = 500 * time.Millisecond

// pause waits until the next query of a watch is due.
func pause(ctx context.Context) error { return sleep.For(ctx, watchEvery) }

// aligned aligns the columns of a table whose cells are separated by tabs.
func aligned(table string) string {
	var b strings.Builder
	t := tabwriter.NewWriter(&b, 0, 0, 2, ' ', 0)
	_, _ = io.WriteString(t, table) // into a strings.Builder, which cannot fail
	_ = t.Flush()
	return b.String()
}

// bar draws a progress bar.
func bar[N int | uint64](done, all N) string {
	const width = 30
	full := int(width * min(done, all) / max(all, 1))
	return "[" + strings.Repeat("#", full) + strings.Repeat(".", width-full) + "]"
}
