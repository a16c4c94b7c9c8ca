package node

import (
	"context"
	"log/slog"

	"github.com/rondokv/rondo/cluster/ask"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/script"
)

// catalogState is the name under which the store keeps the catalog.
const catalogState = "catalog"

// librarySetState is the name under which versions without a catalog have kept the function libraries. It is only read.
const librarySetState = "functions"

// openCatalog returns the catalog of the node's last run. If that is damaged, the node starts with an empty one.
func (n *Node) openCatalog() *catalog.Catalog {
	c := catalog.New(catalog.Options{Save: func(stored []byte) error {
		if err := n.store.SaveState(catalogState, stored); err != nil {
			return err
		}
		return n.store.Sync() // under every policy: a leaving node relies on it
	}})
	stored, err := n.store.LoadState(catalogState)
	if err == nil {
		err = c.Load(stored)
	}
	if err != nil {
		n.log.Error("the stored function libraries are damaged: a cluster repairs them, a standalone node needs FUNCTION LOAD", "reason", err)
	}
	return c
}

// newScripts returns the engine that runs the scripts of all clients.
func (n *Node) newScripts(cfg conf.Config) *script.Engine {
	e := script.NewEngine(script.Options{Layout: server.LayoutOf(cfg.OneSlotDatabases()), Catalog: n.catalog, Log: func(level int, text string) {
		levels := [...]slog.Level{slog.LevelDebug, slog.LevelDebug, slog.LevelInfo, slog.LevelWarn}
		n.log.Log(context.Background(), levels[level], "a script says", "text", text)
	}})
	set, err := n.store.LoadState(librarySetState)
	if err == nil && set != nil {
		err = e.Libraries().ImportSet(set)
	}
	if err != nil {
		n.log.Error("the function libraries of the previous version cannot be imported", "reason", err)
	}
	return e
}

// syncOld implements cluster.Options.SyncOld.
func (n *Node) syncOld(send func(ask.Question, []byte) ([]byte, error)) error {
	return server.SyncOldLibraries(n.scripts.Libraries(), send)
}
