package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/backup/moment"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/internal/stdx"
)

func newAdminRestore(p cli.Process) *cobra.Command {
	r := &ringRestore{adminFlags: adminFlags{p: p}}
	var req adminapi.RestoreRequest
	cancel, finish := false, false
	cmd := &cobra.Command{
		Use:   "restore [name]",
		Short: "Replace the data of a running cluster with a backup",
		Long: `Restore a backup from a repository onto a running cluster of any size, or onto a standalone
node. The name "latest" stands for the newest backup. With --at, the continuous backup is
restored to that time, and no name is needed.

Each node downloads its part beside its present data. When all nodes are ready, they restart
on the restored data. The cluster keeps the users, settings and functions that its own commands
have set or deleted, and takes all others from the backup. The command first names these
changes. With --dry-run it stops there.
If the command fails or is interrupted before that, the cluster is unchanged.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			switch {
			case (cancel || finish) == (len(args) == 1 || req.At != nil):
				return errors.New(`name a backup, such as "latest", or a time with --at, or else give --cancel or --finish`)
			case cancel:
				return r.single(cmd.Context(), adminapi.RestoreRequest{Step: adminapi.RestoreCancel}, "The downloaded data is deleted.\n")
			case finish:
				req.Step = adminapi.RestoreFinish
				return r.single(cmd.Context(), req, "The node restarts on the restored data.\n")
			}
			req.Step, req.Name = adminapi.RestoreBegin, strings.Join(args, "")
			return r.run(cmd.Context(), req)
		},
	}
	f := cmd.Flags()
	f.StringVar(&req.From, "from", "", "the repository: a directory that all nodes share, or s3://bucket/prefix (default: the node's backup.to)")
	cli.BindAt(cmd, &req.At)
	f.BoolVar(&req.Replace, "replace", false, "restore although the cluster has keys, and delete them")
	f.BoolVar(&req.Rename, "rename", false, "restore although the backup is of a cluster with another cluster.name")
	f.BoolVar(&req.Reshape, "reshape", false, "keep this cluster's members, racks and replica count even if it has as many nodes as the backup")
	f.BoolVar(&r.dryRun, "dry-run", false, "download the backup and name the users and settings that would change, but do not switch")
	f.BoolVar(&cancel, "cancel", false, "delete the downloads of a restore whose command was killed")
	f.BoolVar(&finish, "finish", false, "switch only the node at --addr, which has missed the switch of the other nodes")
	cmd.MarkFlagsMutuallyExclusive("cancel", "finish", "dry-run")
	return r.bind(cmd, false, false)
}

// ringRestore takes a ring through the steps of a restore.
type ringRestore struct {
	adminFlags
	id       string
	reshaped bool
	dryRun   bool
}

func (r *ringRestore) post(ctx context.Context, req adminapi.RestoreRequest) (*adminapi.RestoreStatus, []byte, error) {
	req.ID = r.id
	return decode[adminapi.RestoreStatus](r.client().Post(ctx, "/admin/restore", req))
}

func (r *ringRestore) single(ctx context.Context, req adminapi.RestoreRequest, done string) error {
	_, body, err := r.post(ctx, req)
	if err != nil {
		return err
	}
	return r.print(body, done)
}

// begin takes the first step. It shows progress while the node waits for the latest time to pass the request.
func (r *ringRestore) begin(ctx context.Context, req adminapi.RestoreRequest) (*adminapi.RestoreStatus, error) {
	var showing sync.WaitGroup
	defer showing.Wait()
	waiting, stop := context.WithCancel(ctx)
	defer stop()
	if req.At != nil && req.At.IsZero() && req.Replace && !r.asJSON {
		showing.Go(func() {
			const first, every = time.Second, 5 * time.Second
			for began, wait := time.Now(), first; stdx.Sleep(waiting, wait) == nil; wait = every {
				_, _ = fmt.Fprintf(r.p.Out, "waiting for the last writes to be uploaded: %v of up to %v\n", time.Since(began).Round(time.Second), adminapi.LatestTimeout)
			}
		})
	}
	p, _, err := r.post(ctx, req)
	return p, err
}

func (r *ringRestore) run(ctx context.Context, req adminapi.RestoreRequest) error {
	p, err := r.begin(ctx, req)
	if err != nil {
		return err
	}
	r.id, r.reshaped = p.ID, p.Reshaped
	text := fmt.Sprintf("Restoring %s, made at %s.\n", p.Name, p.Began.Format(time.RFC3339))
	if req.At != nil {
		text += cli.ReplayText(*req.At, p.At) + "\n"
	}
	text += cli.RestoreWarnings(p.Warnings)
	if err = r.print(nil, text); err == nil {
		p.Nodes, err = r.download(ctx)
	}
	if err == nil {
		err = r.print(nil, cli.RestoreWarnings(addNodeWarnings(p)))
	}
	if err == nil {
		_, _, err = r.post(ctx, adminapi.RestoreRequest{Step: adminapi.RestoreCheck})
	}
	if err != nil {
		return r.giveUp(ctx, err)
	}
	body, err := json.MarshalIndent(p, "", "  ")
	if err != nil {
		return r.giveUp(ctx, err)
	}
	if r.dryRun {
		_, _, err := r.post(ctx, adminapi.RestoreRequest{Step: adminapi.RestoreCancel})
		return errors.Join(err, r.print(append(body, '\n'), "The backup can be restored. The cluster is unchanged, because of --dry-run.\n"))
	}
	switched, _, err := r.post(context.WithoutCancel(ctx), adminapi.RestoreRequest{Step: adminapi.RestoreSwitch})
	if adminapi.CodeOf(err) == adminapi.CodeRefused {
		return r.giveUp(ctx, err)
	} else if err != nil {
		// The nodes may have switched, so their downloads must stay.
		return fmt.Errorf("%w\nSome nodes may have switched. %s", err, finishAdvice(req))
	}
	for _, l := range switched.Nodes {
		if l.Stage != adminapi.RestoreSwitching {
			return fmt.Errorf("node %s may have missed the switch: %s. %s", l.Client, l.Error, finishAdvice(req))
		}
	}
	if err := r.awaitRestart(ctx, p.Nodes); err != nil {
		return err
	}
	return r.print(append(body, '\n'), restoreTable(p, r.nodeNames(ctx)))
}

// addNodeWarnings adds the warnings of the nodes to those of the whole restore, each once, and returns the added warnings.
func addNodeWarnings(p *adminapi.RestoreStatus) []string {
	before := len(p.Warnings)
	for _, l := range p.Nodes {
		for _, w := range l.Warnings {
			if !slices.Contains(p.Warnings, w) {
				p.Warnings = append(p.Warnings, w)
			}
		}
	}
	return p.Warnings[before:]
}

func finishAdvice(req adminapi.RestoreRequest) string {
	flags := "--finish"
	if req.Replace {
		flags += " --replace"
	}
	return "For each node that still has its old id in rondo admin node list, run: rondo admin restore " + flags + " --addr NODE. " +
		"Then start any node that has stopped"
}

// download follows the nodes until all are ready.
func (r *ringRestore) download(ctx context.Context) ([]adminapi.NodeRestore, error) {
	for {
		p, _, err := r.post(ctx, adminapi.RestoreRequest{Step: adminapi.RestorePoll})
		if err != nil {
			return nil, err
		}
		done, all, ready, slowest := int64(0), int64(0), 0, int64(100)
		for _, l := range p.Nodes {
			done, all, ready = done+l.Done, all+l.All, ready+b2i(l.Stage == adminapi.RestoreReady)
			slowest = min(slowest, 100*l.Done/max(l.All, 1))
		}
		if ready == len(p.Nodes) {
			return p.Nodes, nil
		}
		line := fmt.Sprintf("downloading: %s of %s, %d of %d nodes ready", humanize.IBytes(uint64(done)), humanize.IBytes(uint64(all)), ready, len(p.Nodes))
		if all == 0 {
			line = "opening the repository"
		} else if r.reshaped {
			line = fmt.Sprintf("merging: %d%%, %d of %d nodes ready", slowest, ready, len(p.Nodes))
		}
		if err := errors.Join(r.printProgress(nil, line), pause(ctx)); err != nil {
			return nil, err
		}
	}
}

// giveUp deletes the downloads, also after an interrupt.
func (r *ringRestore) giveUp(ctx context.Context, reason error) error {
	if _, _, err := r.post(context.WithoutCancel(ctx), adminapi.RestoreRequest{Step: adminapi.RestoreCancel}); err != nil {
		return fmt.Errorf("%w\nThe cluster is unchanged. To delete the downloads, run: %s", reason, "rondo admin restore --cancel"+r.client().Flags)
	}
	return fmt.Errorf("%w\nThe cluster is unchanged", reason)
}

// restartTimeout is how long the nodes may take to stop and to start again.
const restartTimeout = 5 * time.Minute

// awaitRestart returns when all nodes serve under their new ids.
func (r *ringRestore) awaitRestart(ctx context.Context, nodes []adminapi.NodeRestore) error {
	ctx, cancel := context.WithTimeout(ctx, restartTimeout)
	defer cancel()
	for {
		var members []adminapi.Member
		if p, _, err := r.ring(ctx); err == nil {
			if members = p.Members; p.Local != nil {
				members = append(members, *p.Local)
			}
		}
		var late []string
		for _, l := range nodes {
			if !slices.ContainsFunc(members, func(m adminapi.Member) bool { return m.ID == l.Becomes && m.Alive && !m.Starting && !m.Silent }) {
				late = append(late, l.Client)
			}
		}
		if len(late) == 0 {
			return nil
		}
		if err := r.printProgress(nil, fmt.Sprintf("restarting: %d of %d nodes to go", len(late), len(nodes))); err != nil {
			return err
		}
		if err := pause(ctx); err != nil {
			return fmt.Errorf("all nodes have switched to the backup, but these do not serve yet: %s. Read their logs, and wait with: %s",
				strings.Join(late, ", "), r.client().Suggest("rondo admin ring wait --healthy"))
		}
	}
}

func restoreTable(p *adminapi.RestoreStatus, names map[string]string) string {
	table := "CLIENTS\tNODE IN THE BACKUP\tNEW ID\tSIZE\tNAME\n"
	for _, l := range p.Nodes {
		table += fmt.Sprintf("%s\t%s\t%s\t%s\t%s\n", l.Client, l.Member, l.Becomes, humanize.IBytes(uint64(l.All)), cli.OrDash(names[l.Becomes]))
	}
	served := p.Name
	if !p.At.IsZero() {
		served += ", with the writes before " + moment.Format(p.At)
	}
	text := cli.Aligned(table) + "The cluster serves the backup " + served + ".\n"
	if p.Absent > 0 && p.Reshaped {
		text += "The backup lacks " + english.Plural(p.Absent, "member", "members") + ", so the keys were restored from the other replicas.\n"
	} else if p.Absent > 0 {
		text += "The backup lacks " + english.Plural(p.Absent, "member", "members") + ", so the cluster is degraded. " +
			"Start a new node for each, and run rondo admin node replace.\n" +
			"To get a healthy cluster of this size instead, restore onto empty nodes with --reshape.\n"
	}
	return text
}
