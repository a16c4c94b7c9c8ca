package node

import (
	"context"
	"log/slog"
	"sync"
	"time"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/machine/sizing"
	"github.com/rondokv/rondo/internal/stdx/sleep"
)

// shortageWatch warns when the file limit or the memory is too low for the data. It warns again whenever the need has doubled.
type shortageWatch struct {
	sizes   sizing.Sizes
	log     *slog.Logger
	metrics func() engine.Metrics

	warned  sizing.Shortage
	cancel  context.CancelFunc
	running sync.WaitGroup
}

// start checks now, and then once a minute until close.
func (w *shortageWatch) start(ctx context.Context) {
	ctx, cancel := context.WithCancel(context.WithoutCancel(ctx))
	w.cancel = cancel
	w.running.Go(func() {
		w.check()
		for sleep.For(ctx, time.Minute) == nil {
			w.check()
		}
	})
}

func (w *shortageWatch) check() {
	m := w.metrics()
	better := w.sizes.Shortage(sizing.Data{Tables: m.Tables, TableBytes: m.TableBytes, IndexBytes: m.TableIndexBytes})
	if better.FileLimit > 2*w.warned.FileLimit {
		w.warned.FileLimit = better.FileLimit
		w.log.Warn("the limit of open files is too low for the data, which slows reads: raise it (ulimit -n) or lower maxclients, and restart",
			"tables", m.Tables, "limit", fileLimit(), "recommended", better.FileLimit)
	}
	if better.CacheBlocks > 2*w.warned.CacheBlocks {
		w.warned.CacheBlocks = better.CacheBlocks
		w.log.Warn("the memory is too low for the indexes of the data, which slows reads: raise cache.blocks and restart, or add memory or nodes",
			"table_bytes", m.TableBytes, "cache.blocks", conf.FormatSize(w.sizes.CacheBlocks), "recommended", conf.FormatSize(better.CacheBlocks))
	}
}

func (w *shortageWatch) close() {
	if w.cancel != nil {
		w.cancel()
		w.running.Wait()
	}
}
