package node

import (
	"log/slog"
	"math"

	"github.com/rondokv/rondo/conf"
)

// Clients and the store share the limit of open files. The store cannot write without files, so it gets a quarter of the limit,
// within these bounds.
const (
	leastStoreFiles = 104 // tables, logs, listeners, links to a few nodes
	mostStoreFiles  = 1100
	otherFiles      = 100 // of these, all but the tables
	mostSpareFiles  = 127_000
	mostTierFiles   = 272 // 256 reads, with uploads and deletions beside them
)

// keptFiles returns how many files of a limit are kept from clients.
func keptFiles(limit int) int {
	return min(mostStoreFiles, max(limit/4, min(leastStoreFiles, limit*3/4)))
}

// tableFiles returns how many tables the store may keep open. Beside the files that are kept from clients, it takes a quarter of the files
// that maxclients leaves unused.
func tableFiles(limit, maxClients int) int {
	kept := keptFiles(limit)
	return max(1, kept-otherFiles) + min(max(limit-kept-maxClients, 0)/4, mostSpareFiles)
}

// tierFiles returns how many sockets or files the storage tier may keep open.
func tierFiles(cfg conf.Config) int {
	if cfg.TierLocation == "" {
		return 0
	}
	return min(fileLimit()/8, mostTierFiles)
}

// mostClients is how many clients the limit of open files allows.
func mostClients(cfg conf.Config) int { return fileLimit() - keptFiles(fileLimit()) - tierFiles(cfg) }

func fileLimit() int {
	limit, known := openFiles()
	if !known {
		return math.MaxInt32
	}
	return int(min(limit, math.MaxInt32))
}

// LimitClients reduces maxclients to what the limit on open files allows.
func LimitClients(cfg conf.Config, log *slog.Logger) conf.Config {
	if most := mostClients(cfg); cfg.MaxClients > most {
		log.Warn("maxclients is reduced to what the limit of open files allows: raise that (ulimit -n) for more",
			"limit", fileLimit(), "asked", cfg.MaxClients, "maxclients", most)
		cfg.MaxClients = most
	}
	return cfg
}
