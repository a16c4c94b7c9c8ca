package adminapi

import (
	"context"
	"encoding/json"

	"github.com/rondokv/rondo/cluster/sickness"
)

// The routes of tiered storage. Each returns a TierStatus. The last two take a TierRequest by POST.
const (
	TierPath       = "/admin/tier"
	TierRecallPath = "/admin/tier/recall"
	TierResumePath = "/admin/tier/resume"
)

// GetTier returns the JSON of a TierStatus. The request carries the password, without which the causes of faults are hidden.
func (c Client) GetTier(ctx context.Context) ([]byte, error) {
	var body json.RawMessage
	err := c.read(ctx, TierPath, []byte{}, &body)
	return append(body, '\n'), err
}

// TierRequest chooses the nodes that begin a recall, or resume tiering.
type TierRequest struct {
	Node string `json:"node,omitempty"` // a name, an id or an address; empty: all members
}

// TierStatus lists all members, or the node that a TierRequest has named.
type TierStatus struct {
	Nodes []NodeTier `json:"nodes"` // sorted by id
}

// NodeTier is a node's line in a TierStatus.
type NodeTier struct {
	Node string `json:"node"`
	Name string `json:"name,omitempty"`
	Tier
	Cause   string `json:"cause,omitempty"`   // the error behind TierUnreachable or TierStuck
	Refusal string `json:"refusal,omitempty"` // why the node has not carried out this request
}

// TierState sums up a node's tier.
type TierState string

// The states of a node's tier.
const (
	TierUnknown     TierState = "unknown"     // the node did not answer
	TierOff         TierState = "off"         // the node has no tier.location
	TierOn          TierState = "tiering"     // cold tables move to the tier
	TierRecalling   TierState = "recalling"   // all tables move to the local disk
	TierReleased    TierState = "released"    // the recall is complete, and the node can start without a tier
	TierUnreachable TierState = "unreachable" // requests to the tier fail
	TierStuck       TierState = "stuck"       // the tier answers, but uploads, deletions or the recall fail
)

// Tier is a sample of one node's tier. Counts are totals since the node's start.
type Tier struct {
	State     TierState `json:"state"`
	Recalling bool      `json:"recalling"` // from the start of a recall until tiering resumes

	LocalLimitBytes int64 `json:"local_limit_bytes"`
	LocalBytes      int64 `json:"local_bytes"`
	RemoteBytes     int64 `json:"remote_bytes"`
	RemoteTables    int64 `json:"remote_tables"`

	CacheBytes  int64 `json:"cache_bytes"`
	CacheHits   int64 `json:"cache_hits"`
	CacheMisses int64 `json:"cache_misses"`

	Gets         int64 `json:"gets"`
	Puts         int64 `json:"puts"`
	Lists        int64 `json:"lists"`
	Deletes      int64 `json:"deletes"`
	Failures     int64 `json:"failures"`
	ReadBytes    int64 `json:"read_bytes"`
	WrittenBytes int64 `json:"written_bytes"`
}

// tiers finds the live members that cannot reach their tier.
func (j *judgement) tiers(live []Member) {
	some := where(live, func(m *Member) bool {
		return m.Tier == TierUnreachable && m.Sickness != sickness.TierUnreachable.String()
	})
	if len(some) > 0 {
		j.find(Degraded, j.subject(some, "cannot", "cannot")+" reach the storage tier, so commands on cold keys may fail.", "Find the cause: rondo admin tier")
	}
}
