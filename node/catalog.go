package node

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/datatype/object"
)

const (
	// catalogState is the name under which the store keeps the catalog.
	catalogState = backup.CatalogState
	// catalogGrantedState holds catalog.Options.Granted.
	catalogGrantedState = "catalog-granted"
	// catalogMissingState exists while the node has no usable copy of its ring's catalog. Its value is the reason.
	catalogMissingState        = backup.CatalogMissingState
	missingNew, missingDamaged = "new", "damaged"
)

const (
	// catalogPatience is how long a starting node with passwords waits for a majority, before it serves with its stored users.
	catalogPatience = 5 * time.Second
	catalogRetry    = 50 * time.Millisecond
)

// openCatalog returns the catalog of the node's last run. If that is damaged, the node starts with an empty one, which awaitCatalog fills.
func (n *Node) openCatalog() (*catalog.Catalog, error) {
	granted, err := n.store.LoadState(catalogGrantedState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) {
		return nil, fmt.Errorf("read the order of changes to users and settings: %w", err)
	}
	if err != nil {
		n.log.Warn("the next change of users or settings is ordered by the clock alone", "reason", err)
	}
	stamp, _ := binary.Uvarint(granted)
	c := catalog.New(catalog.Options{
		Save: func(stored []byte) error { return n.saveNow(catalogState, stored) },
		SaveGranted: func(s catalog.Stamp) error {
			return n.saveNow(catalogGrantedState, binary.AppendUvarint(nil, uint64(s)))
		},
		Granted: catalog.Stamp(stamp),
	})
	stored, err := n.store.LoadState(catalogState)
	if err != nil && !errors.Is(err, object.ErrCorrupt) { // the next start may be able to read them
		return nil, fmt.Errorf("read the users and settings: %w", err)
	}
	if err == nil {
		err = c.Load(stored)
	}
	if err == nil {
		return c, nil
	}
	n.log.Error("the stored users, ring-wide settings and function libraries are damaged", "reason", err)
	if err := n.saveNow(catalogMissingState, []byte(missingDamaged)); err != nil {
		return nil, err
	}
	// Without its memory the node offers its configuration again, so it has a password even if no other node has the list.
	return c, errors.Join(n.saveNow(loginsState, nil), n.saveNow(catalogState, nil))
}

// saveNow saves a state and syncs it under every policy of durability: a leaving node relies on that.
func (n *Node) saveNow(name string, state []byte) error {
	if err := n.store.SaveState(name, state); err != nil {
		return err
	}
	return n.store.Sync()
}

// awaitCatalog fetches what was changed while the node was down, so that the first client meets no deleted user.
func (n *Node) awaitCatalog(ctx context.Context, cfg conf.Config, ln listeners) error {
	n.catalog.Refresh()
	if mark, err := n.store.LoadState(catalogMissingState); mark != nil || err != nil {
		return n.replaceCatalog(ctx, cfg, ln, string(mark) != missingNew)
	}
	if n.catalog.Informed() || !n.settings.restrictsAccess() {
		return nil
	}
	patience, cancel := context.WithTimeout(ctx, catalogPatience)
	defer cancel()
	err := n.awaitInformed(patience, cfg, ln)
	if errors.Is(err, context.DeadlineExceeded) && ctx.Err() == nil {
		n.log.Warn("no majority of the nodes is reachable: this node uses the users and settings that it has stored, which may be out of date")
		return nil
	}
	return err
}

// replaceCatalog waits without a limit for the catalog of the other nodes, since the node's file alone may admit anyone.
func (n *Node) replaceCatalog(ctx context.Context, cfg conf.Config, ln listeners, damaged bool) error {
	alone := n.state == nil || len(n.state.Ring().Members()) == 1
	hasLogins := alone || n.settings.restrictsAccess() // a member without logins of its own would serve the cluster's keys to anyone
	switch {
	case damaged && cfg.AcceptDataLoss && hasLogins:
	case damaged && alone:
		return fmt.Errorf("the users, ring-wide settings and function libraries in %s are damaged, and no other node has them: "+
			"restore a backup, or start with --accept-data-loss to use only the configuration file", cfg.Dir)
	default:
		if err := n.awaitInformed(ctx, cfg, ln); err != nil {
			return err
		}
	}
	return n.saveNow(catalogMissingState, nil)
}

// awaitInformed repeats rounds until one has reached a majority. Meanwhile clients get an error that says so.
func (n *Node) awaitInformed(ctx context.Context, cfg conf.Config, ln listeners) (err error) {
	if n.catalog.Informed() {
		return nil
	}
	responder := openStartup(ln, "This node is fetching users and settings", codeLoading, n.adminRoutes)
	n.progressReporter(cfg, responder)("it waits for a majority of the nodes", true)
	retry := time.NewTicker(catalogRetry)
	defer retry.Stop()
	for err == nil && !n.catalog.Informed() {
		select {
		case <-ctx.Done():
			err = ctx.Err()
		case err = <-n.ended:
		case <-retry.C:
			n.catalog.Refresh()
		}
	}
	return errors.Join(err, responder.close())
}

// reachesAll implements ringView.
func (n *Node) reachesAll() bool {
	return n.members == nil || !slices.ContainsFunc(n.members.View().Ring.Members(), func(m ring.Node) bool {
		id := object.NodeID(m.ID)
		return id != n.members.Self() && !n.members.Alive(id)
	})
}
