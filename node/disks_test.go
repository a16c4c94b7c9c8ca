package node

import (
	"log/slog"
	"strings"
	"testing"

	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/machine/sizing"
)

func TestWarningsFollowTheData(t *testing.T) {
	var log strings.Builder
	w := shortageWatch{
		sizes: sizing.For(sizing.Machine{Files: 1024}, sizing.Settings{CacheBlocks: 64 * mib, MaxClients: 768}),
		log:   slog.New(slog.NewTextHandler(&log, nil)),
	}
	for _, step := range []struct {
		tables, indexMiB int64
		files, memory    int // warnings so far
	}{{10, 1, 0, 0}, {100, 1, 1, 0}, {110, 33, 1, 1}, {1000, 40, 2, 1}} {
		w.metrics = func() engine.Metrics {
			return engine.Metrics{Tables: step.tables, TableIndexBytes: step.indexMiB * mib}
		}
		w.start(t.Context())
		w.close()
		if strings.Count(log.String(), "ulimit") != step.files || strings.Count(log.String(), "raise cache.blocks") != step.memory {
			t.Fatalf("after %+v:\n%s", step, &log)
		}
	}
}
