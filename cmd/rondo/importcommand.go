package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/redisconf"
	"github.com/rondokv/rondo/migrate/replay"
	"github.com/rondokv/rondo/migrate/selection"
)

const importHelp = `Copy the data of Redis, Valkey, Kvrocks or a Redis Cluster into Rondo: all types, TTLs, databases and functions.

SOURCE is a URL, or a file.

With a URL, the import copies a snapshot and then follows the source as a replica does. When the applications have stopped
writing, press Ctrl-C. The import then catches up and compares both sides. After a crash, the same command resumes.
If the source forbids replication, the import copies with SCAN and DUMP and does not follow.
After a complete import, the same command is refused unless you add --overwrite or --flush.

--merge keeps the target's keys, so several servers or files can move into one cluster. The import stops at a key that the
target already has. Give the flag to each import that runs at the same time.
--to-redis is the way back: it copies a Rondo into a running Redis with SCAN, and a second run with --overwrite copies the changes.

A file may be an RDB file, an AOF, an appendonlydir or Redis's data directory, also compressed. - is standard input.

The exit status is 0 if the copy is complete and no key differs.`

// importCommand holds the flags of rondo import.
type importCommand struct {
	p              cli.Process
	source, target endpointFlags
	to             string
	live           migrate.Options
	truncated      bool
	progress       *cli.ProgressLine
}

func newImport(p cli.Process) *cobra.Command {
	c := &importCommand{p: p}
	cmd := &cobra.Command{
		Use:   "import SOURCE",
		Short: "Copy a running Redis, or its RDB or AOF files, into Rondo",
		Long:  importHelp,
		Example: "  rondo import redis://old:6379 --to redis://rondo:6379\n" +
			"  rondo import redis://jobs:6379 --to redis://rondo:6379 --merge --db 0:3\n" +
			"  rondo import redis://rondo:6379 --to redis://old:6379 --to-redis\n" +
			"  rondo import /var/lib/redis/dump.rdb --to redis://rondo:6379",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 {
				return errors.New("give one source, as in: rondo import redis://old:6379 --to redis://rondo:6379")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return c.run(cmd, args[0]) },
	}
	flags := cmd.Flags()
	flags.StringVar(&c.to, "to", "redis://127.0.0.1:6379", "URL of any Rondo node, or with --to-redis of a Redis")
	flags.BoolVar(&c.live.Flush, "flush", false, "delete all keys of the target first, unless an incomplete import can resume; with --merge, only the keys of this import")
	flags.StringVar(&c.live.StateDir, "state", "", "directory for the snapshot, the position, and the names of merged keys (default ./rondo-import-SOURCE)")
	flags.BoolVar(&c.live.Once, "once", false, "end as soon as the target has caught up")
	conf.DurationVar(flags, &c.live.UntilIdle, "until-idle", 0, "end when the source has had no writes for so long, such as 30s; deletions do not count")
	flags.BoolVar(&c.live.Scan, "scan", false, "copy with SCAN and DUMP, even if the source allows replication")
	flags.BoolVar(&c.live.NoCompare, "no-compare", false, "end without comparing both sides")
	flags.BoolVar(&c.live.Overwrite, "overwrite", false, "go on with an import that was complete; its comparison undoes what clients have written to the target since")
	flags.BoolVar(&c.live.AllowEviction, "allow-eviction", false, "succeed although the target evicts keys because of maxmemory; nothing is compared")
	flags.BoolVar(&c.live.Merge, "merge", false, "keep the target's other keys; a key that both sides have stops the import")
	flags.BoolVar(&c.live.SkipUnsupported, "skip-unsupported", false, "leave out the keys whose types the target lacks, and list them")
	flags.BoolVar(&c.live.ToRedis, "to-redis", false, "copy from Rondo into a running Redis or Valkey")
	flags.BoolVar(&c.truncated, "allow-truncated", false, "accept an AOF whose last command is cut off")
	bindSelection(cmd, &c.live.Selection)
	c.source.bind(cmd, "", "source")
	c.target.bind(cmd, "to", "target")
	return cmd
}

func (c *importCommand) run(cmd *cobra.Command, source string) error {
	live := endpoint.IsURL(source)
	wrong, kind := []string{"once", "until-idle", "scan", "no-compare", "overwrite", "to-redis"}, "a URL"
	if live {
		wrong, kind = []string{"allow-truncated"}, "a file"
	}
	for _, name := range wrong {
		if cmd.Flags().Changed(name) {
			return fmt.Errorf("--%s needs %s as the source", name, kind)
		}
	}
	if !live && !c.live.Merge && c.live.StateDir != "" {
		return errors.New("--state needs --merge, or a URL as the source")
	}
	outliveReaders()
	target, err := c.target.open(cmd.Context(), c.p, c.to)
	if err != nil {
		return err
	}
	defer target.Close()
	if err := migrate.RequireRondo(target); err != nil && !c.live.ToRedis {
		return err
	}
	c.progress = cli.NewProgressLine(c.p.Err)
	defer c.progress.End()
	if live {
		return c.fromServer(cmd.Context(), source, target)
	}
	c.adviseSingle(target)
	return c.fromFiles(cmd.Context(), source, target)
}

// adviseSingle prints a note if the target's URL may not suit the applications of a single Redis.
func (c *importCommand) adviseSingle(target *endpoint.Server) {
	if target.Info["cluster_enabled"] == "1" {
		c.progress.Say("Do your applications expect a single Redis? " + redisconf.SingleAdvice + " See " + redisconf.SinglePage + ".")
	}
}

// defaultStateDir names the directory after the source. On the way back it names the target, since one cluster can fill several servers.
func defaultStateDir(source, target string, toRedis bool) string {
	prefix, addr := "rondo-import-", source
	if toRedis {
		prefix, addr = "rondo-import-to-", target
	}
	host, port, _ := net.SplitHostPort(addr)
	return prefix + strings.ReplaceAll(host, ":", "_") + "-" + port
}

// fileStateDir names the directory after a file. The hash of the path keeps the files of several servers apart, which are all called dump.rdb.
func fileStateDir(path string) string {
	if path == "-" {
		return "rondo-import-stdin"
	}
	if absolute, err := filepath.Abs(path); err == nil {
		path = absolute
	}
	return fmt.Sprintf("rondo-import-%s-%08x", filepath.Base(path), crc32.ChecksumIEEE([]byte(path)))
}

func (c *importCommand) fromServer(ctx context.Context, url string, target *endpoint.Server) error {
	source, err := c.source.open(ctx, c.p, url)
	if err != nil {
		return err
	}
	defer source.Close()
	c.progress.Say(fmt.Sprintf("Source: %s\nTarget: %s", source, target))
	if !source.Cluster && source.Product != "Rondo" {
		c.adviseSingle(target)
	}
	o := c.live
	o.NoCompare = o.NoCompare || o.AllowEviction // every evicted key would differ
	if o.StateDir == "" {
		o.StateDir = defaultStateDir(source.Endpoint.Addr, target.Endpoint.Addr, o.ToRedis)
	}
	o.Finish, o.Notice = ctx.Done(), c.progress.Say // the first signal ends the import in order
	o.Progress = func(p migrate.Progress) { c.progress.Show(p.Phase.String(), importFigures(p)) }
	report, err := migrate.Run(context.WithoutCancel(ctx), source, target, o)
	c.progress.End()
	if report != nil {
		err = errors.Join(err, report.Write(c.p.Out))
	}
	if err != nil {
		return err
	}
	if report == nil {
		c.progress.Say("The keys were not compared. rondo compare can do that until the applications switch.")
	}
	_, err = fmt.Fprintf(c.p.Out, "The import is complete. Delete %s when the applications use %s.\n", o.StateDir, target.Product)
	return err
}

// printSkipped lists the skipped keys of a command that has no state directory.
func printSkipped(line *cli.ProgressLine) func(selection.Unsupported) {
	return func(key selection.Unsupported) { line.Say("Skipped: " + key.String()) }
}

func importFigures(p migrate.Progress) string {
	var text string
	switch p.Phase {
	case migrate.Connecting:
		text = "waiting for the source"
	case migrate.Receiving:
		text = humanize.IBytes(uint64(p.Done))
	case migrate.Loading:
		text = fmt.Sprintf("%s, %d keys", cli.Percent(p.Done, p.Total), p.Keys)
	case migrate.Following:
		text = fmt.Sprintf("%d changes applied, lag %v", p.Changes, p.Lag.Truncate(time.Second))
		if p.Lag >= time.Second {
			text += ", " + humanize.IBytes(uint64(max(p.Behind, 0))) + " behind"
		}
		if p.Stale > 0 {
			text += fmt.Sprintf(", %d keys to copy again", p.Stale)
		}
	default:
		text = cli.Percent(p.Done, p.Total)
	}
	if errors.Is(p.Trouble, endpoint.ErrCutOff) {
		return fmt.Sprintf("SOURCE CUT OFF (%v); %s", p.Trouble, text)
	}
	if p.Trouble != nil {
		return fmt.Sprintf("SOURCE UNREACHABLE (%v); %s", p.Trouble, text)
	}
	return text
}

func (c *importCommand) fromFiles(ctx context.Context, path string, target *endpoint.Server) error {
	if _, err := os.Stat(path); path != "-" && errors.Is(err, fs.ErrNotExist) {
		return errors.New("the source is neither a file that exists, nor a URL such as redis://host:6379")
	}
	c.progress.Say("Target: " + target.String())
	o := migrate.FileOptions{
		Options: replay.Options{Stdin: c.p.In, AllowTruncated: c.truncated, Note: c.progress.Say, Selection: c.live.Selection},
		Flush:   c.live.Flush, Merge: c.live.Merge, AllowEviction: c.live.AllowEviction,
		StateDir: cmp.Or(c.live.StateDir, fileStateDir(path)),
	}
	if c.live.SkipUnsupported {
		o.Skip = printSkipped(c.progress)
	}
	o.Progress = func(p replay.Progress) {
		read := humanize.IBytes(uint64(p.Bytes))
		if p.Total >= 0 {
			read = cli.Percent(p.Bytes, p.Total)
		}
		c.progress.Show(string(p.Stage), fmt.Sprintf("%s, %d keys, %d commands", read, p.Keys, p.Commands))
	}
	done, err := migrate.Files(ctx, path, target, o)
	if c.progress.End(); err != nil {
		return err
	}
	_, err = fmt.Fprintf(c.p.Out, "The import is complete. Keys: %d, function libraries: %d, commands: %d. Keys that had expired: %d.\n",
		done.Loaded.Keys, done.Loaded.Libraries, done.Commands, done.Loaded.Expired+done.ExpiredKeys)
	return err
}
