package node

import (
	"log/slog"
	"math"

	"github.com/rondokv/rondo/conf"
)

// Clients and the store share the limit of open files. The store cannot write without files, so it gets a quarter of the limit,
// within these bounds.
const (
	leastStoreFiles = 104  // tables, logs, listeners, links to a few nodes
	mostStoreFiles  = 1100 // 64 GB of data in open tables
	otherFiles      = 100  // of these, all but the tables
)

// keptFiles returns how many files of a limit are kept from clients.
func keptFiles(limit int) int {
	return min(mostStoreFiles, max(limit/4, min(leastStoreFiles, limit*3/4)))
}

// tableFiles is how many tables the store may keep open.
func tableFiles() int { return max(1, keptFiles(fileLimit())-otherFiles) }

// mostClients is how many clients the limit of open files allows.
func mostClients() int { return fileLimit() - keptFiles(fileLimit()) }

func fileLimit() int {
	limit, known := openFiles()
	if !known {
		return math.MaxInt32
	}
	return int(min(limit, math.MaxInt32))
}

// LimitClients reduces maxclients to what the limit on open files allows.
func LimitClients(cfg conf.Config, log *slog.Logger) conf.Config {
	if most := mostClients(); cfg.MaxClients > most {
		log.Warn("maxclients is reduced to what the limit of open files allows: raise that (ulimit -n) for more",
			"limit", fileLimit(), "asked", cfg.MaxClients, "maxclients", most)
		cfg.MaxClients = most
	}
	return cfg
}
