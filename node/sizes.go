package node

import (
	"cmp"
	"context"
	"log/slog"
	"math"
	"runtime"
	"sync"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/machine"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

// sizesOf returns the sizes of a node that has its process to itself.
func sizesOf(cfg conf.Config) sizing.Sizes { return sizing.For(machineOf(cfg), sizingSettings(cfg)) }

func machineOf(cfg conf.Config) sizing.Machine {
	m := conf.Probe(cfg.Dir)
	return sizing.Machine{Cores: cmp.Or(cfg.Cores, m.Cores), MemoryBytes: m.MemoryBytes, DiskBytes: m.DiskBytes, Files: fileLimit()}
}

func sizingSettings(cfg conf.Config) sizing.Settings {
	return sizing.Settings{
		MemoryLimit: cfg.MemoryLimit, CacheRows: cfg.CacheRows, CacheBlocks: cfg.CacheBlocks, DiskReserve: cfg.DiskReserve,
		MaxClients: cfg.MaxClients, Sentinel: cfg.IsSentinel(), Tier: cfg.TierLocation != "",
	}
}

// chooseSizes returns the sizes of a starting node.
func chooseSizes(cfg conf.Config, o Options) sizing.Sizes {
	m, settings := machineOf(cfg), sizingSettings(cfg)
	settings.Embedded, settings.MaxClients = o.Embedded, max(cfg.MaxClients, o.AskedClients)
	return sizing.For(m, settings)
}

func logSizes(log *slog.Logger, cores int, s sizing.Sizes) {
	log.Info("sizes", "cores", cores, "cache.rows", conf.FormatSize(s.CacheRows), "cache.blocks", conf.FormatSize(s.CacheBlocks),
		"memtable", conf.FormatSize(s.MemtableBytes), "open_tables", s.OpenTables, "compactions", s.Compactions,
		"evictors", s.Evictors, "expirers", s.Expirers, "link_lanes", s.LinkLanes)
}

func clusterSizes(s sizing.Sizes) cluster.Sizes {
	return cluster.Sizes{
		CommitWaiters: s.CommitWaiters, Evictors: s.Evictors, Expirers: s.Expirers, ReadAheads: s.ReadAheads, Walks: s.Walks,
		PeerRequests: s.PeerRequests, PeerQuestions: s.PeerQuestions,
		ElementBytes: s.ElementBytes, WindowBytes: s.WindowBytes, ReceiptBytes: s.ReceiptBytes, UsesBytes: s.UsesBytes, NameBytes: s.NameBytes,
	}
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
	if most := sizesOf(cfg).MostClients; cfg.MaxClients > most {
		log.Warn("maxclients is reduced to what the limit of open files allows: raise that (ulimit -n) for more",
			"limit", fileLimit(), "asked", cfg.MaxClients, "maxclients", most)
		cfg.MaxClients = most
	}
	return cfg
}

// GovernCores lets the process use only as many cores as its load needs, until stop is called.
// It does nothing on a large node, or with GOMAXPROCS in the environment.
func GovernCores(cfg conf.Config, env []string) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	if !hasVariable(env, "GOMAXPROCS") && !sizing.Large(cfg.Cores) {
		running.Go(func() { machine.GovernCores(ctx) })
	}
	return func() {
		cancel()
		running.Wait()
	}
}

func coresFigures() []figure {
	return []figure{
		figureOf("limit", "Cores that the process may use.", machine.LimitCores()),
		figureOf("in_use", "Cores that the process uses now: one on a small node under light load, and otherwise all.", runtime.GOMAXPROCS(0)),
	}
}
