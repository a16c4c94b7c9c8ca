package node

import (
	"slices"

	"github.com/rondokv/rondo/conf"
)

// logCache logs what as-cache has chosen, and which of its defaults the configuration or a command overrides.
func (s *settings) logCache() {
	cfg := *s.current()
	if cfg.AsCache == 0 {
		return
	}
	attrs := []any{"as-cache", conf.FormatSize(cfg.AsCache)}
	for _, source := range s.Sources() {
		if !slices.Contains(conf.CacheSettings(), source.Name) {
			continue
		}
		row, _ := conf.Lookup(source.Name)
		attrs = append(attrs, row.Name, row.Get(cfg))
		if conf.IsGiven(source.Value) {
			attrs = append(attrs, row.Name+".source", source.Value)
		}
	}
	s.log.Info("this node is a cache", attrs...)
	if cfg.MaxMemory != cfg.AsCache {
		s.log.Warn("maxmemory overrides the size in as-cache", "as-cache", conf.FormatSize(cfg.AsCache), "maxmemory", conf.FormatSize(cfg.MaxMemory))
	}
}
