package main

import (
	"crypto/rand"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cmd/internal/backup"
	"github.com/rondokv/rondo/cmd/internal/node"
	"github.com/rondokv/rondo/conf"
)

// newRestore makes the command that makes a data directory of a backup.
func newRestore(p process) *cobra.Command {
	var to founding.Restore
	rename, check := false, false
	cmd := &cobra.Command{
		Use:   "restore <backup>",
		Short: "Make the data directory of a node from its backup",
		Long: `Make the data directory --dir, which must be empty or new, from a backup that rondo admin
backup has written. Give the settings that the node will run with.

Restore all members of a ring, each with the same --as: a word that no earlier restore
of this backup had, such as today's date. Then start them. They form a ring with new node ids.
Nodes that were not restored cannot rejoin it.`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if check {
				if err := backup.Check(cmd.Context(), args[0], everyTenth(cmd.OutOrStdout())); err != nil {
					return err
				}
				_, err := fmt.Fprintf(cmd.OutOrStdout(), "%s is whole\n", args[0])
				return err
			}
			l, err := conf.Load(cmd.Flags(), "", p.env)
			if err != nil {
				return err
			}
			if rename {
				to.Name = l.ClusterName
			}
			return restore(cmd, args[0], l.Config, to)
		},
	}
	bindSettings(cmd)
	cmd.Flags().StringVar(&to.Word, "as", "", "a word for this restore, the same for all members of the ring")
	cmd.Flags().BoolVar(&rename, "rename", false, "give the restored ring the name in the setting cluster.name, so that it can run beside the original")
	cmd.Flags().BoolVar(&check, "check", false, "only read the backup, and say whether it is whole")
	return cmd
}

func restore(cmd *cobra.Command, from string, cfg conf.Config, to founding.Restore) error {
	m, err := backup.Read(from)
	if err != nil {
		return err
	}
	was, err := m.Document()
	if err != nil {
		return err
	}
	switch {
	case was == nil:
	case to.Name == "" && cfg.ClusterName != conf.Default().ClusterName && cfg.ClusterName != was.Name:
		return fmt.Errorf("the backup %s is of the cluster named %s, and the settings are of %s (cluster.name): take the right backup. "+
			"If it is the right one, --rename gives it the new name", from, was.Name, cfg.ClusterName)
	case to.Word == "" && len(was.Members) > 1:
		return fmt.Errorf("the backup %s is of one of %d members of a ring. Restore each of them from its own backup, all with the same --as and a word "+
			"that no earlier restore had, such as --as %s. A single member is replaced by a new, empty node instead (rondo admin node replace)",
			from, len(was.Members), time.Now().Format(time.DateOnly))
	case to.Word == "":
		to.Word = rand.Text()
	}
	w := cmd.OutOrStdout()
	r := backup.Restoring{From: from, Dir: cfg.Dir, To: to, Forget: node.ProcessStates(), Progress: everyTenth(w)}
	out, err := r.Restore(cmd.Context())
	if err != nil {
		return err
	}
	_, err = io.WriteString(w, restoredText(cfg.Dir, out))
	return err
}

// everyTenth returns a function that prints how much is done, ten times at most.
func everyTenth(w io.Writer) func(done, all int64) {
	said := int64(0)
	return func(done, all int64) {
		if all == 0 || done*10/all == said {
			return
		}
		said = done * 10 / all
		_, _ = fmt.Fprintf(w, "%s of %s\n", megabytes(uint64(done)), megabytes(uint64(all))) // progress only
	}
}

func restoredText(dir string, r *backup.Restored) string {
	var b strings.Builder
	fmt.Fprintf(&b, "%s is as node %s was at %s, and is node %s now.\n", dir, member.HexID(r.Manifest.Node), r.Manifest.Began.Format(time.RFC3339), member.HexID(r.Node))
	if r.Ring != nil && len(r.Ring.Members) > 1 {
		fmt.Fprintf(&b, "It is one of the %d members of ring %08x, epoch %d: the other restores must print the same ring. Restore them all, then start them.\n",
			len(r.Ring.Members), r.Ring.Short, r.Ring.Epoch)
		if r.Renamed {
			b.WriteString("The renamed ring does not use the old addresses. Start each node with --join and the gossip address of another restored node.\n")
		}
	}
	b.WriteString("With peer-tls it needs a certificate for its new id.\n")
	return b.String()
}
