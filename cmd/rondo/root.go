package main

import (
	"cmp"
	"fmt"
	"runtime"

	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/admin"
	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
	source "github.com/rondokv/rondo/internal/version"
	"github.com/rondokv/rondo/server"
)

func newRoot(p cli.Process) *cobra.Command {
	root := &cobra.Command{
		Use:   "rondo",
		Short: "A leaderless, replicated key-value store that speaks the Redis protocol",
		Example: `  rondo server                        # one node on 127.0.0.1:6379
  rondo dev                           # three nodes on this machine
  rondo status --addr 127.0.0.1:7001  # the health of that cluster`,
		Args: help.KnownCommand,
		RunE: help.PrintAndFail,
	}
	root.Version = versionLine()
	root.SetVersionTemplate("{{.Version}}\n")
	root.AddCommand(newServer(p), endWithTerminal(newDev(p)), admin.New(p, newNodeID(p)), newCert(), newRepository(p), newRestore(p), newTierStores(p), newExport(p), help.NeverSuggest(newImport(p)), newCompareServers(p), newCheck(p), newConfig(p), newVersion())
	root.AddCommand(admin.NewStatus(p), newUpgrade(p), newMan())
	help.GroupCommands(root, "Run", "server", "dev", "config", "cert")
	help.GroupCommands(root, "Operate", "status", "admin", "backup", "restore", "tier", "upgrade")
	help.GroupCommands(root, "Move from and to Redis", "check", "import", "compare", "export")
	help.Install(root)
	return root
}

func newVersion() *cobra.Command {
	return &cobra.Command{
		Use:   "version",
		Short: "Print the version",
		Args:  cobra.NoArgs,
		RunE: func(cmd *cobra.Command, _ []string) error {
			_, err := fmt.Fprintln(cmd.OutOrStdout(), versionLine())
			return err
		},
	}
}

// versionLine describes this build.
func versionLine() string {
	line := fmt.Sprintf("rondo %s %s %s/%s", version(), runtime.Version(), runtime.GOOS, runtime.GOARCH)
	from := server.BuiltFrom()
	if from.Commit != "" {
		line += " commit " + from.Commit
	}
	if from.Modified {
		line += " modified"
	}
	return line
}

// release is the version of a package. deploy/package/compile gives it to the linker.
var release string

// version is that of the package, or else the number in the source. What the Go tool records would depend on the tags of the checkout.
func version() string { return cmp.Or(release, source.Number) }
