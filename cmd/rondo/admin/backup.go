package admin

import (
	"context"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

// newBackup makes the command that backs up a ring while it serves.
func newBackup(p cli.Process) *cobra.Command {
	o, to := &adminFlags{p: p}, ""
	cmd := &cobra.Command{
		Use:   "backup [name]",
		Short: "Back up a running cluster or standalone node",
		Long: `Back up all members of the ring while they serve. Every write that was acknowledged before this
command is in the backup.

With --to or the setting backup.to, each node uploads its data to a repository: a directory that
all nodes share, or s3://bucket/prefix. Files that the repository has are not uploaded again. The
backup goes on if this command is interrupted. rondo backup lists, verifies and prunes backups.

Without a repository, each node writes to backups/<name> in its own data directory, where the
backup takes little disk space at first. Copy those directories to other machines, and remove
them: overwritten data uses disk space until then.`,
		Example: `  rondo admin backup --to s3://backups/rondo
  rondo admin backup monday --to /mnt/backups/rondo`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			name := time.Now().UTC().Format("20060102T150405Z")
			if len(args) > 0 {
				name = args[0]
			}
			if cmd.Flags().Changed("to") && to == "" { // such as an unset variable in a script
				return errors.New("--to is empty: give an absolute path, s3://bucket/prefix, or local")
			}
			return o.backUp(cmd.Context(), adminapi.BackupRequest{Name: name, To: to})
		},
	}
	cmd.Flags().StringVar(&to, "to", "", "the repository, as an absolute path or s3://bucket/prefix; or local, for the data directories (default: the node's backup.to)")
	return o.bind(cmd, false, false)
}

// backUp starts a backup, and follows it to its end.
func (o *adminFlags) backUp(ctx context.Context, req adminapi.BackupRequest) error {
	p, body, err := decode[adminapi.BackupStatus](o.client().Post(ctx, "/admin/backup", req))
	switch {
	case err != nil:
	case p.ID != "":
		err = o.followUpload(ctx, p, body)
	default:
		err = o.followLocal(ctx, req.Name, p, body)
	}
	if err == nil && p.Unpaused != "" {
		return fmt.Errorf("the backup can be restored, but may contain a part of a transaction: %s. Run rondo status, and make another backup", p.Unpaused)
	}
	return err
}

// followLocal follows a backup into the data directories to its end. p and body are the reply that began it.
func (o *adminFlags) followLocal(ctx context.Context, name string, p *adminapi.BackupStatus, body []byte) (err error) {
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
	done, all, copying, checking := int64(0), int64(0), 0, 0
	for _, l := range p.Nodes {
		done, all = done+l.Done, all+l.All
		copying += b2i(l.Stage == adminapi.BackupCopying)
		checking += b2i(l.Stage == adminapi.BackupChecking)
		under = under || l.InProgress()
	}
	if copying > 0 {
		return fmt.Sprintf("copying: %d of %d nodes to go", copying, len(p.Nodes)), under
	}
	step := "checksums"
	if p.ID != "" && checking == 0 {
		step = "uploading"
	}
	return fmt.Sprintf("%s: %s of %s", step, humanize.IBytes(uint64(done)), humanize.IBytes(uint64(all))), under
}

func backupTable(p *adminapi.BackupStatus) string {
	table := "NODE\tCLIENTS\tSTATE\tSIZE\tDIRECTORY ON ITS MACHINE\n"
	for _, l := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\t%s\t%s\n", l.Node, l.Client, l.Stage, humanize.IBytes(uint64(l.All)), cli.OrDash(l.Dir))
	}
	for _, l := range p.Missing {
		table += fmt.Sprintf("%s\t%s\tMISSING\t-\t-\n", l.Node, cli.OrDash(l.Client))
	}
	return cli.Aligned(table)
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
		bad = append(bad, fmt.Sprintf("node %s (%s)", l.Node, cli.OrDash(l.Client)))
	}
	if len(bad) > 0 {
		return fmt.Errorf("%s did not answer and is not in the backup. "+
			"rondo admin restore --reshape takes the keys from the other replicas, if each partition has a copy", strings.Join(bad, ", "))
	}
	return nil
}

// uploadSilence is how long a node may give no answer before the command stops waiting for it. An upload may take hours, and outlive a
// short stall.
const uploadSilence = 15 * time.Second

// followUpload follows a backup to a repository to its end. p and body are the reply that began it.
func (o *adminFlags) followUpload(ctx context.Context, p *adminapi.BackupStatus, body []byte) error {
	line := cli.NewProgressLine(o.p.Err)
	defer line.End()
	name, to, heard := p.Name, p.To, time.Now()
	unknown := func(err error) error {
		return fmt.Errorf("%w\nthe result of the backup %s is unknown: rondo backup list %s shows whether it is finished", err, name, to)
	}
	for {
		text, running := backupProgress(p)
		silent := !p.Finished && slices.ContainsFunc(p.Nodes, func(l adminapi.NodeBackup) bool { return l.Silent })
		if !running && (!silent || time.Since(heard) > uploadSilence) {
			break
		}
		step, figures, _ := strings.Cut(text, ": ")
		line.Show(step, figures)
		if pause(ctx) != nil {
			return fmt.Errorf("interrupted, but the backup %s goes on: rondo backup list %s shows when it is finished", name, to)
		}
		next, nextBody, err := decode[adminapi.BackupStatus](o.client().Get(ctx, "/admin/backup?name="+url.QueryEscape(name)))
		switch {
		case err != nil && time.Since(heard) > uploadSilence:
			return unknown(err)
		case err != nil:
		case next.ID != p.ID:
			return unknown(errors.New("the node was restarted, or has begun another backup"))
		default:
			if p, body = next, nextBody; slices.ContainsFunc(p.Nodes, adminapi.NodeBackup.InProgress) {
				heard = time.Now()
			}
		}
	}
	line.End()
	p.To = to
	return errors.Join(o.print(body, uploadTable(p, o.nodeNames(ctx))), uploadError(p))
}

func uploadTable(p *adminapi.BackupStatus, names map[string]string) string {
	table := "NODE\tCLIENTS\tSTATE\tSIZE\tUPLOADED\tNAME\n"
	for _, l := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\t%s\t%s\t%s\n", l.Node, l.Client, l.Stage, humanize.IBytes(uint64(l.All)), humanize.IBytes(uint64(l.Uploaded)), cli.OrDash(names[l.Node]))
	}
	for _, l := range p.Missing {
		table += fmt.Sprintf("%s\t%s\tMISSING\t-\t-\t%s\n", l.Node, cli.OrDash(l.Client), cli.OrDash(names[l.Node]))
	}
	if !p.Finished {
		return cli.Aligned(table)
	}
	return cli.Aligned(table) + fmt.Sprintf("The backup %s is finished in %s.\n", p.Name, p.To)
}

// uploadError returns nil if the repository has a finished backup of all members.
func uploadError(p *adminapi.BackupStatus) error {
	if p.Finished {
		return backupError(&adminapi.BackupStatus{Missing: p.Missing})
	}
	errs := []error{fmt.Errorf("the backup %s is unfinished, and cannot be restored. The next backup reuses the uploaded files", p.Name)}
	for _, l := range p.Nodes {
		if l.Stage != adminapi.BackupDone {
			errs = append(errs, fmt.Errorf("node %s (%s): %s", l.Node, l.Client, l.Error))
		}
	}
	return errors.Join(errs...)
}
