package main

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/rondokv/rondo/cmd/rondo/cli"
	"github.com/rondokv/rondo/cmd/rondo/help"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/node/location"
	"github.com/rondokv/rondo/objectstore"
)

// newTierStores makes the commands that work on the location of a storage tier without a node.
func newTierStores(p cli.Process) *cobra.Command {
	cmd := &cobra.Command{
		Use:   "tier",
		Short: "List and erase the objects of discarded nodes in a storage tier",
		Long: `Work on the location of a storage tier: a directory, or s3://bucket/prefix. No node needs to run.
The location has one store for each data directory. For running nodes, use rondo admin tier.

The S3 endpoint and credentials come from the tier.* settings, and default to those of rondo backup.
As there, the settings can come from /etc/rondo/rondo.yml.`,
		Args: help.KnownCommand,
		RunE: help.PrintAndFail,
	}
	cmd.AddCommand(newStoreList(p), help.NeverSuggest(newStoreErase(p)))
	return cmd
}

// tierStore is a row of rondo tier list.
type tierStore struct {
	Store   string    `json:"store"`
	Node    string    `json:"node"` // empty if the owner record is damaged, or a restored node has not started yet
	Renewed time.Time `json:"renewed,omitzero"`
	InUse   bool      `json:"in_use"`
	Objects int       `json:"objects"`
	Bytes   int64     `json:"bytes"`
}

func describeStore(ctx context.Context, l *location.Location, o tier.Owner) (s tierStore, err error) {
	s = tierStore{Store: o.Store, Renewed: o.Renewed, InUse: !o.Idle()}
	if o.Node != 0 {
		s.Node = fmt.Sprintf("%016x", o.Node)
	}
	s.Objects, s.Bytes, err = l.Usage(ctx, o.Store)
	return s, err
}

func storesTable(stores ...tierStore) string {
	if len(stores) == 0 {
		return "The location has no stores. If you expected some, check its name, and that its disk is mounted.\n"
	}
	table := "STORE\tNODE\tOBJECTS\tSIZE\tLAST USED\n"
	for _, s := range stores {
		used := "unknown"
		if s.InUse {
			used = "in use"
		} else if !s.Renewed.IsZero() {
			used = s.Renewed.UTC().Format("2006-01-02 15:04 MST")
		}
		table += fmt.Sprintf("%s\t%s\t%d\t%s\t%s\n", s.Store, cli.OrDash(s.Node), s.Objects, humanize.IBytes(uint64(s.Bytes)), used)
	}
	return cli.Aligned(table)
}

// tierOwners reads the location in the first argument, or else that in tier.location.
func tierOwners(p cli.Process, cmd *cobra.Command, args []string) (*location.Location, []tier.Owner, error) {
	settings, err := p.LocationSettings(cmd, len(args) > 0)
	if err != nil {
		return nil, nil, err
	}
	name := settings.TierLocation
	if len(args) > 0 {
		name = args[0]
	}
	name, ok := conf.BackupLocation(name)
	if !ok {
		return nil, nil, fmt.Errorf("name the location: %s. Or give a --config that sets tier.location", conf.ExpectLocation)
	}
	l, err := location.Open(cmd.Context(), name, location.Options{S3: objectstore.TierOptionsOf(settings.Config, p.Env)})
	if err != nil {
		return nil, nil, err
	}
	if l.Unused() {
		return l, nil, nil
	}
	owners, err := tier.Owners(cmd.Context(), l)
	return l, owners, err
}

func newStoreList(p cli.Process) *cobra.Command {
	o := &repositoryFlags{p: p, ofTier: true}
	return o.bind(&cobra.Command{
		Use:     "list [location]",
		Short:   "List the stores in a location, with their nodes and sizes",
		Example: "  rondo tier list s3://cold/rondo\n  rondo tier list --config /etc/rondo/rondo.yml",
		Args:    cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			l, owners, err := tierOwners(p, cmd, args)
			if err != nil {
				return err
			}
			stores := make([]tierStore, len(owners))
			for i, owner := range owners {
				if stores[i], err = describeStore(cmd.Context(), l, owner); err != nil {
					return err
				}
			}
			return o.print(map[string]any{"stores": stores}, storesTable(stores...))
		},
	})
}

func newStoreErase(p cli.Process) *cobra.Command {
	o := &repositoryFlags{p: p, ofTier: true}
	var store string
	var confirmed bool
	cmd := &cobra.Command{
		Use:   "erase [location] --store id",
		Short: "Delete all objects of a discarded node",
		Long: `Delete all objects of one store. Its data directory loses its cold data, so erase only the store
of a node that will never run again. A store that was used in the last three minutes is refused.`,
		Args: cobra.MaximumNArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			l, owners, err := tierOwners(p, cmd, args)
			if err != nil {
				return err
			}
			i := slices.IndexFunc(owners, func(o tier.Owner) bool { return o.Store == store })
			if i < 0 {
				return fmt.Errorf("the location has no store %q: give --store an id from rondo tier list", store)
			}
			s, err := describeStore(cmd.Context(), l, owners[i])
			switch {
			case err != nil:
				return err
			case s.InUse:
				return fmt.Errorf("the store is in use by node %s: stop the node, and wait %.0f minutes", cli.OrDash(s.Node), tier.IdleAfter.Minutes())
			case !confirmed:
				return errors.Join(o.print(s, storesTable(s)), errors.New("nothing was deleted: if this node will never run again, add --yes"))
			}
			if err := tier.Erase(cmd.Context(), l, store); err != nil {
				return err
			}
			return o.print(s, fmt.Sprintf("Erased the store %s (%s).\n", store, humanize.IBytes(uint64(s.Bytes))))
		},
	}
	cmd.Flags().StringVar(&store, "store", "", "the id of the store, from rondo tier list")
	cmd.Flags().BoolVar(&confirmed, "yes", false, "confirm that the node will never run again")
	return o.bind(cmd)
}
