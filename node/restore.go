package node

import (
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/rondokv/rondo/admin/restorer"
	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/cluster/member"
	"github.com/rondokv/rondo/cluster/member/peer"
	"github.com/rondokv/rondo/cluster/quorum"
	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/cluster/ring/founding"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/node/delivery"
	"github.com/rondokv/rondo/server/acl"
	"github.com/rondokv/rondo/server/consistency"
)

// ErrRestored is in the reason from Ended when a restore is ready: stop the node, and start it again.
var ErrRestored = errors.New("a backup has been restored")

// Restoring returns what every restore of a node with these settings needs.
func Restoring(cfg conf.Config) backup.Restoring {
	// These states are valid only for the node that wrote them. The fingerprints stay: a file that has changed since the backup has edits.
	r := backup.Restoring{Dir: cfg.Dir, Forget: []string{servedState, clockState}}
	r.States = map[string][]byte{delivery.GapState: delivery.RestoredGap()}
	r.CheckRing = func(s *engine.Store, d *founding.Document) ([]string, error) {
		return checkOwnLevels(cfg, s, d.Document, nil)
	}
	r.Adopt = func(s *engine.Store, later *catalog.Snapshot) ([]string, error) {
		nothing := catalog.New(catalog.Options{}).Snapshot()
		_, warnings, err := adoption{own: cfg, running: nothing, later: later}.apply(s)
		return warnings, err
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

func (n *Node) standby(cfg conf.Config) backup.Standby {
	return backup.Standby{Dir: cfg.Dir, Tier: engine.TierOf(n.store), Pinned: engine.DirOf(n.store)}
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
	restoring.Adopt = func(s *engine.Store, later *catalog.Snapshot) ([]string, error) {
		n.catalog.Refresh()
		running := n.catalog.Snapshot()
		lineage := lineageIn(running).With(n.lineNodes()) // the switch ends the running cluster, so its backups become those of the restored cluster
		return adoption{own: n.settings.own(), running: running, later: later, lineage: lineage, replaces: true}.applyAndCompare(s)
	}
	carry := &carrier{standby: n.standby(cfg), store: n.store, log: n.log}
	n.catalog.Watch(carry.follow)
	return restorer.New(restorer.Options{
		Log: n.log, Self: id, Client: n.advertise, Name: cfg.ClusterName,
		Standby: n.standby(cfg), Storage: storage, Restoring: restoring, Choose: carry.choose,
		DiskReserve: func() int64 { return n.diskLimits().Reserve },
		Replicas:    newCharter(cfg).Replicas, PartitionSlots: cfg.PartitionSlots, Peers: cfg.PlacementPeers, Weight: uint32(cfg.Weight),
		Fit: func(s *engine.Store, was, now *ring.Document) ([]string, error) {
			return fitSettings(s, n.catalog.Snapshot(), was, now)
		},
		Serving: func() (*cluster.Node, *member.Membership) {
			if n.serving.Load() == nil {
				return nil, nil
			}
			return n.core, n.connected.Load()
		},
		Continuous: func() bool { return n.settings.current().BackupContinuous },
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

// A restore can combine the settings of one cluster with the ring of another. A merge brings the backup's settings to the running ring:
// see fitSettings. A copy brings the backup's ring to the configuration of the running nodes: see checkOwnLevels.

// stateStore is the part of a restored store that has the catalog.
type stateStore interface {
	LoadState(name string) ([]byte, error)
	SaveState(name string, state []byte) error
}

// restoredCatalog opens the catalog of a restored store. Its clock stands still, so all nodes give the same change the same stamp.
func restoredCatalog(s stateStore) (*catalog.Catalog, error) {
	c := catalog.New(catalog.Options{
		Save: func(stored []byte) error { return s.SaveState(catalogState, stored) },
		Now:  func() time.Time { return time.Unix(0, 0) },
	})
	stored, err := s.LoadState(catalogState)
	if err != nil {
		return nil, err
	}
	return c, c.Load(stored)
}

// levelProblem returns why some member of a stable ring could never serve a level; nil if all members can.
func levelProblem(d *ring.Document, level quorum.Choice) error {
	var coordinators []string // their datacenters
	for _, m := range d.Members {
		if !slices.Contains(coordinators, m.DC) {
			coordinators = append(coordinators, m.DC)
		}
	}
	var tally quorum.Tally
	var nodes []quorum.Node
	for _, list := range d.Lists {
		nodes = nodes[:0]
		for _, i := range list {
			nodes = append(nodes, quorum.Node{DC: d.Members[i].DC, Of: quorum.Before})
		}
		for _, dc := range coordinators {
			if err := tally.Start(quorum.Requirement{Choice: level, Local: dc, Nodes: nodes}); err != nil {
				return err
			}
		}
	}
	return nil
}

// substitute returns the level that every ring provides in place of a level that a ring lacks.
func substitute(level quorum.Choice) quorum.Choice {
	switch level.Level {
	case quorum.LocalOne:
		level.Level = quorum.One
	case quorum.LocalQuorum, quorum.EachQuorum:
		level.Level = quorum.Quorum
	default: // more replicas than the ring has
		level.Level = quorum.All
	}
	return level
}

// levelVisitor gets a level and the name of its place, and returns the level to keep there.
type levelVisitor func(place string, level quorum.Choice) quorum.Choice

// text visits a level as conf keeps it. An empty text is no level.
func (visit levelVisitor) text(place, text string) string {
	level, err := quorum.Parse(text)
	if err != nil {
		return text
	}
	return visit(place, level).String()
}

func (visit levelVisitor) rules(rules []conf.KeyspaceRule) []conf.KeyspaceRule {
	rules = slices.Clone(rules)
	for i, r := range rules {
		rules[i].Read = visit.text(fmt.Sprintf("the read level of the prefix %q", r.Prefix), r.Read)
		rules[i].Write = visit.text(fmt.Sprintf("the write level of the prefix %q", r.Prefix), r.Write)
	}
	return rules
}

func (visit levelVisitor) user(u *acl.User) consistency.Levels {
	levels := u.Levels
	if levels.Read.Level != 0 {
		levels.Read = visit(fmt.Sprintf("the read level of the user %q", u.Name), levels.Read)
	}
	if levels.Write.Level != 0 {
		levels.Write = visit(fmt.Sprintf("the write level of the user %q", u.Name), levels.Write)
	}
	return levels
}

// records visits the levels in a catalog, and returns the changes.
func (visit levelVisitor) records(seen *catalog.Snapshot) (catalog.Edits, error) {
	edits := catalog.Edits{}
	for _, name := range []string{"consistency.read", "consistency.write"} {
		if text, found := seen.Get(catalog.Settings, name); found {
			edits.Put(seen, catalog.Settings, name, visit.text(name, text))
		}
	}
	text, _ := seen.Get(catalog.Settings, "keyspaces")
	rules := conf.Config{Keyspaces: text}.KeyspaceRules()
	if next := visit.rules(rules); !slices.Equal(next, rules) {
		encoded, err := json.Marshal(next)
		if err != nil {
			return nil, err
		}
		edits.Put(seen, catalog.Settings, "keyspaces", string(encoded))
	}
	for name := range seen.All(catalog.Users) {
		if u, _ := acl.Recorded(seen, name); u != nil {
			u.Levels = visit.user(u)
			acl.PutUser(edits, seen, name, *u)
		}
	}
	return edits, nil
}

// own visits the levels of a node's configuration that the catalog does not override.
func (visit levelVisitor) own(cfg conf.Config, seen *catalog.Snapshot) error {
	applies := func(name string) bool {
		_, overridden := seen.Get(catalog.Settings, name)
		return !overridden || cfg.KeepsLocal(name)
	}
	if applies("consistency.read") {
		visit.text("consistency.read", cfg.ReadLevel)
	}
	if applies("consistency.write") {
		visit.text("consistency.write", cfg.WriteLevel)
	}
	if applies("keyspaces") {
		visit.rules(cfg.KeyspaceRules())
	}
	users, err := usersOf(cfg)
	for i := range users {
		if _, overridden := acl.Recorded(seen, acl.UserRecord+users[i].Name); !overridden {
			visit.user(&users[i])
		}
	}
	return err
}

// fitSettings replaces the levels of a merged store that its new ring lacks, and returns warnings. was is nil for a backup without a ring.
func fitSettings(s stateStore, running *catalog.Snapshot, was, now *ring.Document) (warnings []string, err error) {
	c, err := restoredCatalog(s)
	if err != nil {
		return nil, fmt.Errorf("read the users and settings: %w", err)
	}
	fit := levelVisitor(func(place string, level quorum.Choice) quorum.Choice {
		problem := levelProblem(now, level)
		if problem == nil {
			return level
		}
		warnings = append(warnings, fmt.Sprintf("%s becomes %v, because this cluster cannot provide the backup's level: %v", place, substitute(level), problem))
		return substitute(level)
	})
	if err := c.ChangeEverywhere(fit.records); err != nil {
		return nil, fmt.Errorf("change the restored consistency levels: %w", err)
	}
	limit, _ := c.Snapshot().Get(catalog.Settings, "maxmemory")
	present, _ := running.Get(catalog.Settings, "maxmemory")
	if growth := largestShare(now) / largestShare(was); limit != present && limit != "" && limit != "0" && growth > 1.05 {
		warnings = append(warnings, fmt.Sprintf("the backup sets maxmemory to %s for each node, but a node of this cluster gets %.1f times as much data. "+
			"Nodes above the limit evict keys or refuse writes: raise it with CONFIG SET maxmemory", limit, growth))
	}
	return warnings, nil
}

// largestShare returns the fraction of all partitions that the fullest member has. d is nil for a node without a ring.
func largestShare(d *ring.Document) float64 {
	if d == nil {
		return 1
	}
	held := make([]int, len(d.Members))
	for _, list := range d.Lists {
		for _, i := range list {
			held[i]++
		}
	}
	return float64(slices.Max(held)) / float64(len(d.Lists))
}

// checkOwnLevels compares the levels of a node's configuration and catalog with the ring of a copied backup. It refuses to replace a running
// ring that provides a level by a ring that lacks it. Other unusable levels are warnings. running may be nil.
func checkOwnLevels(cfg conf.Config, s stateStore, restored, running *ring.Document) (warnings []string, err error) {
	c, err := restoredCatalog(s)
	if err != nil { // the node fetches the catalog from the other members
		return []string{"this node's copy of the users and settings is unreadable, so its consistency levels were not checked"}, nil
	}
	var lost []string
	check := levelVisitor(func(place string, level quorum.Choice) quorum.Choice {
		switch problem := levelProblem(restored, level); {
		case problem == nil:
		case running != nil && levelProblem(running, level) == nil:
			lost = append(lost, fmt.Sprintf("%s (%v)", place, problem))
		default:
			warnings = append(warnings, fmt.Sprintf("change %s, because the restored cluster cannot provide it: %v", place, problem))
		}
		return level
	})
	_, err = check.records(c.Snapshot())
	if err := errors.Join(err, check.own(cfg, c.Snapshot())); err != nil || len(lost) == 0 {
		return warnings, err
	}
	return nil, errors.New("the backup's ring cannot provide the node's configured levels: " + strings.Join(lost, "; ") +
		". Add --reshape to keep this cluster's datacenters and replica count")
}
