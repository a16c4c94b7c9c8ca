package migrate

import (
	"context"
	"errors"
	"fmt"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/migrate/endpoint"
)

// errEvicted means that the target's maxmemory is too low for the imported keys.
var errEvicted = errors.New("the import is incomplete, because the target evicts keys")

// evictionCounts holds evicted_keys for each run_id of the target's nodes.
type evictionCounts map[string]int64

// evictionWatch finds out whether the target evicts keys during an import. The replies to writes do not show that.
type evictionWatch struct {
	target  *endpoint.Server
	allowed bool
	notice  func(text string)
	before  evictionCounts
}

// newEvictionWatch warns if the target may evict keys, and begins to count them. If eviction is allowed, check only gives a notice.
func newEvictionWatch(ctx context.Context, target *endpoint.Server, allowed bool, notice func(text string)) (*evictionWatch, error) {
	nodes, err := target.NodeInfos(ctx)
	if err != nil {
		return nil, fmt.Errorf("read the target's maxmemory: %w", err)
	}
	w := &evictionWatch{target: target, allowed: allowed, notice: notice, before: evictionCounts{}}
	warning := ""
	for _, node := range nodes {
		w.before[node["run_id"]] = node.Int("evicted_keys")
		if limit := evictsAbove(node); limit > 0 {
			warning = fmt.Sprintf("The target has maxmemory %s and the policy %s. It evicts imported keys if they do not fit.",
				conf.FormatSize(limit), node["maxmemory_policy"])
		}
	}
	if warning != "" {
		notice(warning)
	}
	return w, nil
}

// evictsAbove returns the size of the data above which a node evicts keys; 0 if it never does.
func evictsAbove(node endpoint.Info) int64 {
	if node["maxmemory_policy"] == "noeviction" {
		return 0
	}
	return node.Int("maxmemory")
}

// check returns errEvicted if the target has evicted keys, or is about to.
func (w *evictionWatch) check(ctx context.Context) error {
	nodes, err := w.target.NodeInfos(ctx)
	if err != nil {
		return fmt.Errorf("ask the target whether it has evicted keys: %w", err)
	}
	switch loss := w.before.loss(nodes, len(w.target.Identity)); {
	case loss == "":
	case w.allowed:
		w.notice("The target does not keep all keys: " + loss + ".")
	default:
		return fmt.Errorf("%w: %s\nraise its maxmemory and import again; for a cache that may lose keys, add --allow-eviction", errEvicted, loss)
	}
	return nil
}

// loss describes the eviction since the counts were read, or returns "". nodes are those that have answered, of so many members.
func (before evictionCounts) loss(nodes []endpoint.Info, members int) string {
	var evicted int64
	var fullest float64 // of the limit
	uncounted := len(nodes) < members
	for _, node := range nodes {
		now := node.Int("evicted_keys")
		then, known := before[node["run_id"]]
		if !known || now < then { // a restart, or CONFIG RESETSTAT
			then, uncounted = 0, true
		}
		evicted += now - then
		if limit := evictsAbove(node); limit > 0 {
			fullest = max(fullest, float64(node.Int("maxmemory_data"))/float64(limit))
		}
	}
	switch {
	case evicted > 0:
		return fmt.Sprintf("%d keys were evicted so far", evicted)
	case fullest > 1: // eviction runs in the background
		return "its data is over maxmemory"
	case uncounted && fullest > 0.9:
		return "its data is near maxmemory, and a node that has restarted or is unreachable cannot say how many keys it has evicted"
	}
	return ""
}
