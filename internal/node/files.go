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

// tableFiles returns how many tables the store may keep open. Beside the files that are kept from clients, it takes three quarters of
// the files that maxclients leaves unused. Reads become much slower when the store has more tables than it may keep open.
func tableFiles(limit, maxClients int) int {
	kept := keptFiles(limit)
	return max(1, kept-otherFiles) + min(max(limit-kept-maxClients, 0)/4*3, mostSpareFiles)
}

// tierFiles returns how many sockets or files the storage tier may keep open.
func tierFiles(cfg conf.Config) int {
	if cfg.TierLocation == "" {
		return 0
	}
	return min(fileLimit()/8, mostTierFiles)
}

// connectionFiles is how many connections the limit of open files allows on all client ports together.
func connectionFiles(cfg conf.Config) int {
	return fileLimit() - keptFiles(fileLimit()) - tierFiles(cfg)
}

// mostClients is the highest maxclients that the limit of open files allows. A Sentinel keeps a quarter of the files for its port.
func mostClients(cfg conf.Config) int {
	files := connectionFiles(cfg)
	if cfg.IsSentinel() {
		return files - files/4
	}
	return files
}

// mostConnections is how many connections all client ports together accept. The Sentinel port has a maxclients of its own.
func mostConnections(cfg conf.Config) int {
	if cfg.IsSentinel() {
		return min(2*cfg.MaxClients, connectionFiles(cfg))
	}
	return cfg.MaxClients
}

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
