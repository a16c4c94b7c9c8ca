package endpoint

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/server/command"
)

// SlotRanges are the slots of a master in ascending order. Each range includes both of its ends.
type SlotRanges [][2]int

// Has reports whether a key is in one of the slots. Nil has all keys.
func (r SlotRanges) Has(key []byte) bool {
	slot := int(command.Slot(key))
	return r == nil || slices.ContainsFunc(r, func(ends [2]int) bool { return ends[0] <= slot && slot <= ends[1] })
}

// String returns the ranges as in 0-5460,16000-16383. It is empty for nil.
func (r SlotRanges) String() string {
	parts := make([]string, len(r))
	for i, ends := range r {
		parts[i] = fmt.Sprintf("%d-%d", ends[0], ends[1])
	}
	return strings.Join(parts, ",")
}

// findMasters makes a shard of each master of a Redis Cluster.
func (s *Server) findMasters(ctx context.Context, c *Client) error {
	ranges, err := clusterSlots(ctx, c)
	if err != nil {
		return err
	}
	slices.SortFunc(ranges, func(a, b redis.ClusterSlot) int { return a.Start - b.Start })
	for _, r := range ranges {
		if r.Start != len(s.owners) || len(r.Nodes) == 0 {
			break
		}
		master := s.Endpoint.atNode(r.Nodes[0])
		i := slices.IndexFunc(s.shards, func(shard Shard) bool { return shard.Endpoint.Addr == master.Addr })
		if i < 0 {
			i, s.shards = len(s.shards), append(s.shards, newShard(master, nil, master.Client))
		}
		s.shards[i].Slots = append(s.shards[i].Slots, [2]int{r.Start, r.End})
		for len(s.owners) <= min(r.End, object.SlotCount-1) {
			s.owners = append(s.owners, uint16(i))
		}
	}
	if len(s.owners) != object.SlotCount {
		return fmt.Errorf("slot %d has no master: run redis-cli --cluster check", len(s.owners))
	}
	return nil
}

// clusterSlots runs CLUSTER SLOTS. Its successor, CLUSTER SHARDS, needs Redis 7.0.
func clusterSlots(ctx context.Context, c *Client) ([]redis.ClusterSlot, error) {
	slots := redis.NewClusterSlotsCmd(ctx, "CLUSTER", "SLOTS")
	err := c.Process(ctx, slots)
	return slots.Val(), err
}

// atNode returns the endpoint of a node of CLUSTER SLOTS. A node without a host is on the host that was asked.
func (e Endpoint) atNode(node redis.ClusterNode) Endpoint {
	if host, port, err := net.SplitHostPort(node.Addr); err == nil && (host == "" || host == "?") {
		return e.At(net.JoinHostPort(e.host(), port))
	}
	return e.At(node.Addr)
}
