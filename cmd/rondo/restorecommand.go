package main

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/node"
)

// newRestore makes the command that makes a data directory of a backup.
func newRestore(p cli.Process) *cobra.Command {
	var to founding.Restore
	var part backupPart
	rename, check := false, false
	cmd := &cobra.Command{
		Use:   "restore <backup>",
		Short: "Make the data directory of a node from its backup",
		Long: `Make the data directory --dir, which must be empty or new, from a backup that rondo admin
backup has written. Give the settings that the node will run with.

Restore all members of a ring, each with the same --as: a word that no earlier restore
of this backup had, such as today's date. Then start them. They form a ring with new node ids.
Nodes that were not restored cannot rejoin it.

With --from, <backup> is a name in that repository. To restore a whole cluster
from a repository with one command, use rondo admin restore.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if check {
				if err := backup.Check(cmd.Context(), args[0], everyTenth(cmd.OutOrStdout())); err != nil {
					return err
				}
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is whole\n", args[0])
				return err
			}
			l, err := conf.Load(cmd.Flags(), "", p.Env)
			if err != nil {
				return err
			}
			if rename {
				to.Name = l.ClusterName
			}
			r := node.Restoring(l.Config)
			r.To, r.Progress = to, everyTenth(cmd.OutOrStdout())
			if r.Tier, err = node.TierOptions(cmd.Context(), l.Config, p.Env, nil); err != nil {
				return err
			}
			switch {
			case part.location != "":
				part.name, part.storage = args[0], repository.OptionsOf(l.Config, p.Env)
				return part.restore(cmd, l.Config, r)
			case repository.IsS3(args[0]) || repository.Exists(args[0]):
				return fmt.Errorf("%s is a repository: write rondo restore latest --from %[1]s, or the name of a backup in place of latest", args[0])
			}
			return restoreDirectory(cmd, args[0], l.Config, r)
		},
	}
	bindSettings(cmd)
	cmd.Flags().StringVar(&to.Word, "as", "", "a word for this restore, the same for all members of the ring")
	cmd.Flags().BoolVar(&rename, "rename", false, "give the restored ring the name in the setting cluster.name, so that it can run beside the original")
	cmd.Flags().BoolVar(&check, "check", false, "only read the backup, and say whether it is whole")
	cmd.Flags().StringVar(&part.location, "from", "", "the repository that has the backup: a directory, or s3://bucket/prefix")
	cmd.Flags().StringVar(&part.node, "node", "", "with --from: the name, id or client address of the member to restore (default: the only member)")
	cmd.MarkFlagsMutuallyExclusive("check", "from")
	return cmd
}

// backupPart names one member's part of a backup in a repository.
type backupPart struct {
	location, name, node string
	storage              repository.Options
}

// restore downloads the part into the data directory, and restores it there.
func (part backupPart) restore(cmd *cobra.Command, cfg conf.Config, r backup.Restoring) error {
	if err := r.CheckEmpty(); err != nil {
		return err
	}
	repo, err := repository.Open(cmd.Context(), part.location, part.storage)
	if err != nil {
		return err
	}
	b, err := repo.Find(cmd.Context(), part.name)
	if err != nil {
		return err
	}
	id, err := part.member(b)
	if err != nil {
		return err
	}
	m, err := repo.Manifest(cmd.Context(), b, id)
	if err != nil {
		return err
	}
	if r.To, err = checkRestore(b.Name, m, cfg, r.To); err != nil {
		return err
	}
	later, err := repo.LaterCatalog(cmd.Context(), b, nil)
	if err != nil {
		return err
	}
	r.Later = later.Records
	if _, err := io.WriteString(cmd.OutOrStdout(), cli.RestoreWarnings(later.Warnings)); err != nil {
		return err
	}
	if err := backup.Unstage(cfg.Dir); err != nil {
		return err
	}
	r.From = backup.Staging(cfg.Dir)
	r.Download = func(dir string, overflow *backup.Overflow) error {
		return repo.Fetch(cmd.Context(), b.Ref(), id, repository.Target{Dir: dir, Overflow: overflow, Progress: everyTenth(cmd.OutOrStdout())})
	}
	return errors.Join(restore(cmd, r), backup.Unstage(cfg.Dir))
}

// member returns the member of a backup that --node names.
func (part backupPart) member(b repository.Backup) (object.NodeID, error) {
	var all []string
	var named []object.NodeID // names need not be unique
	for _, m := range b.Members {
		if part.node == member.HexID(m.Node) || part.node == m.Client || part.node == "" && len(b.Members) == 1 {
			return m.Node, nil
		}
		if m.Name != "" && m.Name == part.node {
			named = append(named, m.Node)
		}
		all = append(all, member.HexID(m.Node)+" ("+strings.TrimSpace(m.Name+" "+m.Client)+")")
	}
	if len(named) == 1 {
		return named[0], nil
	}
	return 0, fmt.Errorf("name a member of the backup %s with --node: %s", b.Name, strings.Join(all, ", "))
}

func restoreDirectory(cmd *cobra.Command, from string, cfg conf.Config, r backup.Restoring) error {
	_, err := os.Stat(from)
	if errors.Is(err, os.ErrNotExist) {
		return fmt.Errorf("%w\nFor a backup in a repository, add --from. To restore a running cluster, use rondo admin restore", err)
	}
	m, err := backup.Read(from)
	if err != nil {
		return err
	}
	if r.To, err = checkRestore(from, m, cfg, r.To); err != nil {
		return err
	}
	r.From = from
	return restore(cmd, r)
}

func restore(cmd *cobra.Command, r backup.Restoring) error {
	out, err := r.Restore(cmd.Context())
	if err != nil {
		return err
	}
	_, err = io.WriteString(cmd.OutOrStdout(), restoredText(r.Dir, out))
	return err
}

// checkRestore refuses flags and settings that do not fit a backup. It returns to with a word.
func checkRestore(from string, m *backup.Manifest, cfg conf.Config, to founding.Restore) (founding.Restore, error) {
	was, err := m.Document()
	if err != nil {
		return to, err
	}
	switch {
	case was == nil:
	case to.Name == "" && cfg.ClusterName != conf.Default().ClusterName && cfg.ClusterName != was.Name:
		return to, fmt.Errorf("the backup %s is of the cluster named %s, and the settings are of %s (cluster.name): take the right backup. "+
			"If it is the right one, --rename gives it the new name", from, was.Name, cfg.ClusterName)
	case to.Word == "" && len(was.Members) > 1:
		return to, fmt.Errorf("the backup %s is of one of %d members of a ring. Restore each of them from its own backup, all with the same --as and a word "+
			"that no earlier restore had, such as --as %s. A single member is replaced by a new, empty node instead (rondo admin node replace)",
			from, len(was.Members), time.Now().Format(time.DateOnly))
	case to.Word == "":
		to.Word = rand.Text()
	}
	return to, nil
}

// everyTenth returns a function that prints how much is done, ten times at most.
func everyTenth(w io.Writer) func(done, all int64) {
	said := int64(0)
	return func(done, all int64) {
		if all == 0 || done*10/all == said {
			return
		}
		said = done * 10 / all
		_, _ = fmt.Fprintf(w, "%s of %s\n", humanize.IBytes(uint64(done)), humanize.IBytes(uint64(all))) // progress only
	}
}

func restoredText(dir string, r *backup.Restored) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s is as node %s was at %s, and is node %s now.\n", dir, member.HexID(r.Manifest.Node), r.Manifest.Began.Format(time.RFC3339), member.HexID(r.Node))
	if r.Ring != nil && len(r.Ring.Members) > 1 {
		fmt.Fprintf(&b, "It is one of the %d members of ring %08x, epoch %d: the other restores must print the same ring. Restore them all, then start them.\n",
			len(r.Ring.Members), r.Ring.Short, r.Ring.Epoch)
		if r.Renamed {
			b.WriteString("The renamed ring does not use the old addresses. Start each node with --join and the address of another restored node.\n")
		}
	}
	b.WriteString("If its certificate in peer-tls names a node id, it needs a certificate for the new id.\n")
	return b.String() + cli.RestoreWarnings(r.Warnings)
}
