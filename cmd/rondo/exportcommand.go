package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/internal/migrate/export"
	"github.com/rondokv/rondo/resp/rdb"
)

// exportFlags holds the flags of rondo export.
type exportFlags struct {
	from    string
	login   endpointFlags
	target  string
	force   bool
	options export.Options
}

func newExport(p process) *cobra.Command {
	var f exportFlags
	cmd := &cobra.Command{
		Use:   "export FILE",
		Short: "Write all data to an RDB file that Redis or Valkey can load",
		Long: `Write all databases and function libraries of a node or a whole cluster to an RDB file. FILE may be - for standard output.

Clients may go on writing, but the file is then not a snapshot of one moment.

The file loads in Redis 7.0, Redis 8 and Valkey 9, unless hash fields have TTLs or a stream has a value of exactly 16,378 bytes.
The last line of the output names the servers that can load the file. Use --for to choose the server.`,
		Example: "  rondo export dump.rdb\n  rondo export --from rediss://db.example.com:6379 --for valkey9 - | zstd > dump.rdb.zst",
		Args: func(_ *cobra.Command, args []string) error {
			if len(args) != 1 || args[0] == "" {
				return errors.New("name one file to write, or - for standard output; give the server with --from")
			}
			return nil
		},
		RunE: func(cmd *cobra.Command, args []string) error { return f.run(cmd.Context(), p, args[0]) },
	}
	flags := cmd.Flags()
	flags.StringVar(&f.from, "from", "redis://127.0.0.1:6379", "URL of any node, on either client port")
	flags.StringVar(&f.target, "for", "any", "server that will load the file: any, redis7, redis8 or valkey9")
	flags.BoolVar(&f.options.Format.DropFieldExpiry, "drop-field-ttls", false, "write hash fields without their TTLs, which Redis 7.0 cannot store")
	flags.StringVar(&f.options.Level, "level", "", "consistency level of the reads (default: the user's or the server's)")
	flags.BoolVar(&f.force, "force", false, "replace FILE if it exists")
	f.login.bind(cmd, "", "node")
	return cmd
}

func (f *exportFlags) run(ctx context.Context, p process, path string) error {
	var known bool
	if f.options.Format.Target, known = rdb.ParseTarget(f.target); !known {
		return fmt.Errorf("--for must be any, redis7, redis8 or valkey9, not %q", f.target)
	}
	from, err := f.login.parse(p, f.from)
	if err != nil {
		return err
	}
	began, progress := time.Now(), newProgressLine(p.err)
	f.options.Progress = func(bytes int64) { progress.show("exporting", megabytes(uint64(bytes))) }
	var s export.Summary
	if path == "-" {
		s, err = export.Run(ctx, from, p.out, f.options)
	} else {
		s, err = export.ToFile(ctx, from, export.File{Path: path, Replace: f.force}, f.options)
	}
	if progress.end(); err != nil {
		return err
	}
	return f.report(p.err, s, time.Since(began))
}

func (f *exportFlags) report(w io.Writer, s export.Summary, took time.Duration) error {
	text := fmt.Sprintf("Exported in %.1f s: keys %d, function libraries %d, size %.1f MB. The checksum is correct.\n",
		took.Seconds(), s.Keys, s.Libraries, float64(s.Bytes)/1e6)
	if s.Dropped > 0 {
		text += fmt.Sprintf("Hash fields that have lost their TTL: %d.\n", s.Dropped)
	}
	switch chosen := f.options.Format.Target != rdb.TargetAny; {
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
	_, err := fmt.Fprintln(w, text)
	return err
}
