package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"os"
	"slices"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/admin"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node"
)

func newUpgrade(p cli.Process) *cobra.Command {
	addr, stopped := "", false
	check := &cobra.Command{
		Use:   "check",
		Short: "Check that this release can take the place of a running node",
		Long: `Check that this release accepts a node's settings and data, and print how to
restart the nodes. Run the new binary on every node before you stop any node.
Give it the flags, variables and file of rondo server. It asks the running node,
and changes nothing.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			cfg, err := nextSettings(cmd, p)
			if err != nil {
				return err
			}
			var running adminapi.Ring
			if !stopped {
				if running, err = askRing(cmd.Context(), cfg, addr); err != nil {
					return fmt.Errorf("%w\nIf no node runs, give --stopped", err)
				}
			}
			if err := cfg.CheckPeers(); err != nil && len(running.Members) > 1 {
				return err
			}
			if stopped {
				cmd.PrintErrln("rondo: assuming data of an earlier release. If its manual upgrade is unfinished, the start needs upgrade.accept too")
			}
			older := stopped || runsBefore010(running)
			held := running.Upgrade != nil && running.Upgrade.Manual
			if err := cfg.CheckUpgrade(held); err != nil && older {
				return err
			}
			_, err = fmt.Fprintf(cmd.OutOrStdout(), "ok: Rondo %s accepts %s\n%s\n", version(), cmp.Or(cfg.File, "these settings"), restartAdvice(running, older))
			return err
		},
	}
	check.Flags().StringVar(&addr, "addr", "", "the node to ask (default: the node that has these settings)")
	check.Flags().BoolVar(&stopped, "stopped", false, "ask no node, and assume that the data is from an earlier release")
	bindSettings(check)
	cmd := &cobra.Command{Use: "upgrade", Short: "Check an upgrade before any node stops", Args: help.KnownCommand, RunE: help.PrintAndFail}
	cmd.AddCommand(check)
	return cmd
}

// nextSettings returns the settings of the next start, if they are valid. Unless a flag or variable names a file or a directory, it reads the package's file.
func nextSettings(cmd *cobra.Command, p cli.Process) (conf.Config, error) {
	file := ""
	if _, err := os.Stat(p.NodeFile); !os.IsNotExist(err) && !p.GivesAny(cmd, "config", "dir") {
		file = p.NodeFile
	}
	l, err := conf.Load(cmd.Flags(), file, p.Env)
	if err == nil {
		err = checkLogFile(l.LogFile)
	}
	if err != nil {
		return conf.Config{}, err
	}
	printIgnored(cmd, l)
	cfg, err := l.Resolve(conf.Machine{})
	if err != nil {
		return cfg, err
	}
	return cfg, node.CheckStart(cfg)
}

// askRing asks the node at addr, or else the node with these settings.
func askRing(ctx context.Context, cfg conf.Config, addr string) (ring adminapi.Ring, err error) {
	c, err := admin.ClientOfNode(cfg, "")
	if err != nil && addr == "" {
		return ring, err
	}
	c.Addr = cmp.Or(addr, c.Addr)
	body, err := c.Get(ctx, "/admin/ring")
	if err != nil {
		return ring, err
	}
	return ring, json.Unmarshal(body, &ring)
}

// runsBefore010 reports whether the queried node, or a member that it cannot reach for its release, is older than 0.10.
func runsBefore010(ring adminapi.Ring) bool {
	isOlder := func(m adminapi.Member) bool {
		var major, minor int
		_, _ = fmt.Sscanf(m.Version, "%d.%d", &major, &minor) // the first releases report no version
		return major == 0 && minor < 10
	}
	if ring.Local != nil {
		return isOlder(*ring.Local)
	}
	return slices.ContainsFunc(ring.Members, func(m adminapi.Member) bool {
		return m.Mismatch == adminapi.MismatchRelease || m.ID == ring.Self && isOlder(m)
	})
}

func restartAdvice(running adminapi.Ring, older bool) string {
	const wait = "run: rondo admin ring wait --healthy"
	switch {
	case running.Self == "":
		return "This upgrade cannot be undone. Start all nodes with this release. Then " + wait
	case !older && len(running.Members) <= 1:
		return "Restart the node."
	case !older:
		return "Restart one node at a time. After each node, " + wait
	case len(running.Members) <= 1:
		return "This upgrade cannot be undone. Restart the node."
	}
	return "This upgrade cannot be undone, and this release cannot share a cluster with the running release.\n" +
		"When this check has passed on every node, restart all nodes together. Then " + wait
}
