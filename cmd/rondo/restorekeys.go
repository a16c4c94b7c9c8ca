package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate"
	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/extract"
	"github.com/rondokv/rondo/migrate/fetch"
	"github.com/rondokv/rondo/resp/rdb"
)

// keyRestore holds the flags of rondo backup restore-keys.
type keyRestore struct {
	backupReader
	to                          string
	login                       endpointFlags
	all, replace, allowEviction bool
}

func newRestoreKeys(p cli.Process) *cobra.Command {
	r := &keyRestore{backupReader: backupReader{p: p}}
	cmd := &cobra.Command{
		Use:   "restore-keys [BACKUP...]",
		Short: "Restore a key prefix or a database into a running cluster",
		Long: `Copy the selected keys of a backup into a running cluster. Keys that exist are kept, unless you add --replace.
All other keys, and the users, settings and function libraries, stay as they are.
The command names each key that it has kept although the backup has another value or TTL, and then exits with 1.

BACKUP is a name in a repository, such as latest. For a local backup, give the path of each node's directory.
With --at, the keys are as they were at that time, and BACKUP is optional.`,
		Example: `  rondo backup restore-keys latest --from s3://backups/rondo \
    --prefix cart: --to redis://db1:6379
  rondo backup restore-keys /copies/*/monday --db 2:9 --to redis://db1:6379`,
		RunE: func(cmd *cobra.Command, args []string) error {
			r.names = args
			switch {
			case len(args) == 0 && r.at == nil:
				return errors.New("name a backup, such as latest, or a time with --at")
			case r.all && !r.options.Keys.All():
				return errors.New("give either --all or a selection of keys")
			case !r.all && r.options.Keys.All():
				return errors.New("select keys with --prefix, --db or --all. To restore a whole cluster, use rondo admin restore")
			case r.all && r.replace:
				return errors.New("--all --replace would undo the later writes to every key. Select the keys with --prefix or --db. " +
					"To take the whole cluster back, use rondo admin restore --replace")
			case r.to == "":
				if err := r.chooseOwnNode(cmd); err != nil {
					return err
				}
			}
			return r.run(cmd)
		},
	}
	flags := cmd.Flags()
	flags.StringVar(&r.location, "from", "", "the repository: a directory, or s3://bucket/prefix (default: backup.to)")
	flags.StringVar(&r.to, "to", "", "URL of any node of the cluster (default: the node of --config, or of "+cli.PackageFile+")")
	flags.BoolVar(&r.all, "all", false, "select all keys of all databases")
	flags.BoolVar(&r.replace, "replace", false, "overwrite the keys that exist with their values in the backup")
	flags.BoolVar(&r.allowEviction, "allow-eviction", false, "succeed although the cluster evicts keys because of maxmemory")
	r.bind(cmd)
	r.login.bind(cmd, "to", "target")
	return endWithTerminal(cmd)
}

// chooseOwnNode makes the node of --config the target, or else this machine's node. Another repository or a local backup may belong to
// another cluster than this machine's, so it needs --to or --config.
func (r *keyRestore) chooseOwnNode(cmd *cobra.Command) (err error) {
	var l conf.Loaded
	switch {
	case r.p.GivesAny(cmd, "to", "addr"):
	case r.p.GivesAny(cmd, "config"):
		l, err = conf.Read(cmd.Flags(), "", r.p.Env)
	case !r.isLocal() && !r.p.NamesAnotherCluster(cmd):
		l, err = r.p.NodeSettings(nil)
	}
	if err != nil {
		return err
	}
	if l.File == "" {
		return errors.New("name a node of the cluster with --to, such as redis://127.0.0.1:6379, or with its --config")
	}
	login := &r.login.options
	r.to, login.CA = cli.ClientURL(l.Config), cmp.Or(login.CA, cli.AuthorityOf(l.Config))
	login.Password = cmp.Or(login.Password, r.p.Variable(r.login.variable), l.RequirePass)
	return nil
}

func (r *keyRestore) run(cmd *cobra.Command) error {
	target, err := r.login.open(cmd.Context(), r.p, r.to)
	if err != nil {
		return err
	}
	defer target.Close()
	if target.Product != "Rondo" {
		return fmt.Errorf("the target is %s, not Rondo: correct --to, or write an RDB file with rondo export --backup", target)
	}
	if r.replace {
		server, err := fetch.Open(cmd.Context(), target)
		if err != nil {
			return fmt.Errorf("read the time of the target: %w", err)
		}
		r.currentAt = time.UnixMilli(server.Now())
	}
	progress := cli.NewProgressLine(r.p.Err)
	var done bulkload.Counts
	begun := false
	err = r.read(cmd, progress, func(b *extract.Backup) (err error) {
		begun = true
		done, err = r.load(cmd.Context(), b, target, progress)
		return err
	})
	progress.End()
	switch {
	case !begun:
		return fmt.Errorf("%w\nThe cluster is unchanged", err)
	case err != nil:
		return fmt.Errorf("%w\nThe restore is incomplete. Keys restored so far: %d. Run the command again to complete it", err, done.Keys)
	case done.Keys+done.Kept == 0:
		return r.noMatch()
	}
	return r.report(done)
}

// report ends a restore that has read all keys. It fails if the cluster lacks some data of the backup.
func (r *keyRestore) report(done bulkload.Counts) error {
	text := fmt.Sprintf("Keys restored: %d.\n", done.Keys)
	if done.Kept > 0 {
		text += fmt.Sprintf("Keys skipped because they exist: %d.\n", done.Kept)
	}
	if _, err := io.WriteString(r.p.Out, text); err != nil || done.Differing == 0 {
		return err
	}
	return fmt.Errorf("the keys that are named above (%d) differ from the backup. "+
		"To overwrite a key, select it with --prefix, and add --replace. That undoes the later writes to all selected keys", done.Differing)
}

func (r *keyRestore) load(ctx context.Context, b *extract.Backup, target *endpoint.Server, progress *cli.ProgressLine) (bulkload.Counts, error) {
	write := func(ctx context.Context, out io.Writer) error {
		_, err := b.WriteRDB(ctx, out, rdb.Format{Target: rdb.TargetRondo, DropSiblings: true}) // the loader asks b for the siblings
		return err
	}
	var printing sync.Mutex
	differs := func(text string) {
		printing.Lock()
		defer printing.Unlock()
		progress.End()
		_, _ = fmt.Fprintln(r.p.Out, "Not restored:", text) // report meets the same error
	}
	return migrate.Keys(ctx, write, target, migrate.KeyOptions{
		Options:       bulkload.Options{KeepExisting: !r.replace, Siblings: b.Siblings, Differs: differs, Notice: progress.Say, TempDir: r.options.TempDir},
		AllowEviction: r.allowEviction,
		Progress:      func(c bulkload.Counts) { progress.Show("restoring", fmt.Sprintf("%d keys", c.Keys+c.Kept)) },
	})
}
