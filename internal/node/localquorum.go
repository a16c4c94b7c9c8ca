package node

import (
	"slices"

	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/conf"
)

// needsLocalQuorum reports whether a default level or a prefix rule needs a majority within a datacenter.
func needsLocalQuorum(cfg *conf.Config) bool {
	levels := []string{cfg.ReadLevel, cfg.WriteLevel}
	for _, rule := range cfg.KeyspaceRules() {
		levels = append(levels, rule.Read, rule.Write)
	}
	return slices.ContainsFunc(levels, func(text string) bool {
		c, err := quorum.Parse(text)
		return err == nil && (c.Level == quorum.LocalQuorum || c.Level == quorum.EachQuorum)
	})
}
