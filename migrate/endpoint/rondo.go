package endpoint

import (
	"cmp"
	"context"
	"errors"
	"net"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"

	"github.com/redis/go-redis/v9"
)

// The default and the greatest value of Rondo's setting databases.
const (
	DefaultDatabases = 16
	MaxDatabases     = 128
)

// maxSpareNodes limits the other nodes of a Rondo cluster that are kept for when the first one dies.
const maxSpareNodes = 4

// rondoShard returns a shard that serves every key at either port of a node, and moves to another node when that one is down.
func rondoShard(ctx context.Context, e Endpoint, others []redis.ClusterNode) Shard {
	nodes := append([]Endpoint{e}, spareNodes(ctx, e, others)...)
	var current atomic.Int32
	dial := func(ctx context.Context, _, _ string) (conn net.Conn, err error) {
		for i, first := 0, int(current.Load()); i < len(nodes); i++ {
			next := (first + i) % len(nodes)
			if conn, err = nodes[next].Dial(ctx); err == nil {
				current.Store(int32(next))
				break
			}
		}
		return conn, err
	}
	s := newShard(e, nil, func(db int) *Client {
		o := options(e, db)
		o.Dialer = dial
		o.OnConnect = func(ctx context.Context, conn *redis.Conn) error {
			err := prepareRondo(ctx, conn, db)
			if err != nil || e.Level == "" {
				return err
			}
			return conn.Do(ctx, "CONSISTENCY", e.Level).Err()
		}
		return newClient(o)
	})
	s.rondo = true
	return s
}

// prepareRondo prepares a new connection for bulk work on all keys of a database.
func prepareRondo(ctx context.Context, conn *redis.Conn, db int) error {
	// Bulk work needs only the order of each key. An older version or an ACL may refuse the command, which costs only speed.
	err := conn.Do(ctx, "CONSISTENCY", "ORDER", "OFF").Err()
	if _, refused := errors.AsType[redis.Error](err); err != nil && !refused {
		return err
	}
	if db != 0 {
		return nil
	}
	// The cluster port forwards for a connection that has once selected another database.
	if err := conn.Select(ctx, 1).Err(); err != nil {
		return err
	}
	return conn.Select(ctx, 0).Err()
}

// rondoDatabases returns how many databases a Rondo has. Release 0.9 does not report the number.
func (s Shard) rondoDatabases() int { return max(s.databases, DefaultDatabases) }

// Lacks reports whether the shard is a Rondo without the database.
func (s Shard) Lacks(db int) bool { return s.rondo && db >= s.rondoDatabases() }

// rondoCounts counts the keys of the whole cluster. INFO would count those of one node.
func (s Shard) rondoCounts(ctx context.Context) (map[int]keyCount, error) {
	keys := map[int]keyCount{}
	for db := range s.rondoDatabases() {
		count, err := s.Client(db).DBSize(ctx).Result()
		// A node behind its disk may not know its counts for hours, and SCAN finds the databases too. Rondo 0.9 says TRYAGAIN.
		if code := Code(err); code == "OVERLOADED" || code == "TRYAGAIN" {
			break
		}
		if err != nil {
			return nil, err
		}
		if count > 0 {
			keys[db] = keyCount{keys: count}
		}
	}
	return keys, nil
}

// rondoNodes returns the id of the node at e, and the other nodes of its cluster. It returns nothing if the user may not ask for them.
// It prefers the slot map to INFO, because only the map keeps a client at a local level in its datacenter.
func rondoNodes(ctx context.Context, e Endpoint, c *Client, info Info) (self string, others []redis.ClusterNode) {
	if info["cluster_enabled"] != "1" { // the forwarding port, or a node without cluster.commands
		_, port, err := net.SplitHostPort(c.ConfigGet(ctx, "listen").Val()["listen"])
		if err != nil {
			return nodesInInfo(info)
		}
		c = e.At(net.JoinHostPort(e.host(), port)).Client(0)
		defer c.Close()
		there, err := ReadInfo(ctx, c.WithTimeout(dialTimeout))
		if err != nil || there["run_id"] != info["run_id"] || there["cluster_enabled"] != "1" {
			return nodesInInfo(info)
		}
	}
	self = c.ClusterMyID(ctx).Val()
	// After these commands, the nodes do not expect any client to follow this map. A refusal has no other effect.
	_, _ = c.Do(ctx, "SELECT", 1), c.Do(ctx, "SELECT", 0)
	ranges, _ := clusterSlots(ctx, c)
	for _, r := range ranges {
		for _, node := range r.Nodes[:min(len(r.Nodes), 1)] { // a listed replica is the same node again
			if node.ID != self && !slices.ContainsFunc(others, func(n redis.ClusterNode) bool { return n.ID == node.ID }) {
				others = append(others, node)
			}
		}
	}
	return self, others
}

// nodesInInfo is like rondoNodes, for a node whose slot map cannot be read.
func nodesInInfo(info Info) (self string, others []redis.ClusterNode) {
	self = info["node_id"]
	for i := 0; ; i++ {
		line, ok := info["member"+strconv.Itoa(i)]
		if !ok {
			return self, others
		}
		if m := Fields(line); m["id"] != self && m["state"] == "ok" {
			others = append(others, redis.ClusterNode{ID: m["id"], Addr: m["address"]})
		}
	}
}

// NodeInfos returns the INFO of each node of a Rondo that answers, and at least one.
func (s *Server) NodeInfos(ctx context.Context) ([]Info, error) {
	infos := make([]Info, 1+len(s.others))
	err := Retry(ctx, func() (err error) {
		var asking sync.WaitGroup
		asking.Go(func() {
			c := s.Endpoint.Client(0)
			defer c.Close()
			infos[0], err = ReadInfo(ctx, c.WithTimeout(dialTimeout))
		})
		eachProven(ctx, s.Endpoint, s.others, func(i int, c *Client) {
			infos[1+i], _ = ReadInfo(ctx, c) // empty after an error
		})
		asking.Wait()
		if slices.ContainsFunc(infos, func(info Info) bool { return len(info) > 0 }) {
			return nil
		}
		return err
	})
	return slices.DeleteFunc(infos, func(info Info) bool { return len(info) == 0 }), err
}

// Identity tells one server from another: the ids of a Rondo's nodes, the run id of a Redis, or else the address.
type Identity []string

func identity(e Endpoint, self string, others []redis.ClusterNode) Identity {
	ids := Identity{cmp.Or(self, e.Addr)}
	for _, node := range others {
		ids = append(ids, node.ID)
	}
	return ids
}

// Same reports whether the two have a node in common.
func (a Identity) Same(b Identity) bool {
	return slices.ContainsFunc(a, func(id string) bool { return slices.Contains(b, id) })
}

// Matches reports whether an earlier identity is that of this server. A user with few rights may have learned only the address.
func (s *Server) Matches(earlier Identity) bool {
	return earlier.Same(s.Identity) || slices.Contains(earlier, s.Endpoint.Addr)
}

// spareNodes returns a few of the nodes.
func spareNodes(ctx context.Context, e Endpoint, others []redis.ClusterNode) []Endpoint {
	others = others[:min(len(others), maxSpareNodes)]
	proven := make([]Endpoint, len(others))
	eachProven(ctx, e, others, func(i int, _ *Client) { proven[i] = e.atNode(others[i]) })
	return slices.DeleteFunc(proven, func(e Endpoint) bool { return e.Addr == "" })
}

// eachProven visits the nodes concurrently. Behind a NAT, the address that a node reports can belong to another server. So each node has to
// prove its id.
func eachProven(ctx context.Context, e Endpoint, nodes []redis.ClusterNode, visit func(i int, c *Client)) {
	var asking sync.WaitGroup
	for i, node := range nodes {
		asking.Go(func() {
			c := e.atNode(node).Client(0)
			defer c.Close()
			quick := c.WithTimeout(dialTimeout)
			info, _ := ReadInfo(ctx, quick, "rondo") // empty after an error
			if info["node_id"] == node.ID {
				visit(i, quick)
			}
		})
	}
	asking.Wait()
}
