package stats

import (
	"slices"
	"strings"
	"sync"
	"sync/atomic"
)

const (
	// MaxUsers is how many users are counted by name. Each name is a label of the metrics.
	MaxUsers = 100
	// maxUserBytes is the length of the longest name that is counted by itself.
	maxUserBytes = 128
	// OtherUsers is the name that all further users share. No user has it, because a user's name has no space.
	OtherUsers = "other users"
)

// User has the counters of one user's connections.
type User struct {
	Sent     atomic.Int64 // commands that the clients have sent, whether they ran or not
	Scripted atomic.Int64 // commands that the clients' scripts have called, whether they ran or not
	BytesIn  atomic.Int64
	BytesOut atomic.Int64
	Nanos    atomic.Int64 // for which the connections have waited for replies, without blocked waits
}

// UserCount is a copy of the counters of a User.
type UserCount struct {
	Name                     string
	Commands                 int64 // sent and scripted
	Scripted                 int64
	BytesIn, BytesOut, Nanos int64
}

func (u *User) count(name string) UserCount {
	scripted := u.Scripted.Load()
	return UserCount{
		Name: name, Commands: u.Sent.Load() + scripted, Scripted: scripted, BytesIn: u.BytesIn.Load(), BytesOut: u.BytesOut.Load(), Nanos: u.Nanos.Load(),
	}
}

// Users has the counters of at most MaxUsers users, and of OtherUsers.
type Users struct {
	mu     sync.Mutex
	byName map[string]*User
	pruned int64 // the commands of deleted users
}

// Of returns the counters of a user. It takes a lock, so a connection keeps the result.
func (t *Users) Of(name string) *User {
	t.mu.Lock()
	defer t.mu.Unlock()
	if t.byName[name] == nil && (t.fullLocked() || len(name) > maxUserBytes) {
		name = OtherUsers
	}
	if t.byName == nil {
		t.byName = make(map[string]*User)
	}
	if t.byName[name] == nil {
		t.byName[name] = new(User)
	}
	return t.byName[name]
}

func (t *Users) fullLocked() bool {
	named := len(t.byName)
	if t.byName[OtherUsers] != nil {
		named--
	}
	return named >= MaxUsers
}

// Prune drops the counters of deleted users. It calls exists under its lock: otherwise a user could be created again after the call, and
// that user's connections would keep counters that are then dropped. REQUIRES: exists does not use t.
func (t *Users) Prune(exists func(name string) bool) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, u := range t.byName {
		if name != OtherUsers && !exists(name) {
			t.pruned += u.count(name).Commands
			delete(t.byName, name)
		}
	}
}

// All returns the counts, sorted by name.
func (t *Users) All() []UserCount {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]UserCount, 0, len(t.byName))
	for name, u := range t.byName {
		all = append(all, u.count(name))
	}
	slices.SortFunc(all, func(a, b UserCount) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Commands returns the commands of all users, including deleted users.
func (t *Users) Commands() int64 {
	t.mu.Lock()
	defer t.mu.Unlock()
	total := t.pruned
	for name, u := range t.byName {
		total += u.count(name).Commands
	}
	return total
}

// Reset sets all counts to zero. The users stay, because connections refer to them.
func (t *Users) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	t.pruned = 0
	for _, u := range t.byName {
		u.Sent.Store(0)
		u.Scripted.Store(0)
		u.BytesIn.Store(0)
		u.BytesOut.Store(0)
		u.Nanos.Store(0)
	}
}
