package dev

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/dustin/go-humanize/english"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/cluster/member/gossip"
	"github.com/rondokv/rondo/internal/stdx"
)

const (
	beforeKill = time.Second // how long the load runs before the kill
	downtime   = 3 * time.Second
	// minReplicas is the least number of replicas of which a majority survives a kill.
	minReplicas = 3
)

// failover kills a node under load, restarts it, and checks the acknowledged writes.
func (s *supervisor) failover(ctx context.Context) (err error) {
	nodes, err := s.failoverNodes(ctx)
	if err != nil {
		return err
	}
	// The nodes take turns, because the cluster avoids a node that fails often. The first node is spared, because the user has the address of its console.
	at := len(nodes) - 1 - s.demos%(len(nodes)-1)
	s.demos++
	victim, l := nodes[at], newLoad(slices.Concat(nodes[at:], nodes[:at]))
	defer func() { err = errors.Join(err, l.close(ctx)) }()
	s.say("A client writes new keys through %s. After an error, it tries the next node.", victim.name())
	err = l.during(ctx, func(ctx context.Context) error {
		if err := s.killAndRestart(ctx, victim, l); err != nil {
			return err
		}
		return s.awaitHealthy(ctx, nodes)
	})
	if err != nil {
		return err
	}
	s.say("The cluster is healthy. Reading every acknowledged write back ...")
	missing, err := l.missing(ctx)
	if err != nil {
		return err
	}
	s.say("%d writes acknowledged, %d missing. The longest pause was %d ms.", l.acknowledged.Load(), len(missing), l.longestPause.Milliseconds())
	if len(missing) > 0 {
		return fmt.Errorf("acknowledged writes are missing, such as %s", missing[0])
	}
	return nil
}

// failoverNodes returns the running nodes, once the cluster can survive a kill.
func (s *supervisor) failoverNodes(ctx context.Context) ([]Node, error) {
	var up, down []Node
	for i, n := range s.cluster.Nodes {
		if s.running[i] == nil {
			down = append(down, n)
		} else {
			up = append(up, n)
		}
	}
	if len(up) == 0 {
		return nil, errors.New("all nodes are down: press Enter to restart them, and try again")
	}
	ring, err := up[0].ring(ctx)
	if err != nil {
		return nil, err
	}
	for _, n := range down { // a node that has left is no obstacle
		if slices.ContainsFunc(ring.Members, func(m adminapi.Member) bool { return m.Name == n.name() }) {
			return nil, fmt.Errorf("%s is down: press Enter to restart it, and try again", n.name())
		}
	}
	if ring.Replicas < minReplicas {
		return nil, fmt.Errorf("each key has only %s, so a kill would leave no majority: start a new cluster with --nodes 3 --replicas 3",
			english.Plural(ring.Replicas, "replica", "replicas"))
	}
	return up, s.awaitHealthy(ctx, up)
}

func (s *supervisor) killAndRestart(ctx context.Context, n Node, l *load) error {
	if err := stdx.Sleep(ctx, beforeKill); err != nil {
		return err
	}
	at := n.Number - 1
	s.running[at].Kill()
	before := l.acknowledged.Load()
	for e := <-s.ends; e.at != at; e = <-s.ends {
		s.ended(e)
	}
	s.running[at] = nil
	s.say("Killed %s with SIGKILL after %d writes.", n.name(), before)
	if err := stdx.Sleep(ctx, downtime); err != nil {
		return err
	}
	if err := s.start(at); err != nil {
		return err
	}
	s.say("Restarted %s as process %d. %d writes succeeded while it was down.", n.name(), s.running[at].PID(), l.acknowledged.Load()-before)
	return nil
}

// awaitHealthy waits until each node reports a healthy cluster. The first node has seen all kills, so it knows which node is avoided.
func (s *supervisor) awaitHealthy(ctx context.Context, nodes []Node) error {
	longestHold := gossip.DefaultHoldDown().Max
	ctx, cancel := context.WithTimeout(ctx, formTimeout+longestHold)
	defer cancel()
	explained := false
	return s.await(ctx, "healthy", nodes, func(ctx context.Context, n Node) error {
		ring, err := n.ring(ctx)
		if err != nil || ring.Health.Settled() {
			return err
		}
		for _, m := range ring.Members {
			if m.Doubt == gossip.Flapping.String() && !explained {
				explained = true
				s.say("%s has failed several times, so the cluster avoids it for up to %.0f seconds. Waiting ...", m.Name, longestHold.Seconds())
			}
		}
		return errors.New(strings.Join(ring.Health.Reasons, " "))
	})
}

func (n *Node) ring(ctx context.Context) (ring adminapi.Ring, err error) {
	body, err := adminapi.Client{Addr: n.Admin}.Get(ctx, "/admin/ring")
	if err == nil {
		err = json.Unmarshal(body, &ring)
	}
	if err != nil {
		return ring, fmt.Errorf("ask %s for the cluster's health: %w", n.name(), err)
	}
	return ring, nil
}
