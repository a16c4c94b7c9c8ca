package stats

import (
	"maps"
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
	Commands atomic.Int64 // as the clients have sent them, whether they ran or not
	BytesIn  atomic.Int64
	BytesOut atomic.Int64
	Nanos    atomic.Int64 // for which the connections have waited for replies, without blocked waits
}

// UserCount is a copy of the counters of a User.
type UserCount struct {
	Name                               string
	Commands, BytesIn, BytesOut, Nanos int64
}

// Users has the counters of at most MaxUsers users, and of OtherUsers.
type Users struct {
	mu     sync.Mutex
	byName map[string]*User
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

// Prune makes space for new users if the table is full. It drops the counters of deleted users.
func (t *Users) Prune(exists func(name string) bool) {
	var names []string
	t.mu.Lock()
	if t.fullLocked() {
		names = slices.Collect(maps.Keys(t.byName))
	}
	t.mu.Unlock()
	for _, name := range names {
		if name != OtherUsers && !exists(name) {
			t.drop(name)
		}
	}
}

func (t *Users) drop(name string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	delete(t.byName, name)
}

// All returns the counts, sorted by name.
func (t *Users) All() []UserCount {
	t.mu.Lock()
	defer t.mu.Unlock()
	all := make([]UserCount, 0, len(t.byName))
	for name, u := range t.byName {
		all = append(all, UserCount{name, u.Commands.Load(), u.BytesIn.Load(), u.BytesOut.Load(), u.Nanos.Load()})
	}
	slices.SortFunc(all, func(a, b UserCount) int { return strings.Compare(a.Name, b.Name) })
	return all
}

// Reset sets all counts to zero. The users stay, because connections refer to them.
func (t *Users) Reset() {
	t.mu.Lock()
	defer t.mu.Unlock()
	for _, u := range t.byName {
		u.Commands.Store(0)
		u.BytesIn.Store(0)
		u.BytesOut.Store(0)
		u.Nanos.Store(0)
	}
}
