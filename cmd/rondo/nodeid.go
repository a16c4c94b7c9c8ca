package main

import (
	"errors"
	"fmt"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/node"
)

// newNodeID makes the command that shows the id of a data directory, also before the node first runs.
func newNodeID(p cli.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "id",
		Short: "Print the node id of --dir, making the directory if it is new",
		Long: `Print the node id of --dir. A certificate for links between nodes may name it as
rondo://node/<id>; those of rondo cert need no id. A directory that does not exist is
made, so give the settings that the node will run with. The node must not be running.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			l, err := conf.Load(cmd.Flags(), "", p.Env)
			if err != nil {
				return err
			}
			o := engine.Options{Secret: node.InitialSecret(l.Config)}
			if o.Tier, err = node.TierOptions(cmd.Context(), l.Config, p.Env, nil); err != nil {
				return err
			}
			id, err := readNodeID(l.Dir, o)
			if err != nil {
				return err
			}
			_, err = fmt.Fprintln(cmd.OutOrStdout(), member.HexID(id))
			return err
		},
	}
	bindSettings(cmd)
	return cmd
}

// readNodeID opens or makes a store. The store of an earlier release keeps its format, because an upgrade cannot be undone.
func readNodeID(dir string, o engine.Options) (id object.NodeID, err error) {
	errOlder := errors.New("an earlier format")
	o.MayUpgrade = func(old upgrade.Older) error {
		id = old.Node
		return errOlder
	}
	s, err := engine.Open(dir, o)
	if errors.Is(err, errOlder) {
		return id, nil
	}
	if err != nil {
		return 0, err
	}
	id, _, _ = s.Identity()
	return id, s.Close()
}
