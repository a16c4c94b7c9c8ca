package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/migrate"
	"github.com/rondokv/rondo/migrate/bulkload"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/extract"
	"github.com/rondokv/rondo/resp/rdb"
)

// keyRestore holds the flags of rondo backup restore-keys.
type keyRestore struct {
	backupReader
	to                          string
	login                       endpointFlags
	all, replace, allowEviction bool

	kept chan string // see bulkload.Options.KeptSample
}

// namedKeys is how many skipped keys a restore names.
const namedKeys = 20

func newRestoreKeys(p cli.Process) *cobra.Command {
	r := &keyRestore{backupReader: backupReader{p: p}, kept: make(chan string, namedKeys)}
	cmd := &cobra.Command{
		Use:   "restore-keys [BACKUP...]",
		Short: "Restore a key prefix or a database into a running cluster",
		Long: `Copy the selected keys of a backup into a running cluster. Keys that exist are kept, unless you add --replace.
All other keys, and the users, settings and function libraries, stay as they are.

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
	flags.StringVar(&r.to, "to", "", "URL of any node of the cluster (default: the node of "+cli.PackageFile+")")
	flags.BoolVar(&r.all, "all", false, "select all keys of all databases")
	flags.BoolVar(&r.replace, "replace", false, "overwrite the keys that exist with their values in the backup")
	flags.BoolVar(&r.allowEviction, "allow-eviction", false, "succeed although the cluster evicts keys because of maxmemory")
	r.bind(cmd)
	r.login.bind(cmd, "to", "target")
	return endWithTerminal(cmd)
}

// chooseOwnNode makes this machine's node the target. Another file, repository or local backup may belong to another cluster, so it needs --to.
func (r *keyRestore) chooseOwnNode(cmd *cobra.Command) error {
	l, err := r.p.NodeSettings(nil)
	if err != nil {
		return err
	}
	if l.File == "" || r.isLocal() || r.p.GivesAny(cmd, "to") || r.p.NamesAnotherCluster(cmd) {
		return errors.New("name a node of the cluster with --to, such as redis://127.0.0.1:6379")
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
	_, err = fmt.Fprintf(r.p.Out, "Keys restored: %d.\n%s", done.Keys, r.skippedText(done.Kept))
	return err
}

// skippedText names the first keys that a finished restore has skipped.
func (r *keyRestore) skippedText(skipped int64) string {
	if skipped == 0 {
		return ""
	}
	lines, more := []string{fmt.Sprintf("Keys skipped because they exist: %d.", skipped)}, skipped-int64(len(r.kept))
	for len(r.kept) > 0 {
		lines = append(lines, "  "+<-r.kept)
	}
	if more > 0 {
		lines = append(lines, fmt.Sprintf("  and %d more", more))
	}
	return strings.Join(lines, "\n") + "\nTo overwrite a key, select it with --prefix, and add --replace. That undoes the later writes to all selected keys.\n"
}

func (r *keyRestore) load(ctx context.Context, b *extract.Backup, target *endpoint.Server, progress *cli.ProgressLine) (bulkload.Counts, error) {
	write := func(ctx context.Context, out io.Writer) error {
		_, err := b.WriteRDB(ctx, out, rdb.Format{Target: rdb.TargetRondo})
		return err
	}
	return migrate.Keys(ctx, write, target, migrate.KeyOptions{
		Options:       bulkload.Options{KeepExisting: !r.replace, KeptSample: r.kept, Notice: progress.Say, TempDir: r.options.TempDir},
		AllowEviction: r.allowEviction,
		Progress:      func(c bulkload.Counts) { progress.Show("restoring", fmt.Sprintf("%d keys", c.Keys+c.Kept)) },
	})
}
