package acl

import (
	"log/slog"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"sync"
	"sync/atomic"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/resp"
	"github.com/rondokv/rondo/server/rights"
)

// maxUsers limits the users. ACL SETUSER refuses to add more.
const maxUsers = 10_000

// Options are the parameters of NewUsers.
type Options struct {
	// Own and RequirePass are the node's configuration, as Configure takes it.
	Own         []User
	RequirePass string
	// Shared returns the configured users of the cluster, which replace those of the node. It is called concurrently, and must not wait.
	// nil: the node's own users count.
	Shared func(*catalog.Snapshot) Configured
	// Recover makes the default user of this node one that is on, may do everything, and has only RequirePass.
	Recover bool

	Catalog *catalog.Catalog // holds what commands have changed; nil: a catalog in memory
	Node    uint64           // the id of this node
	Logger  *slog.Logger     // nil: nothing is logged
}

// Users holds the users: the configured users, overridden by the records of the catalog. A User in it is never changed,
// only replaced. See docs/design/access.md#users-in-a-cluster.
type Users struct {
	opt Options

	// Used by follow only:
	configured Configured        // in force
	applied    map[string]string // the records in force, by name

	changed atomic.Pointer[func(removed, altered []string)]

	version atomic.Uint64 // grows with every change
	mu      sync.RWMutex
	byName  map[string]*User
}

// NewDefaultUser returns the default user as it is without settings: it needs no password, and may do everything.
func NewDefaultUser() *User { return &User{Name: DefaultUser, NoPass: true, Rights: rights.All()} }

// NewUsers returns a set that follows the catalog from now on.
func NewUsers(o Options) *Users {
	if o.Catalog == nil {
		o.Catalog = catalog.New(catalog.Options{})
	}
	if o.Logger == nil {
		o.Logger = slog.New(slog.DiscardHandler)
	}
	own := Configure(o.Own, o.RequirePass)
	if len(own.Replaced) > 0 {
		o.Logger.Warn("the password hashes in the rules of the user default are ignored, because requirepass replaces them")
	}
	if o.Shared == nil {
		o.Shared = func(*catalog.Snapshot) Configured { return own }
	}
	t := &Users{opt: o, byName: map[string]*User{}}
	if o.Recover {
		t.byName[DefaultUser] = NewDefaultUser().WithOnlyPassword(o.RequirePass)
	}
	o.Catalog.MarkDeleted(catalog.Users, deletedRecord, func(seen *catalog.Snapshot) (records []string) {
		for name := range o.Shared(seen).Users {
			records = append(records, UserRecord+name)
		}
		return records
	})
	o.Catalog.Watch(t.follow)
	return t
}

// follow applies the configured users and the records that differ from those in force.
func (t *Users) follow(seen *catalog.Snapshot) {
	configured, records := t.opt.Shared(seen), maps.Collect(seen.All(catalog.Users))
	next := map[string]*User{}
	for _, side := range []map[string]*User{configured.Users, t.configured.Users} {
		for name := range side {
			if configured.Users[name] != t.configured.Users[name] {
				next[name] = configured.User(seen, name)
			}
		}
	}
	for _, side := range []map[string]string{records, t.applied} {
		for key := range side {
			name, ofUser := strings.CutPrefix(key, UserRecord)
			if key == PasswordRecord {
				name, ofUser = DefaultUser, true
			}
			if ofUser && records[key] != t.applied[key] {
				next[name] = configured.User(seen, name)
			}
		}
	}
	if t.opt.Recover {
		delete(next, DefaultUser)
	}
	t.configured = configured
	t.logRecords(records)
	t.applied = records
	removed, altered := t.replace(next)
	if changed := t.changed.Load(); changed != nil && len(removed)+len(altered) > 0 {
		(*changed)(removed, altered)
	}
}

// OnChange sets the function that is called after a command or an edit at any node has removed or altered users. It must not wait.
func (t *Users) OnChange(changed func(removed, altered []string)) { t.changed.Store(&changed) }

// logRecords logs the new records that cannot be read, or that override the node's configuration.
func (t *Users) logRecords(records map[string]string) {
	for key, value := range records {
		if value == t.applied[key] {
			continue
		}
		name, ofUser := strings.CutPrefix(key, UserRecord)
		listed := ofUser && slices.ContainsFunc(t.opt.Own, func(u User) bool { return u.Name == name })
		switch r, err := decodeRecord(value); {
		case err != nil:
			t.opt.Logger.Error("a user cannot log in at this node", "record", key, "reason", err)
		case listed:
			t.opt.Logger.Info("the ring overrides a user of this node", "user", name, "deleted", r.user == nil)
		case key == PasswordRecord && t.opt.RequirePass != "":
			t.opt.Logger.Info("the ring overrides a setting of this node", "setting", key)
		}
	}
}

// replace puts users in force; nil removes a user. A user that was deleted and created again counts as removed.
func (t *Users) replace(next map[string]*User) (removed, altered []string) {
	t.mu.Lock()
	defer t.mu.Unlock()
	for name, u := range next {
		old := t.byName[name]
		switch {
		case old == nil:
		case u == nil || u.born != old.born:
			removed = append(removed, name)
		default:
			altered = append(altered, name)
		}
		u = u.withLimiter(old)
		if t.byName[name] = u; u == nil {
			delete(t.byName, name)
		}
		t.version.Add(1)
		if old != nil && old.limiter != nil && (u == nil || u.limiter != old.limiter) {
			close(old.limiter.replaced) // after the new version, which the woken connections look for
		}
	}
	return removed, altered
}

// Get returns a user; nil: there is none of that name.
func (t *Users) Get(name string) *User {
	u, _ := t.lookup(name)
	return u
}

// lookup is Get, and also returns the version that the user belongs to.
func (t *Users) lookup(name string) (*User, uint64) {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return t.byName[name], t.version.Load()
}

// All returns the users, ordered by name.
func (t *Users) All() []*User {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return slices.SortedFunc(maps.Values(t.byName), func(a, b *User) int { return strings.Compare(a.Name, b.Name) })
}

// Count returns the number of users, including the default user.
func (t *Users) Count() int {
	t.mu.RLock()
	defer t.mu.RUnlock()
	return len(t.byName)
}

// Open reports whether clients may work as the default user without AUTH.
func (t *Users) Open() bool { return t.Get(DefaultUser).Open() }

// Restricted reports whether the default user has a password or is off, or there are other users.
func (t *Users) Restricted() bool { return !t.Open() || t.Count() > 1 }

// unconfirmed reports whether the node may have missed the revocation of a user: it has reached no majority since its start.
func (t *Users) unconfirmed(name string) bool {
	return !t.opt.Catalog.Informed() && t.Restricted() && (name != DefaultUser || !t.opt.Recover)
}

// AdminPasswords returns the password hashes of the users who may run ACL SETUSER, and so can gain every right. Those of the default user
// come first. open says that such a user needs no password.
func (t *Users) AdminPasswords() (hashes [][]byte, open bool) {
	setUser := resp.Lookup("acl|setuser")
	for _, u := range t.All() {
		if u.Off || u.Rights.In(0, object.DefaultDBs).Check(setUser, [][]byte{[]byte("acl"), []byte("setuser")}).Reason != rights.Allowed {
			continue
		}
		open = open || u.NoPass
		for _, sum := range u.Passwords {
			at := len(hashes)
			if u.Name == DefaultUser {
				at = 0
			}
			hashes = slices.Insert(hashes, at, sum[:])
		}
	}
	return hashes, open
}

// Set changes or adds a user on all nodes, with the modifiers of ACL SETUSER. It applies all of them or none. The error is a resp.Error,
// or one of catalog.Catalog.ChangeEverywhere.
func (t *Users) Set(name string, modifiers [][]byte, d Defaults) error {
	return t.opt.Catalog.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		command, keys := commandSum(modifiers, d), recordsChanged(name, modifiers)
		unchanged := catalog.Edits{catalog.Users: {Confirm: keys}}
		if len(keys) == 0 || t.ranElsewhere(seen, keys, command) {
			return unchanged, nil
		}
		next, err := t.modified(seen, name, modifiers, d)
		if err != nil {
			return nil, err
		}
		edits, same := catalog.Edits{}, true
		for _, key := range keys {
			part := next
			if key == PasswordRecord {
				part = (&User{Name: DefaultUser}).withPasswordsOf(next)
			} else if name == DefaultUser {
				part = next.withPasswordsOf(nil)
			}
			old, _ := recordIn(seen, key)
			same = same && old.holds(part)
			edits.Put(seen, catalog.Users, key, record{part, t.opt.Node, command}.encode())
		}
		if same {
			return unchanged, nil
		}
		edits.Confirm(catalog.Users, keys...)
		return edits, nil
	})
}

// recordsChanged returns the names of the records that an ACL SETUSER writes.
func recordsChanged(name string, modifiers [][]byte) (keys []string) {
	passwords, rest := partsChanged(modifiers)
	if name != DefaultUser || rest {
		keys = append(keys, UserRecord+name)
	}
	if name == DefaultUser && passwords {
		keys = append(keys, PasswordRecord)
	}
	return keys
}

// ranElsewhere reports whether another node has made the records with the same command. Tools for Redis Cluster send one command to each
// node in turn, and some modifiers cannot be applied twice.
func (t *Users) ranElsewhere(seen *catalog.Snapshot, keys []string, command uint64) bool {
	return !slices.ContainsFunc(keys, func(key string) bool {
		r, _ := recordIn(seen, key)
		return r.user == nil || r.command != command || r.node == t.opt.Node
	})
}

func (t *Users) modified(seen *catalog.Snapshot, name string, modifiers [][]byte, d Defaults) (*User, error) {
	old := t.opt.Shared(seen).User(seen, name)
	if old == nil {
		if t.Count() >= maxUsers {
			return nil, resp.ErrTooManyUsers
		}
		old = NewUser(name, d)
		old.born = rand.Uint64()
	}
	next, bad := old.Modified(modifiers, d)
	if bad != "" {
		return nil, bad
	}
	next.born = old.born
	return next, nil
}

// Remove deletes users on all nodes, and returns how many of them existed. It also records names that this node does not know, since
// it may have missed their creation. The errors are those of Set. Without a majority it returns an error, but still
// deletes the users on the reachable nodes.
func (t *Users) Remove(names []string) (existed int, err error) {
	if slices.Contains(names, DefaultUser) {
		return 0, resp.ErrDefaultUser
	}
	err = t.opt.Catalog.Revoke(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		existed = 0
		edits := catalog.Edits{}
		for _, name := range slices.Compact(slices.Sorted(slices.Values(names))) {
			if t.opt.Shared(seen).User(seen, name) != nil {
				existed++
			}
			PutDeletion(edits, seen, UserRecord+name)
		}
		return edits, nil
	})
	return existed, err
}
