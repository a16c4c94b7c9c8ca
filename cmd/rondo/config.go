package main

import (
	"fmt"
	"os"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node"
)

func newConfig(p cli.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "config",
		Short: "Check, print, import and document settings",
		Args:  help.KnownCommand,
		RunE:  help.PrintAndFail,
	}
	cmd.AddCommand(newConfigCheck(p), newConfigPrint(p), newConfigImport(), newConfigDocs())
	return cmd
}

func newConfigCheck(p cli.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "check",
		Short: "Check that a node would accept these settings",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l, err := conf.Load(cmd.Flags(), "", p.Env)
			if err != nil {
				return err
			}
			if err := node.CheckUsers(l.Config); err != nil {
				return err
			}
			printIgnored(cmd, l)
			set := 0
			for _, s := range conf.Settings() {
				if conf.IsGiven(l.Source(s.Name)) {
					set++
				}
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "ok: %d settings, %d of them set\n", len(conf.Settings()), set)
			return err
		},
	}
	bindSettings(cmd)
	return cmd
}

func newConfigPrint(p cli.Process) *cobra.Command {
	var secrets bool
	cmd := &cobra.Command{
		Use:   "print",
		Short: "Print every setting as YAML, with where its value comes from",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l, err := conf.Load(cmd.Flags(), "", p.Env)
			if err != nil {
				return err
			}
			return l.Print(cmd.OutOrStdout(), conf.PrintOptions{Machine: conf.Probe(l.Dir), Secrets: secrets})
		},
	}
	bindSettings(cmd)
	cmd.Flags().BoolVar(&secrets, "show-secrets", false, "print passwords too")
	return cmd
}

func newConfigDocs() *cobra.Command {
	return &cobra.Command{
		Use:   "docs [file]",
		Short: "Write the documentation of all settings, as Markdown",
		Args:  cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			if len(args) == 0 {
				_, err := fmt.Fprint(cmd.OutOrStdout(), conf.Markdown())
				return err
			}
			return os.WriteFile(args[0], []byte(conf.Markdown()), 0o644)
		},
	}
}

// bindSettings gives cmd one flag for each setting, in the order of the documentation. Only the help of rondo server lists them all.
func bindSettings(cmd *cobra.Command) {
	conf.Bind(cmd.Flags())
	cmd.Flags().SortFlags = false
	for _, s := range conf.Settings() {
		switch f := cmd.Flags().Lookup(s.Name); {
		case cmd.Name() == "server":
			help.GroupFlag(f, s.Group)
		case s.Name != "dir":
			help.OmitFlag(f, `Every setting of a node is a flag too: see "rondo server --help".`)
		}
	}
}

// printIgnored prints the settings and variables that a node would start without.
func printIgnored(cmd *cobra.Command, l conf.Loaded) {
	for _, advice := range l.Retired {
		cmd.PrintErrln("rondo:", advice)
	}
	for _, reason := range l.Skipped {
		cmd.PrintErrln("rondo: a variable is ignored:", reason)
	}
	for _, variable := range l.Ignored {
		cmd.PrintErrln("rondo:", variable, "is no setting and is ignored")
	}
}
