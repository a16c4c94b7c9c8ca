package node

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"slices"
	"sync"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node/userlist"
	"github.com/rondokv/rondo/server/acl"
)

// loginsState is the name under which the store keeps the userlist.Memory.
const loginsState = "configured-logins"

// arrival is how a node comes to its cluster at this start.
type arrival uint8

const (
	returns arrival = iota // it is a member, or a standalone node with a ring
	begins                 // it is a standalone node without a stored ring
	founds                 // it forms a new cluster with other nodes
	joins                  // it waits for admission
	fetches                // it is admitted, and has not got the cluster's catalog yet
)

// logins connects a node's configuration with the cluster's list of users. See docs/design/access.md#users-in-a-cluster.
// The zero value has no edits.
type logins struct {
	save func(state []byte) error
	log  *slog.Logger

	mu      sync.Mutex      // the catalog takes it, so it is never held during a change of the catalog
	edits   *userlist.Edits // of this start; nil: none are looked for
	settled bool            // the cluster has judged edits
	memory  userlist.Memory
	stored  []byte // what save got last

	// The last result of configured, and the records that it was made from.
	cached     acl.Configured
	cachedFrom map[string]string
}

// fileOf returns what a configuration says about logins. given reports whether it has a setting.
func fileOf(cfg conf.Config, given func(setting string) bool) (userlist.File, error) {
	listed, err := usersOf(cfg)
	return userlist.File{
		Configured:   acl.Configure(listed, cfg.RequirePass),
		ListsDefault: slices.ContainsFunc(listed, func(u acl.User) bool { return u.Name == acl.DefaultUser }),
		Partial:      cfg.File == "" && len(listed) == 0 && !given("users"),
	}, err
}

// openLogins looks for edits of the node's logins. At the node's first start, it offers them to the cluster instead.
// REQUIRES: the catalog has only the records of the node's last run.
func (s *settings) openLogins(node uint64, how arrival, state []byte, save func([]byte) error) error {
	cfg := s.own()
	file, err := fileOf(cfg, func(name string) bool { return conf.IsGiven(s.source(name)) })
	if err != nil {
		return err
	}
	var memory userlist.Memory
	first := json.Unmarshal(state, &memory) != nil || memory.Values == nil
	if how == begins && memory.First == nil { // an attempt to join may have left a memory, but no offer
		how = founds
	}
	if how == joins || how == founds { // the directory may be from a start as a standalone node
		first = true
		err = s.records.Drop(catalog.Logins)
	}
	if first {
		memory = userlist.NewMemory(file)
	}
	offers := first && how != joins && how != fetches
	if cfg.RecoverAccess && (offers || !first) { // the password is temporary, so the next usual start does this work
		return err
	}
	if name, value := userlist.Offer(file); offers && name != "" {
		err = errors.Join(err, s.records.Offer(catalog.Logins, name, value))
	}
	if err != nil {
		return fmt.Errorf("store the users of the configuration: %w", err)
	}
	memory = memory.Notice(file, userlist.In(s.records.Snapshot()).Revision)
	s.logins.begin(userlist.Edits{Node: node, File: file, Memory: memory}, state, save)
	return nil
}

func (l *logins) begin(edits userlist.Edits, stored []byte, save func([]byte) error) {
	l.mu.Lock()
	defer l.mu.Unlock()
	l.edits = &edits
	l.save = save
	l.stored = stored
	l.cachedFrom = nil
	l.rememberLocked(edits.Memory)
}

func (l *logins) rememberLocked(m userlist.Memory) {
	l.memory = m
	state, err := json.Marshal(m)
	if err == nil && !bytes.Equal(state, l.stored) {
		err = l.save(state)
	}
	if err != nil {
		l.log.Error("the next start may take the users of the configuration for newer than those of the cluster", "reason", err)
		return
	}
	l.stored = state
}

// configured is acl.Options.Shared. It includes this node's edits before a majority has them, so that the node never accepts a password
// that its configuration has just lost.
func (l *logins) configured(seen *catalog.Snapshot) acl.Configured {
	l.mu.Lock()
	defer l.mu.Unlock()
	records := maps.Collect(seen.All(catalog.Logins))
	if l.cachedFrom == nil || !maps.Equal(records, l.cachedFrom) {
		list := userlist.In(seen)
		if l.edits != nil && !l.settled {
			list = l.edits.Apply(list, seen, nil)
		}
		l.cached = list.Configured
		l.cachedFrom = records
	}
	return l.cached
}

// defaultUser returns the default user that is in force by a snapshot.
func (l *logins) defaultUser(seen *catalog.Snapshot) *acl.User {
	return l.configured(seen).User(seen, acl.DefaultUser)
}

// unsettled returns the edits of this start; nil once the cluster has judged them.
func (l *logins) unsettled() *userlist.Edits {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.settled {
		return nil
	}
	return l.edits
}

// notice notes the edits that wait in the file for a restart. They are older than all changes of the list after a snapshot.
func (l *logins) notice(file userlist.File, seen *catalog.Snapshot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.settled {
		l.rememberLocked(l.memory.Notice(file, userlist.In(seen).Revision))
	}
}

// settle notes that the cluster has judged the edits of this start, and logs the users in which the configuration differs.
func (l *logins) settle(seen *catalog.Snapshot) {
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.edits == nil || l.settled {
		return
	}
	l.settled = true
	list := userlist.In(seen)
	l.rememberLocked(l.memory.Settle(l.edits.File, list))
	if names := list.Differing(l.edits.File); len(names) > 0 {
		l.log.Warn("this node uses the cluster's users and passwords, which differ from those in its configuration", "users", names)
	}
}

// arrival returns how the node comes to its cluster. REQUIRES: n.state is open.
func (n *Node) arrival() arrival {
	mark, _ := n.store.LoadState(catalogMissingState) // awaitCatalog deals with damage
	switch {
	case n.state.Joining():
		return joins
	case n.state.Document() == nil && n.state.Alone():
		return begins
	case n.state.Document() == nil:
		return founds
	case string(mark) == missingNew:
		return fetches
	}
	return returns
}

// memberIDs implements ringView.
func (n *Node) memberIDs() (ids []uint64) {
	if n.members == nil {
		id, _, _ := n.store.Identity()
		return []uint64{uint64(id)}
	}
	for _, m := range n.members.View().Ring.Members() {
		ids = append(ids, uint64(m.ID))
	}
	return ids
}
