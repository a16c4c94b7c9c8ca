package node

import (
	"log/slog"
	"maps"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/conf"
)

// logIgnoredSettings logs which settings are ignored because they only apply to the first start of a node. Deployments go on passing them,
// and change them for later nodes. Default values are not logged.
func logIgnoredSettings(log *slog.Logger, cfg conf.Config, d *founding.Document) {
	unset, given := conf.Default(), newCharter(cfg)
	tell := func(setting string, there any, change string) {
		log.Info("a setting is ignored: it applies only to the first start, and this node already has a ring", "setting", setting, "ring", there, "change", change)
	}
	if cfg.Founders != "" && !slices.Equal(given.Founders, slices.Sorted(slices.Values(d.Founders))) {
		tell("founders", strings.Join(d.Founders, ","), "new nodes start with --join; this node uses the list only to find the members")
	}
	if cfg.Join != "" && d.Epoch == founding.FirstEpoch && len(d.Founders) == 0 {
		log.Warn("this node does not join others: its data directory has a ring of its own, which other nodes can join. To join them instead, it must begin with an empty data directory", "join", cfg.Join)
	}
	const byPlan = "rondo admin ring plan --replicas"
	switch {
	case cfg.ReplicasByDC != "" && !maps.Equal(given.ByDC, d.PerDC):
		tell("replicas-by-dc", d.PerDC, byPlan)
	case cfg.ReplicasByDC == "" && cfg.Replicas != unset.Replicas && cfg.Replicas != d.Replicas:
		tell("replicas", d.Replicas, byPlan)
	}
	if cfg.PlacementPeers != unset.PlacementPeers && cfg.PlacementPeers != d.Peers {
		tell("placement.peers", founding.PlacementOf(d.Peers).String(), "rondo admin ring plan --peers")
	}
	if cfg.PartitionSlots != unset.PartitionSlots && cfg.PartitionSlots != d.Slots {
		tell("partition.slots", d.Slots, "never")
	}
}
