package main

import (
	"context"
	"strconv"
	"strings"
	"time"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/rondokv/rondo/bench/benchreport"
	"github.com/rondokv/rondo/bench/rival"
)

func rondoSystem(program, commit string) system {
	start := func(ctx context.Context, c *rival.Cluster) (rival.Store, error) {
		addrs := rival.Addrs(c.Port)
		for i, host := range rival.Hosts() {
			err := c.Spawn(host, program, "server", "--dir", "data", "--listen", addrs[i], "--founders", strings.Join(addrs, ","), "--memory.limit", "2gb")
			if err != nil {
				return nil, err
			}
		}
		if err := c.Await(ctx, func(ctx context.Context) error { return rondoReady(ctx, rival.Addr(rival.Hosts()[0], c.SecondPort)) }); err != nil {
			return nil, err
		}
		// docs/clients.md recommends the timeout and the interval.
		client := redis.NewClusterClient(&redis.ClusterOptions{
			Addrs: addrs, PoolSize: rival.Clients, ContextTimeoutEnabled: true, DialTimeout: time.Second, ClusterStateReloadInterval: 10 * time.Second,
			DialerRetries: dialAttempts,
		})
		c.OnStop(func() { _ = client.Close() })
		return rondoStore{respStore{client: client}, client, commit}, nil
	}
	return system{rival.System{Name: "rondo", Title: "Rondo", WarmUp: shortWarmUp, Start: start, Avoid: rondoAvoid}, []string{program}}
}

// rondoAvoid uses the forwarding port of one healthy node, because a cluster client connects to every node.
func rondoAvoid(c *rival.Cluster, host string) (rival.Writer, error) {
	client := redis.NewClient(&redis.Options{Addr: rival.Addr(rival.HostsExcept(host)[0], c.SecondPort), PoolSize: rival.Clients, ContextTimeoutEnabled: true})
	c.OnStop(func() { _ = client.Close() })
	return respStore{client: client}, nil
}

// rondoReady writes through a forwarding port to all replicas of many partitions, so that all links are needed.
func rondoReady(ctx context.Context, addr string) error {
	logging.Disable() // go-redis prints a line for each failed dial
	client := redis.NewClient(&redis.Options{Addr: addr, ContextTimeoutEnabled: true})
	defer func() { _ = client.Close() }()
	command := []any{"at", "all", "del"}
	for i := range 64 {
		command = append(command, strconv.Itoa(i))
	}
	return client.Do(ctx, command...).Err()
}

type rondoStore struct {
	respStore
	cluster *redis.ClusterClient
	commit  string
}

// Leader returns the primary of one key. Each node is the primary of about a third of the keys.
func (r rondoStore) Leader(ctx context.Context) (string, error) {
	primary, err := r.cluster.MasterForKey(ctx, "any")
	if err != nil {
		return "", err
	}
	host, _, _ := strings.Cut(primary.Options().Addr, ":")
	return host, nil
}

func (r rondoStore) Version(ctx context.Context) (string, error) {
	version, err := r.info(ctx, "rondo_version")
	return "Rondo " + benchreport.Version(version, r.commit), err
}
