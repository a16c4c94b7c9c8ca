package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"

	"github.com/redis/go-redis/v9"
	"github.com/redis/go-redis/v9/logging"

	"github.com/rondokv/rondo/bench/rival"
)

const sentinelGroup = "peers"

// sentinelConfig has the down-after-milliseconds of Sentinel's tutorial. The short failover-timeout lets Sentinel repeat a split vote soon.
const sentinelConfig = `bind %[1]s
port %[2]d
sentinel announce-ip %[1]s
sentinel monitor peers %[3]s %[4]d 2
sentinel down-after-milliseconds peers 5000
sentinel failover-timeout peers 10000
`

// redisSystem is a primary with two replicas and three Sentinels.
func redisSystem(tools string, wait bool) system {
	program := filepath.Join(tools, "redis/bin/redis-server")
	s := rival.System{Name: "redis", Title: "Redis without WAIT", FailoverOnly: true}
	if wait {
		s = rival.System{Name: "redis-wait", Title: "Redis with WAIT", WarmUp: shortWarmUp}
	}
	s.Start = func(ctx context.Context, c *rival.Cluster) (rival.Store, error) {
		logging.Disable() // go-redis prints a line for each failed dial
		client := redis.NewFailoverClient(&redis.FailoverOptions{
			MasterName: sentinelGroup, SentinelAddrs: rival.Addrs(c.SecondPort), PoolSize: rival.Clients, PipelinePoolSize: -1, ContextTimeoutEnabled: true,
			DialerRetries: dialAttempts,
		})
		c.OnStop(func() { _ = client.Close() })
		store := redisStore{respStore: respStore{client, wait}}
		for _, host := range rival.Hosts() {
			if err := spawnRedis(c, host, program); err != nil {
				return nil, err
			}
			sentinel := redis.NewSentinelClient(&redis.Options{Addr: rival.Addr(host, c.SecondPort), Protocol: 2, ContextTimeoutEnabled: true})
			c.OnStop(func() { _ = sentinel.Close() })
			store.sentinels = append(store.sentinels, sentinel)
		}
		return store, c.Await(ctx, store.ready)
	}
	return system{s, []string{program}}
}

// spawnRedis starts a host's server and its Sentinel.
func spawnRedis(c *rival.Cluster, host, program string) error {
	primary, port := rival.Hosts()[0], strconv.Itoa(c.Port)
	args := []string{"--bind", host, "--port", port, "--replica-announce-ip", host, "--save", "", "--appendonly", "yes", "--repl-diskless-sync-delay", "0"}
	if host != primary {
		args = append(args, "--replicaof", primary, port)
	}
	if err := c.Spawn(host, program, args...); err != nil {
		return err
	}
	file := filepath.Join(c.Dir(host), "sentinel.conf")
	if err := os.WriteFile(file, fmt.Appendf(nil, sentinelConfig, host, c.SecondPort, primary, c.Port), 0o644); err != nil {
		return err
	}
	return c.Spawn(host, program, file, "--sentinel")
}

type redisStore struct {
	respStore
	sentinels []*redis.SentinelClient
}

// ready succeeds when each Sentinel knows the other Sentinels and two connected replicas. A failover needs them.
func (r redisStore) ready(ctx context.Context) error {
	for _, s := range r.sentinels {
		others, othersErr := s.Sentinels(ctx, sentinelGroup).Result()
		replicas, err := s.Replicas(ctx, sentinelGroup).Result()
		if err = errors.Join(othersErr, err); err != nil {
			return err
		}
		if len(others) != 2 || len(replicas) != 2 || replicas[0]["master-link-status"] != "ok" || replicas[1]["master-link-status"] != "ok" {
			return fmt.Errorf("a Sentinel knows %d other Sentinels, and the replicas %v", len(others), replicas)
		}
	}
	return nil
}

func (r redisStore) Leader(ctx context.Context) (string, error) {
	hostAndPort, err := r.sentinels[0].GetMasterAddrByName(ctx, sentinelGroup).Result()
	if err != nil {
		return "", err
	}
	return hostAndPort[0], nil
}

func (r redisStore) Version(ctx context.Context) (string, error) {
	version, err := r.info(ctx, "redis_version")
	return "Redis " + version, err
}
