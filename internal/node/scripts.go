package node

import (
	"context"
	"log/slog"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/backup"
	"github.com/rondokv/rondo/server"
	"github.com/rondokv/rondo/server/script"
)

// librarySetState is the name under which versions without a catalog have kept the function libraries. It is only read.
const librarySetState = backup.LibrarySetState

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
