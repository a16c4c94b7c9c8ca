package main

import (
	"fmt"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/dev"
	"github.com/rondokv/rondo/conf"
)

const (
	maxDevNodes = 32
	devPort     = 7001
)

func newDev(p cli.Process) *cobra.Command {
	o := dev.Options{Nodes: 3, Replicas: conf.Default().Replicas, Port: devPort, In: p.In, Out: p.Out, Err: p.Err}
	cmd := &cobra.Command{
		Use:   "dev",
		Short: "Run a cluster on this machine, to try things",
		Long: `Run a cluster of several nodes on this machine: each a process of its own on
free ports of 127.0.0.1, so that one can be killed like a real one. It prints
where to connect and what to try; Ctrl-C stops all nodes.

Type failover and press Enter for a demo: a client writes keys while a node is
killed with SIGKILL and restarted. The demo then reads every acknowledged write
back, prints the result, and deletes its keys, which begin with rondo-dev:.
It needs at least three nodes and three replicas, and no password or TLS.
Enter alone restarts the nodes that you have killed.

With --dir the cluster is kept there, and goes on from there when it is started
again; without, its data is in a temporary directory that is deleted at the end.`,
		Args: cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			if o.Nodes < 1 || o.Nodes > maxDevNodes {
				return fmt.Errorf("--nodes %d: expected 1 to %d", o.Nodes, maxDevNodes)
			}
			o.CheckNodes = cmd.Flags().Changed("nodes")
			return dev.Run(cmd.Context(), o)
		},
	}
	f := cmd.Flags()
	f.SortFlags = false
	f.IntVar(&o.Nodes, "nodes", o.Nodes, "number of nodes")
	f.IntVar(&o.Replicas, "replicas", o.Replicas, "how many nodes keep each key")
	f.StringVar(&o.Dir, "dir", "", "directory to keep the cluster in (default a temporary one)")
	f.IntVar(&o.Port, "port", o.Port, "client port of the first node, the others follow where ports are free; 0 takes any")
	f.BoolVar(&o.JSON, "json", false, "print the nodes' addresses as one line of JSON, for scripts")
	f.StringArrayVar(&o.Args, "arg", nil, "further argument of every rondo server, such as --durability=always; may be given again")
	return cmd
}
