package admin

import (
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cmd/rondo/cli"
)

func newFinishUpgrade(p cli.Process) *cobra.Command {
	o := &adminFlags{p: p}
	cmd := &cobra.Command{
		Use: "finish-upgrade", Short: "Finish a manual upgrade, after which no node can go back", Args: cobra.NoArgs,
		Long: `Finish an upgrade with upgrade.finish: manual, on all nodes or on a standalone
node. All members must be up, and run this release. Afterwards, no node can go
back to the earlier release. An upgrade that restarts all nodes needs no finish.`,
		RunE: func(cmd *cobra.Command, _ []string) error {
			reply, body, err := decode[adminapi.FinishUpgradeReply](o.client().Post(cmd.Context(), adminapi.FinishUpgradePath, struct{}{}))
			if err != nil {
				return err
			}
			if reply.Already {
				return o.print(body, "The upgrade was already finished.\n")
			}
			return o.print(body, "The upgrade is finished. No node can go back to the earlier release.\n")
		},
	}
	return o.bind(cmd, false, false)
}
