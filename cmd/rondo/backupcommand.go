package main

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/internal/adminapi"
)

// newBackup makes the command that backs up a ring while it serves.
func newBackup(p process) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := &cobra.Command{
		Use:   "backup [name]",
		Short: "Back up a running cluster or standalone node",
		Long: `Back up all members of the ring while they serve. Each writes to backups/<name> in its own
data directory, where the backup takes little disk space at first. Copy those directories to other
machines, and remove them: overwritten data uses disk space until then.

Every write that was acknowledged before this command is in the backup. The command returns once
all files have their checksums. rondo restore makes a data directory of a backup.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := time.Now().UTC().Format("20060102T150405Z")
			if len(args) > 0 {
				name = args[0]
			}
			return o.backUp(cmd.Context(), name)
		},
	}
	return o.bind(cmd, false, false)
}

// backUp starts a backup, and follows it to its end.
func (o *adminFlags) backUp(ctx context.Context, name string) error {
	p, body, err := decode[adminapi.BackupStatus](o.client().Post(ctx, "/admin/backup", adminapi.BackupRequest{Name: name}))
	for err == nil {
		text, running := backupProgress(p)
		if !running {
			return errors.Join(o.print(body, backupTable(p)), backupError(p))
		}
		if err := o.printProgress(nil, text); err != nil { // --json prints only the last reply
			return err
		}
		if err := pause(ctx); err != nil {
			return fmt.Errorf("the backup goes on: see GET /admin/backup of the node: %w", err)
		}
		p, body, err = decode[adminapi.BackupStatus](o.client().Get(ctx, "/admin/backup?name="+url.QueryEscape(name)))
	}
	return err
}

// backupProgress says how far the backup is, and whether any node is still at it.
func backupProgress(p *adminapi.BackupStatus) (text string, under bool) {
	done, all, copying := int64(0), int64(0), 0
	for _, l := range p.Nodes {
		done, all = done+l.Done, all+l.All
		copying += b2i(l.Stage == adminapi.BackupCopying)
		under = under || l.Stage == adminapi.BackupCopying || l.Stage == adminapi.BackupChecking
	}
	if copying > 0 {
		return fmt.Sprintf("copying: %d of %d nodes to go", copying, len(p.Nodes)), under
	}
	return fmt.Sprintf("checksums: %s of %s", megabytes(uint64(done)), megabytes(uint64(all))), under
}

func backupTable(p *adminapi.BackupStatus) string {
	table := "NODE\tCLIENTS\tSTATE\tSIZE\tDIRECTORY ON ITS MACHINE\n"
	for _, l := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\t%s\t%s\n", l.Node, l.Client, l.Stage, megabytes(uint64(l.All)), orDash(l.Dir))
	}
	for _, l := range p.Missing {
		table += fmt.Sprintf("%s\t%s\tMISSING\t-\t-\n", l.Node, orDash(l.Client))
	}
	return aligned(table)
}

// backupError returns nil for a backup of the whole ring.
func backupError(p *adminapi.BackupStatus) error {
	var bad []string
	for _, l := range p.Nodes {
		switch {
		case l.Stage != adminapi.BackupDone:
			bad = append(bad, fmt.Sprintf("node %s (%s): %s", l.Node, l.Client, l.Error))
		case l.Ring != p.Nodes[0].Ring:
			bad = append(bad, fmt.Sprintf("node %s (%s) has a backup of epoch %d, node %s of epoch %d: the ring has changed meanwhile, make another backup",
				l.Node, l.Client, l.Epoch, p.Nodes[0].Node, p.Nodes[0].Epoch))
		}
	}
	if len(bad) > 0 {
		return errors.New("the backup is of no use: " + strings.Join(bad, "; "))
	}
	for _, l := range p.Missing {
		bad = append(bad, fmt.Sprintf("node %s (%s)", l.Node, orDash(l.Client)))
	}
	if len(bad) > 0 {
		return fmt.Errorf("%s did not answer and is not in the backup. The others can be restored without it, and a new node can take its place then "+
			"(rondo admin node replace), as long as each partition has a majority of its copies", strings.Join(bad, ", "))
	}
	return nil
}
