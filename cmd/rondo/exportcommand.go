package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strconv"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/migrate/endpoint"
	"github.com/rondokv/rondo/migrate/export"
	"github.com/rondokv/rondo/migrate/extract"
	"github.com/rondokv/rondo/resp/rdb"
)

// exportFlags holds the flags of rondo export.
type exportFlags struct {
	from    string
	login   endpointFlags
	target  string
	file    export.File
	backup  backupReader
	options export.Options
}

func newExport(p cli.Process) *cobra.Command {
	f := exportFlags{backup: backupReader{p: p}}
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Write all data to an RDB file that Redis or Valkey can load",
		Long: `Write all databases and function libraries of a node, a cluster or a backup to an RDB file. FILE may be - for standard output.

The file is a snapshot of one moment, and clients may go on writing. With a --level below QUORUM, it is no snapshot.

With --backup or --at, no node needs to run, and --prefix and --db can select keys.

The file loads in Redis 7.0, Redis 8 and Valkey 9, unless hash fields have TTLs or a stream has a value of exactly 16,378 bytes.
JSON documents need a server with the JSON module, and Bloom filters need Rondo. A key with siblings stops the export.
The summary at the end names the servers that can load the file. Use --for to choose the server.`,
		Example: `  rondo export dump.rdb
  rondo export --from rediss://db1:6379 --for valkey9 - | zstd > dump.rdb.zst
  rondo export --backup latest --from s3://backups/rondo dump.rdb`,
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return errors.New("name one file to write, or - for standard output; give the server with --from, and repeat --backup for each directory")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd, p, args[0]) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "redis://127.0.0.1:6379", "URL of any node, on either client port; with --backup or --at, the repository, unless backup.to names it")
	flags.StringVar(&f.target, "for", "any", "server that will load the file: any, redis7, redis8, valkey9 or rondo")
	flags.BoolVar(&f.options.Format.SkipFilters, "skip-filters", false, "leave out the Bloom filters, which only Rondo can load, and list them")
	flags.BoolVar(&f.options.Format.SkipDocuments, "skip-json", false, "leave out the JSON documents, which need a server with the JSON module, and list them")
	flags.BoolVar(&f.options.Format.DropFieldExpiry, "drop-field-ttls", false, "write hash fields without their TTLs, which Redis 7.0 cannot store")
	flags.BoolVar(&f.options.Format.DropSiblings, "drop-siblings", false, "write only the newest value of each key that has siblings, and list these keys")
	flags.StringVar(&f.options.Level, "level", "", "consistency level of the reads (default: the user's or the server's)")
	flags.BoolVar(&f.file.Replace, "force", false, "replace FILE if it exists, and keep its owner and mode")
	flags.Func("mode", "permissions of FILE as an `octal` number, such as 644 (default: 600 for a new file)", f.parseMode)
	f.login.bind(cmd, "", "node")
	flags.StringArrayVar(&f.backup.names, "backup", nil, "read the backup with this `name`, such as latest; for a local backup, repeat the flag with the path of each node's directory")
	f.backup.bind(cmd)
	return endWithTerminal(cmd)
}

func (f *exportFlags) parseMode(text string) error {
	mode, err := strconv.ParseUint(text, 8, 9)
	if err != nil || mode == 0 {
		return errors.New("expected an octal mode such as 644")
	}
	f.file.Mode = fs.FileMode(mode)
	return nil
}

// check refuses flags that would have no effect.
func (f *exportFlags) check(flags *pflag.FlagSet) (err error) {
	ofBackup := f.backup.chosen()
	if !ofBackup && (repository.IsS3(f.from) || repository.Exists(f.from)) {
		return fmt.Errorf("%s is a repository: add --backup latest, or the name of another backup", f.from)
	}
	if ofBackup && flags.Changed("from") && endpoint.IsURL(f.from) && !repository.IsS3(f.from) {
		return errors.New("with --at or with --backup, --from names a repository: a directory, or s3://bucket/prefix")
	}
	flags.Visit(func(flag *pflag.Flag) {
		switch flag.Name {
		case "from", "for", "drop-field-ttls", "drop-siblings", "skip-filters", "skip-json", "force", "mode", "help":
		case "level", "password", "cacert", "cert", "key", "insecure":
			if ofBackup {
				err = fmt.Errorf("--%s is for a running node, and does not work with --backup or --at", flag.Name)
			}
		default:
			if !ofBackup {
				err = fmt.Errorf("--%s needs --backup", flag.Name)
			}
		}
	})
	return err
}

func (f *exportFlags) run(cmd *cobra.Command, p cli.Process, path string) error {
	var known bool
	if f.options.Format.Target, known = rdb.ParseTarget(f.target); !known {
		return fmt.Errorf("--for must be any, redis7, redis8, valkey9 or rondo, not %q", f.target)
	}
	err := f.check(cmd.Flags())
	if err != nil {
		return err
	}
	began, progress := time.Now(), cli.NewProgressLine(p.Err)
	f.options.Progress = func(bytes int64) { progress.Show("exporting", humanize.IBytes(uint64(bytes))) }
	f.file.Path, f.file.Warn = path, func(text string) { progress.Say("Warning: " + text + ".") }
	var s export.Summary
	write := func(out io.Writer) (err error) {
		if f.backup.chosen() {
			s, err = f.fromBackup(cmd, out, progress)
		} else {
			s, err = f.fromNode(cmd.Context(), p, out)
		}
		return err
	}
	write = export.WithNotices(write, progress.Say)
	if path == "-" {
		err = write(p.Out)
	} else {
		err = f.file.Write(write)
	}
	progress.End()
	if err != nil {
		return err
	}
	return f.report(p.Err, s, time.Since(began))
}

func (f *exportFlags) fromNode(ctx context.Context, p cli.Process, out io.Writer) (export.Summary, error) {
	from, err := f.login.parse(p, f.from)
	if err != nil {
		return export.Summary{}, err
	}
	return export.Run(ctx, from, out, f.options)
}

func (f *exportFlags) fromBackup(cmd *cobra.Command, out io.Writer, progress *cli.ProgressLine) (s export.Summary, err error) {
	if cmd.Flags().Changed("from") {
		f.backup.location = f.from
	}
	counted := &countingWriter{out: out, progress: f.options.Progress}
	err = f.backup.read(cmd, progress, func(b *extract.Backup) (err error) {
		s.Written, err = b.WriteRDB(cmd.Context(), counted, f.options.Format)
		return err
	})
	s.Bytes = counted.bytes
	if err == nil && s.Keys == 0 && !f.backup.options.Keys.All() {
		return s, f.backup.noMatch()
	}
	return s, err
}

type countingWriter struct {
	out      io.Writer
	bytes    int64
	progress func(bytes int64)
}

func (w *countingWriter) Write(b []byte) (int, error) {
	n, err := w.out.Write(b)
	w.bytes += int64(n)
	w.progress(w.bytes)
	return n, err
}

func (f *exportFlags) report(w io.Writer, s export.Summary, took time.Duration) error {
	text := fmt.Sprintf("Exported in %.1f s: keys %d, function libraries %d, size %s. The checksum is correct.\n",
		took.Seconds(), s.Keys, s.Libraries, humanize.IBytes(uint64(s.Bytes)))
	if s.Dropped > 0 {
		text += fmt.Sprintf("Hash fields that have lost their TTL: %d.\n", s.Dropped)
	}
	switch chosen := f.options.Format.Target != rdb.TargetAny; {
	case s.Target == rdb.TargetRondo:
		text += "The file is for Rondo."
	case s.Filters > 0:
		text += fmt.Sprintf("Warning: the file has Bloom filters (%d), so it is only for Rondo. For other servers use --skip-filters.", s.Filters)
	case s.Target == rdb.TargetAny:
		text += "The file loads in Redis 7.0, Redis 8 and Valkey 9."
	case chosen:
		text += "The file is for " + map[rdb.Target]string{rdb.TargetRedis7: "Redis 7.0.", rdb.TargetRedis8: "Redis 8.", rdb.TargetValkey9: "Valkey 9."}[s.Target]
	case s.Target == rdb.TargetRedis8:
		text += "Warning: hash fields have TTLs, so the file is only for Redis 8. For Valkey use --for valkey9, and for Redis 7.0 --drop-field-ttls."
	default:
		text += "Warning: a stream has a value that newer servers encode differently, so the file is only for Redis 7.0. " +
			"For newer servers use --for redis8 or --for valkey9."
	}
	if s.Documents > 0 {
		text += fmt.Sprintf("\nWarning: the file has JSON documents (%d), so Redis and Valkey load it only with their JSON module. "+
			"For a server without it, use --skip-json.", s.Documents)
	}
	_, err := fmt.Fprintln(w, text)
	return err
}
