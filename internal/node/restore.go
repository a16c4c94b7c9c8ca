package node

import (
	"errors"
	"log/slog"
	"time"

	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/founding"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/peer"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/internal/backup"
	"github.com/rondokv/rondo/internal/backup/repository"
	"github.com/rondokv/rondo/internal/backup/restorer"
)

// ErrRestored is in the reason from Ended when a restore is ready: stop the node, and start it again.
var ErrRestored = errors.New("a backup has been restored")

// Restoring returns what every restore of a node with these settings needs.
func Restoring(cfg conf.Config) backup.Restoring {
	// These states are valid only for the node that wrote them.
	r := backup.Restoring{Dir: cfg.Dir, Forget: []string{countsState, clockState, configState}}
	r.CheckRing = func(s *engine.Store, d *founding.Document) ([]string, error) {
		return checkOwnLevels(cfg, s, d.Document, nil)
	}
	return r
}

// switchToRestored replaces the store if a restore was ready when the node stopped.
func switchToRestored(cfg conf.Config, log *slog.Logger) error {
	switched, err := backup.Standby{Dir: cfg.Dir}.Switch()
	if switched {
		log.Info("restore", "state", "switched")
	}
	return err
}

func (n *Node) newRestorer(cfg conf.Config, storage repository.Options) *restorer.Restorer {
	id, _, _ := n.store.Identity()
	restoring := Restoring(cfg)
	restoring.Check = func(s *engine.Store) error { return sameLayout(cfg, s) } // else the node would stop after the switch
	restoring.CheckRing = func(s *engine.Store, d *founding.Document) ([]string, error) {
		var running *ring.Document
		if m := n.connected.Load(); m != nil {
			running = m.View().Document
		}
		return checkOwnLevels(cfg, s, d.Document, running)
	}
	return restorer.New(restorer.Options{
		Log: n.log, Self: id, Client: n.advertise, Name: cfg.ClusterName,
		Standby: backup.Standby{Dir: cfg.Dir, Tier: engine.TierOf(n.store)}, Storage: storage, Restoring: restoring,
		DiskReserve: cfg.DiskReserve,
		Replicas:    newCharter(cfg).Replicas, PartitionSlots: cfg.PartitionSlots, Peers: cfg.PlacementPeers, Weight: uint32(cfg.Weight),
		Fit: func(s *engine.Store, was, now *ring.Document) ([]string, error) { return fitSettings(s, was, now) },
		Serving: func() (*cluster.Node, *member.Membership) {
			if n.serving.Load() == nil {
				return nil, nil
			}
			return n.core, n.connected.Load()
		},
		Obstacle: func() error {
			if n.peerCerts != nil && peer.HasID(n.peerCerts.config(time.Now()).Certificates[0].Leaf) {
				return errors.New("the certificate in peer-tls names the node's id, which a restore changes. Use certificates from rondo cert")
			}
			return nil
		},
		Restart: func() {
			select {
			case n.ended <- &member.Stop{Reason: ErrRestored}:
			default: // the node is stopping already, and switches at its next start
			}
		},
	})
}
