package inprocess

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/rondokv/rondo/conf"
)

const defaultCacheBytes = 16 << 20

// refusals has the settings that an embedded node cannot follow, and what to do instead.
var refusals = map[string]string{
	"dir":          "use Config.Dir",
	"log.file":     "use Config.Logger",
	"log.format":   "use Config.Logger",
	"memory.limit": "it would limit the whole process; set cache.rows and cache.blocks",
}

// sources has the source of each setting that the caller has named, or that as-cache has chosen.
type sources map[string]string

// source implements node.Options.Source.
func (s sources) source(name string) string { return cmp.Or(s[name], conf.SourceDefault) }

// resolve returns the settings of the node, or all mistakes in them.
func (o Options) resolve() (conf.Config, sources, error) {
	if o.Dir == "" {
		return conf.Config{}, nil, errors.New("Config.Dir is empty: name a data directory")
	}
	cfg := conf.Default()
	cfg.Dir, cfg.Listen = o.Dir, "127.0.0.1:0"
	cfg.MemoryLimit, cfg.CacheRows, cfg.CacheBlocks = 0, defaultCacheBytes, defaultCacheBytes
	_, badDefaults := apply(&cfg, o.Defaults)
	named, badSettings := apply(&cfg, o.Settings)
	if err := errors.Join(badDefaults, badSettings); err != nil {
		return cfg, nil, err
	}
	for _, name := range cfg.ApplyCacheDefaults(func(name string) bool { return named[name] != "" }) {
		named[name] = conf.SourceCache
	}
	cfg, err := cfg.Resolve(conf.Probe(cfg.Dir))
	return cfg, named, err
}

func apply(cfg *conf.Config, values map[string]string) (sources, error) {
	named := sources{}
	var errs []error
	for _, name := range slices.Sorted(maps.Keys(values)) {
		s, known := conf.Lookup(name)
		switch {
		case conf.IsRetired(name):
			if retired := (&conf.RetiredError{Value: values[name]}); !retired.Harmless() {
				errs = append(errs, retired)
			}
		case !known:
			errs = append(errs, &conf.Error{Setting: name, Unknown: true, Meant: conf.Suggest(name)})
		case refusals[s.Name] != "":
			errs = append(errs, fmt.Errorf("an embedded node has no setting %s: %s", name, refusals[s.Name]))
		case named[s.Name] != "":
			errs = append(errs, fmt.Errorf("setting %s is given under two names: remove one", s.Name))
		default:
			named[s.Name] = "program"
			errs = append(errs, s.Set(cfg, values[name]))
		}
	}
	return named, errors.Join(errs...)
}
