package endpoint

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync"
	"syscall"

	"github.com/redis/go-redis/v9"

	"github.com/rondokv/rondo/server/command"
)

// Server is a Redis, a Valkey, a Kvrocks, a Redis Cluster or a Rondo, as it was at Open. It is safe for concurrent use.
type Server struct {
	Endpoint Endpoint
	Product  string   // "Redis", "Valkey", "Kvrocks" or "Rondo"
	Version  string   // of the product
	Cluster  bool     // a Redis Cluster; false for Rondo
	Info     Info     // the default sections of INFO, of the node at Endpoint
	Identity Identity // empty for a Redis Cluster

	shards []Shard
	owners []uint16            // index into shards by slot; only with Cluster
	others []redis.ClusterNode // the nodes of a Rondo cluster, except the node at Endpoint
}

// Open connects to a server and finds its shards. The caller closes the Server.
func Open(ctx context.Context, e Endpoint) (*Server, error) {
	c := e.Client(0)
	defer c.Close()
	info, err := ReadInfo(ctx, c)
	if err != nil {
		return nil, explain(e, err)
	}
	s := &Server{Endpoint: e, Product: "Redis", Version: info["redis_version"], Info: info}
	if version := info["valkey_version"]; version != "" {
		s.Product, s.Version = "Valkey", version
	}
	if version := info["kvrocks_version"]; version != "" {
		s.Product, s.Version = "Kvrocks", version
	}
	if own, err := ReadInfo(ctx, c, "rondo"); err == nil && own["rondo_version"] != "" {
		s.Product, s.Version = "Rondo", own["rondo_version"]
		self, others := rondoNodes(ctx, e, c, info)
		s.Identity, s.others, s.shards = identity(e, self, others), others, []Shard{rondoShard(ctx, e, others)}
		s.shards[0].feedDB, _ = strconv.Atoi(own["feed_db"]) // 0 for off
		s.shards[0].databases, _ = strconv.Atoi(own["databases"])
		return s, nil
	}
	if cmp.Or(info["redis_mode"], info["server_mode"]) == "sentinel" {
		return nil, fmt.Errorf("%s is a Sentinel: give the address of the master, which SENTINEL GET-MASTER-ADDR-BY-NAME returns", e)
	}
	if s.Cluster = info["cluster_enabled"] == "1"; !s.Cluster {
		s.Identity, s.shards = identity(e, info["run_id"], nil), []Shard{newShard(e, nil, e.Client)}
		return s, nil
	}
	if err := s.findMasters(ctx, c); err != nil {
		return nil, fmt.Errorf("find the masters of %s: %w", e, err)
	}
	return s, nil
}

// explain adds the next step to the error of a first contact.
func explain(e Endpoint, err error) error {
	switch code := Code(err); {
	case code == "NOAUTH" || code == "WRONGPASS":
		return fmt.Errorf("%s: %w\ngive the present password in the URL, as in redis://user:password@host:6379, or with a flag: see --help", e, err)
	case e.tls == nil && (errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET)):
		return fmt.Errorf("%s closed the connection: %w\nif it uses TLS, begin the URL with rediss://", e, err)
	}
	return fmt.Errorf("%s: %w", e, err)
}

// String names the product and its address.
func (s *Server) String() string {
	if s.Cluster {
		return fmt.Sprintf("%s %s, a cluster of %d masters, at %s", s.Product, s.Version, len(s.shards), s.Endpoint.Addr)
	}
	return fmt.Sprintf("%s %s at %s", s.Product, s.Version, s.Endpoint.Addr)
}

// Shards returns the masters of a Redis Cluster, ordered by their first slots. Any other server is one shard.
func (s *Server) Shards() []Shard { return s.shards }

// ShardOf returns the shard that holds a key.
func (s *Server) ShardOf(key []byte) Shard {
	if !s.Cluster {
		return s.shards[0]
	}
	return s.shards[s.owners[command.Slot(key)]]
}

// Close closes the clients of all shards.
func (s *Server) Close() {
	for _, shard := range s.shards {
		shard.mu.Lock()
		for _, c := range shard.clients {
			_ = c.Close() // every command has had its reply
		}
		clear(shard.clients)
		shard.mu.Unlock()
	}
}

// Shard is a part of a Server that takes plain commands for its keys. Shards are comparable.
type Shard struct{ *shard }

type shard struct {
	Endpoint  Endpoint
	Slots     SlotRanges // nil: all keys
	connect   func(db int) *Client
	rondo     bool
	feedDB    int // of a Rondo; 0: its change feed is off
	databases int // see rondoDatabases

	mu      sync.Mutex
	clients map[int]*Client
}

func newShard(e Endpoint, slots SlotRanges, connect func(db int) *Client) Shard {
	return Shard{&shard{Endpoint: e, Slots: slots, connect: connect, clients: map[int]*Client{}}}
}

// IsRondo reports whether the shard is a Rondo.
func (s Shard) IsRondo() bool { return s.rondo }

// Client returns the shared client of a database. Server.Close closes it.
func (s Shard) Client(db int) *Client {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.clients[db] == nil {
		s.clients[db] = s.connect(db)
	}
	return s.clients[db]
}

// Info is the fields of a reply to INFO.
type Info map[string]string

// ReadInfo runs INFO.
func ReadInfo(ctx context.Context, c *Client, section ...string) (Info, error) {
	text, err := c.Info(ctx, section...).Result()
	info := Info{}
	for line := range strings.Lines(text) {
		if name, value, ok := strings.Cut(strings.TrimSpace(line), ":"); ok {
			info[name] = value
		}
	}
	return info, err
}

// Fields splits a value of INFO such as calls=3,usec=9.
func Fields(value string) Info {
	all := Info{}
	for field := range strings.SplitSeq(value, ",") {
		name, text, _ := strings.Cut(field, "=")
		all[name] = text
	}
	return all
}

// HasMemberTTLs reports whether the members of the server's sets can have TTLs, as they can after Redis 8.10 and Valkey 9.
func (i Info) HasMemberTTLs() bool {
	after := func(field string, last ...int) bool {
		var major, minor int
		_, _ = fmt.Sscanf(i[field], "%d.%d", &major, &minor) // a missing version is 0.0
		return slices.Compare([]int{major, minor}[:len(last)], last) > 0
	}
	return after("redis_version", 8, 10) || after("valkey_version", 9)
}

// Int returns a field as a number; 0 if it is missing.
func (i Info) Int(name string) int64 {
	n, _ := strconv.ParseInt(i[name], 10, 64)
	return n
}
