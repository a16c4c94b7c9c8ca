package main

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/dustin/go-humanize/english"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/backup/encryption"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/stdx"
)

// newRepository makes the commands that work on a backup repository without a node.
func newRepository(p cli.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "backup",
		Short: "List, verify and prune the backups in a repository",
		Long: `Work on a backup repository: a directory, or s3://bucket/prefix. Only restore-keys needs a running node.
To make a backup, use rondo admin backup.

The S3 endpoint and credentials come from --config, the backup.* flags, the RONDO_BACKUP_*
variables, or the standard AWS variables and credentials file. If nothing names a repository,
an endpoint or a node (RONDO_ADDR), the settings come from /etc/rondo/rondo.yml.`,
		Args: help.KnownCommand,
		RunE: help.PrintAndFail,
	}
	cmd.AddCommand(newBackupList(p), newBackupVerify(p), help.NeverSuggest(newBackupPrune(p)), newBackupKeygen(p), help.NeverSuggest(newRestoreKeys(p)))
	return cmd
}

// repositoryFlags holds the flags of a command on a repository.
type repositoryFlags struct {
	p      cli.Process
	asJSON bool
	ofTier bool // the command also takes the S3 settings of the tier

	clusterName string // open sets it, unless cluster.name has its default
	dir         string // open sets it if the settings come from a file, or name a data directory
}

func (o *repositoryFlags) bind(cmd *cobra.Command) *cobra.Command {
	cmd.Flags().BoolVar(&o.asJSON, "json", false, "print the result as JSON")
	conf.BindSome(cmd.Flags(), func(s conf.Setting) bool {
		return isRepositorySetting(s) || o.ofTier && s.Private && strings.HasPrefix(s.Name, "tier.")
	})
	cmd.Flags().SortFlags = false
	return cmd
}

// isRepositorySetting reports whether a command needs a setting to read a repository.
func isRepositorySetting(s conf.Setting) bool {
	return s.Private && strings.HasPrefix(s.Name, "backup.")
}

// open opens the repository in the first argument, or else that in backup.to.
func (o *repositoryFlags) open(cmd *cobra.Command, args []string) (*repository.Repository, error) {
	l, err := o.p.LocationSettings(cmd, len(args) > 0)
	if err != nil {
		return nil, err
	}
	if l.Source("cluster.name") != conf.SourceDefault {
		o.clusterName = l.ClusterName
	}
	if l.File != "" || conf.IsGiven(l.Source("dir")) {
		o.dir = l.Dir
	}
	location := l.BackupTo
	if len(args) > 0 {
		location = args[0]
	}
	if location == "" {
		return nil, errors.New("name the repository: a directory, or s3://bucket/prefix. Or give a --config that sets backup.to")
	}
	return repository.Open(cmd.Context(), location, repository.OptionsOf(l.Config, o.p.Env))
}

// print prints a value with --json, and otherwise a text.
func (o *repositoryFlags) print(value any, text string) error {
	if o.asJSON {
		out := json.NewEncoder(o.p.Out)
		out.SetIndent("", "  ")
		return out.Encode(value)
	}
	_, err := io.WriteString(o.p.Out, text)
	return err
}

func newBackupList(p cli.Process) *cobra.Command {
	o := &repositoryFlags{p: p}
	return o.bind(&cobra.Command{
		Use:     "list [location]",
		Short:   "List the backups in a repository, and the restorable times",
		Example: "  rondo backup list s3://backups/rondo\n  sudo rondo backup list",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			repo, err := o.open(cmd, args)
			if err != nil {
				return err
			}
			all, err := repo.List(cmd.Context())
			if err != nil {
				return err
			}
			archives, err := repo.Archives(cmd.Context(), all)
			if err != nil {
				return err
			}
			text := cmp.Or(backupsTable(all), "The repository has no backups.\n") + archivesText(archives)
			return o.print(map[string]any{"backups": withRanges(backupRows(all), archives)}, text)
		},
	})
}

func newBackupVerify(p cli.Process) *cobra.Command {
	o := &repositoryFlags{p: p}
	return o.bind(&cobra.Command{
		Use:   "verify [location [name]]",
		Short: "Read every byte of a backup, or of all backups, and report damage",
		Long: `Read every file of a backup and compare it with its checksum. Without a name, all finished
backups are verified. The name latest stands for the newest backup.
The later writes in the continuous backup are verified too.
An encrypted backup needs --backup.key-file.

A damaged file is marked in the repository, so that the next backup does not rely on it.
The exit status is 0 only if there is a finished backup, and nothing is damaged.`,
		Args: cobra.MaximumNArgs(2),
		RunE: func(cmd *cobra.Command, args []string) error {
			repo, err := o.open(cmd, args)
			if err != nil {
				return err
			}
			name, line := "", cli.NewProgressLine(p.Err)
			if len(args) > 1 {
				name = args[1]
			}
			v, err := repo.Verify(cmd.Context(), name, func(done, all int64) { line.Show("verifying", cli.Percent(done, all)) })
			if line.End(); v == nil {
				return err
			}
			if err != nil {
				err = fmt.Errorf("the result could not be saved, so the next backup does not know it: %w", err)
			}
			return errors.Join(o.print(verifiedJSON(v), verifiedText(v)), verifiedError(v), err)
		},
	})
}

func verifiedError(v *repository.Verified) error {
	switch {
	case len(v.Damages) > 0:
		return fmt.Errorf("found %s. Make a new backup now: it replaces the damaged files that the nodes still have",
			english.Plural(len(v.Damages), "damaged file", "damaged files"))
	case len(v.Backups) == 0:
		return errors.New("the repository has no finished backup")
	}
	return nil
}

func newBackupPrune(p cli.Process) *cobra.Command {
	o := &repositoryFlags{p: p}
	var policy repository.Policy
	like := ""
	cmd := &cobra.Command{
		Use:   "prune [location [name...]]",
		Short: "Delete old backups, and the files that no backup needs",
		Long: `Delete the named backups, and the backups that --keep and --older-than select. With both flags,
a backup is deleted only if both allow it. The last finished backup is deleted only if you name it.

--keep and --older-than apply to one cluster. If the repository has backups of several clusters,
the command deletes nothing, and lists their ids for --cluster. In a job that makes a backup and
then prunes, give --like the name of that backup: it names the cluster, and spares other manual backups.

The longest pause between later backups, or since the last backup, does not count for the age of
a backup, because it may be the jump of a clock. With a continuous backup, --older-than keeps every
time within the age restorable, so it also keeps the newest backup before that age.

Every prune also deletes unfinished backups that are no longer running, and the files that no
remaining backup needs. It is safe to run during a backup.`,
		Example: "  rondo backup prune s3://backups/rondo --keep 7 --older-than 30d\n  rondo backup prune /mnt/backups/rondo monday --dry-run",
		RunE: func(cmd *cobra.Command, args []string) error {
			if cmd.Flags().Changed("keep") && policy.Keep < 1 {
				return errors.New("--keep must be at least 1: to delete the last backup, name it")
			}
			repo, err := o.open(cmd, args)
			if err != nil {
				return err
			}
			policy.Caller = o.clusterName
			if o.dir != "" {
				policy.CallerNode, _ = engine.NodeIn(o.dir) // a machine that only prunes has no data directory
			}
			policy.Names = args[min(1, len(args)):]
			if cmd.Flags().Changed("like") {
				owner, err := repo.Find(cmd.Context(), like)
				if err != nil {
					return err
				}
				policy.Owner = &owner
			}
			done, err := pruneInTurn(cmd.Context(), repo, policy, p.Err)
			if err != nil {
				return err
			}
			return o.print(prunedJSON(done, policy.DryRun), prunedText(done, policy.DryRun))
		},
	}
	cmd.Flags().IntVar(&policy.Keep, "keep", 0, "keep this many of the newest finished backups; automatic backups count only if they were scheduled")
	cmd.Flags().Func("older-than", "delete only backups older than this `age`, such as 30d or 12h", func(text string) (err error) {
		policy.OlderThan, err = conf.ParseDuration(text)
		if err != nil || policy.OlderThan <= 0 {
			return errors.New("expected an age such as 30d or 12h")
		}
		return nil
	})
	cmd.Flags().StringVar(&like, "like", "", "delete only backups of this `backup`'s cluster: the automatic backups, and the backups whose names differ from it only in digits")
	cmd.Flags().StringVar(&policy.Cluster, "cluster", "", "delete only backups of the cluster with this `id`")
	cmd.MarkFlagsMutuallyExclusive("like", "cluster")
	cmd.Flags().BoolVar(&policy.DryRun, "dry-run", false, "show the result, and delete nothing")
	return o.bind(cmd)
}

// pruneInTurn waits while another prune is running, because the cluster may prune by itself at any time.
func pruneInTurn(ctx context.Context, repo *repository.Repository, policy repository.Policy, notes io.Writer) (done repository.Pruned, err error) {
	busy := func(err error, _ time.Duration) bool { return errors.Is(err, repository.ErrBusy) }
	note := sync.OnceFunc(func() { _, _ = fmt.Fprintln(notes, "Waiting, because another prune is running.") })
	// With the jitter, two waiting prunes do not meet again. The first pause is 1 to 2 s, and the longest 15 to 30 s.
	err = stdx.Retry{First: 1500 * time.Millisecond, Longest: 22500 * time.Millisecond, Jitter: 1.0 / 3, While: busy}.Do(ctx, func() error {
		done, err = repo.Prune(ctx, policy)
		if errors.Is(err, repository.ErrBusy) {
			note()
		}
		return err
	})
	return done, err
}

func newBackupKeygen(p cli.Process) *cobra.Command {
	return &cobra.Command{
		Use:   "keygen <file>",
		Short: "Make a key for encrypted backups",
		Long: `Write a new private key to a file, and print its public key. Put the public key into the setting
backup.public-keys of all nodes. To read a backup, name the file in backup.key-file.`,
		Example: "  rondo backup keygen backup.key",
		Args:    cobra.ExactArgs(1),
		RunE: func(_ *cobra.Command, args []string) error {
			public, err := encryption.CreateKeyFile(args[0])
			if err != nil {
				return err
			}
			_, _ = fmt.Fprintf(p.Err, "Keep a copy of %s in a safe place: backups cannot be read without it.\n"+
				"Set backup.public-keys on all nodes to:\n", args[0]) // only advice
			_, err = fmt.Fprintln(p.Out, public)
			return err
		},
	}
}
