package main

import (
	"context"
	"errors"
	"path/filepath"
	"strings"
	"time"

	etcd "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"

	"github.com/rondokv/rondo/bench/rival"
)

func etcdSystem(tools string) system {
	program := filepath.Join(tools, "etcd")
	start := func(ctx context.Context, c *rival.Cluster) (rival.Store, error) {
		var members []string
		for _, host := range rival.Hosts() {
			members = append(members, host+"=http://"+rival.Addr(host, c.SecondPort))
		}
		for _, host := range rival.Hosts() {
			clients, peers := "http://"+rival.Addr(host, c.Port), "http://"+rival.Addr(host, c.SecondPort)
			// etcd keeps every version of a key, so the default quota of 2 GB can fill on a fast machine.
			err := c.Spawn(host, program, "--name", host, "--data-dir", "data", "--initial-cluster", strings.Join(members, ","),
				"--listen-client-urls", clients, "--advertise-client-urls", clients, "--listen-peer-urls", peers, "--initial-advertise-peer-urls", peers,
				"--unsafe-no-fsync", "--quota-backend-bytes", "8000000000", "--log-level", "error")
			if err != nil {
				return nil, err
			}
		}
		store, err := connectEtcd(c, rival.Hosts())
		if err != nil {
			return nil, err
		}
		return store, c.Await(ctx, func(ctx context.Context) error {
			_, err := store.Leader(ctx)
			return err
		})
	}
	avoid := func(c *rival.Cluster, host string) (rival.Writer, error) {
		return connectEtcd(c, rival.HostsExcept(host))
	}
	// A member holds a request that it has forwarded to a dead leader, so a long timeout would add to the pause.
	return system{rival.System{Name: "etcd", Title: "etcd", WarmUp: shortWarmUp, KillTimeout: 250 * time.Millisecond, Start: start, Avoid: avoid}, []string{program}}
}

func connectEtcd(c *rival.Cluster, hosts []string) (etcdStore, error) {
	config := etcd.Config{Logger: zap.NewNop()}
	for _, host := range hosts {
		config.Endpoints = append(config.Endpoints, rival.Addr(host, c.Port))
	}
	client, err := etcd.New(config)
	if err == nil {
		c.OnStop(func() { _ = client.Close() })
	}
	return etcdStore{client}, err
}

type etcdStore struct{ client *etcd.Client }

func (e etcdStore) Get(ctx context.Context, key string) ([]byte, error) {
	got, err := e.client.Get(ctx, key)
	if err != nil || len(got.Kvs) == 0 {
		return nil, err
	}
	return got.Kvs[0].Value, nil
}

func (e etcdStore) Set(ctx context.Context, key string, value []byte) error {
	_, err := e.client.Put(ctx, key, string(value))
	return err
}

// Increment uses the key's version as the counter, which is cheaper than a read and a transaction.
func (e etcdStore) Increment(ctx context.Context, key string) (int64, error) {
	put, err := e.client.Put(ctx, key, "", etcd.WithPrevKV())
	if err != nil {
		return 0, err
	}
	return put.PrevKv.GetVersion() + 1, nil
}

// Leader fails unless all members answer.
func (e etcdStore) Leader(ctx context.Context) (leader string, _ error) {
	for _, addr := range e.client.Endpoints() {
		status, err := e.client.Status(ctx, addr)
		if err != nil {
			return "", err
		}
		if status.Leader == status.Header.MemberId {
			leader, _, _ = strings.Cut(addr, ":")
		}
	}
	if leader == "" {
		return "", errors.New("no member is the leader")
	}
	return leader, nil
}

func (e etcdStore) Version(ctx context.Context) (string, error) {
	status, err := e.client.Status(ctx, e.client.Endpoints()[0])
	if err != nil {
		return "", err
	}
	return "etcd " + status.Version, nil
}
