package main

import (
	"encoding/json"
	"errors"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/migrate/check"
	"github.com/rondokv/rondo/migrate/redisconf"
)

func newCheck(p cli.Process) *cobra.Command {
	var source endpointFlags
	asJSON, sample := false, check.DefaultSample
	cmd := &cobra.Command{
		Use:   "check URL",
		Short: "Report what would change if a running Redis moved to Rondo",
		Long: `Report what will not work in Rondo, what will behave differently, which settings
matter, and whether rondo import can follow the source as a replica.

The source is a Redis, a Valkey or any node of a Redis Cluster. The check reads
the command statistics, settings, users, function libraries and a sample of the
keys of every master. It writes nothing, and sends no slow command.

The statistics cover only the time since the source's start or its last
CONFIG RESETSTAT, so check a server that has run your usual load.

Exit status: 1 if something will not work, or after an error; otherwise 0.`,
		Example: "  rondo check redis://10.0.0.5:6379",
		Args:    oneArgument("the URL of the source, such as redis://10.0.0.5:6379"),
		RunE: func(cmd *cobra.Command, args []string) error {
			if sample < 0 {
				return errors.New("--sample must be 0 or more")
			}
			s, err := source.open(cmd.Context(), p, args[0])
			if err != nil {
				return err
			}
			defer s.Close()
			r, err := check.Run(cmd.Context(), s, sample)
			if err != nil {
				return err
			}
			if asJSON {
				enc := json.NewEncoder(cmd.OutOrStdout())
				enc.SetIndent("", "  ")
				err = enc.Encode(r)
			} else {
				err = r.Write(cmd.OutOrStdout())
			}
			if err == nil && len(r.WillNotWork) > 0 {
				return cli.ExitStatus(1)
			}
			return err
		},
	}
	cmd.Flags().SortFlags = false
	cmd.Flags().BoolVar(&asJSON, "json", false, "print the report as JSON")
	cmd.Flags().IntVar(&sample, "sample", sample, "how many keys of each master to look at")
	source.bind(cmd, "", "source")
	return cmd
}

func newConfigImport() *cobra.Command {
	return &cobra.Command{
		Use:   "import FILE",
		Short: "Translate a redis.conf into Rondo's settings",
		Long: `Print a configuration file for Rondo that matches a redis.conf or valkey.conf,
with its included files and its aclfile.

Comments at the end list every directive with its file and line: what it became,
why it is not needed, or what to do because it has no counterpart.

The passwords of users are hashed. requirepass is not, so protect the output.`,
		Example: "  rondo config import /etc/redis/redis.conf > rondo.yml",
		Args:    oneArgument("the path of a redis.conf"),
		RunE: func(cmd *cobra.Command, args []string) error {
			directives, err := redisconf.Read(args[0])
			if err != nil {
				return err
			}
			t, err := redisconf.Translate(directives)
			if err != nil {
				return err
			}
			if err := t.WriteYAML(cmd.OutOrStdout()); err != nil {
				return err
			}
			cmd.PrintErrln(t.Summary() + ". The comments in the output explain each.")
			if t.Cache != nil {
				cmd.PrintErrln(`This file describes a cache. To use as-cache, see "Suggested for a cache" in the output.`)
			}
			return nil
		},
	}
}

// oneArgument names the argument in its error.
func oneArgument(what string) cobra.PositionalArgs {
	return func(_ *cobra.Command, args []string) error {
		if len(args) != 1 {
			return errors.New("expected one argument: " + what)
		}
		return nil
	}
}
