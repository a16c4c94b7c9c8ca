package acl

import (
	"bytes"
	"slices"
	"strconv"
	"testing"

	"github.com/rondokv/rondo/cluster/catalog"
)

// In these tests, several sets on one catalog stand for the nodes of a ring.

func remove(t *testing.T, users *Users, names ...string) int {
	t.Helper()
	existed, err := users.Remove(names)
	if err != nil {
		t.Fatal(err)
	}
	return existed
}

func logsIn(users *Users, name, password string) bool {
	return new(Login).Authenticate(users, []byte(name), []byte(password))
}

func TestDeletionCoversTheFilesOfOtherNodes(t *testing.T) {
	records := catalog.New(catalog.Options{})
	a := NewUsers(Options{Catalog: records, Node: 1})
	listed := Options{Catalog: records, Node: 2, Own: []User{{Name: "app", NoPass: true}}}
	b := NewUsers(listed)
	if existed := remove(t, a, "app"); existed != 0 || logsIn(b, "app", "") || logsIn(NewUsers(listed), "app", "") {
		t.Errorf("%d existed, or the user of the other node's file logs in", existed)
	}
	set(t, a, "", "on nopass") // Redis allows the empty name, which the catalog reserves
	if !logsIn(b, "", "") || b.Get("app") != nil || remove(t, b, "", "") != 1 {
		t.Error("the user without a name is lost, or has changed another user")
	}
}

func TestOnlyDeletionsOfListedUsersAreKept(t *testing.T) {
	stored := 0
	records := catalog.New(catalog.Options{Save: func(b []byte) error { stored = len(b); return nil }})
	users := NewUsers(Options{Catalog: records, Own: []User{{Name: "listed", NoPass: true}}})
	set(t, users, "kept", "on nopass")
	set(t, users, "0", "on nopass")
	names := []string{"listed"}
	for i := range 1000 {
		names = append(names, strconv.Itoa(i))
	}
	remove(t, users, names...)
	if stored > 1000 || logsIn(users, "listed", "") || logsIn(users, "0", "") || !logsIn(users, "kept", "") {
		t.Errorf("%d users in %d bytes", users.Count(), stored)
	}
}

func TestDefaultUserHasTwoRecords(t *testing.T) {
	records := catalog.New(catalog.Options{})
	a := NewUsers(Options{Catalog: records, Node: 1, RequirePass: "of-a"})
	b := NewUsers(Options{Catalog: records, Node: 2, RequirePass: "of-b"})
	set(t, a, DefaultUser, "level=ONE")
	if b.Get(DefaultUser).Levels.Words() == "" || !logsIn(b, DefaultUser, "of-b") || logsIn(b, DefaultUser, "of-a") {
		t.Errorf("after a change of the level: %s", b.Get(DefaultUser).Describe())
	}
	set(t, a, DefaultUser, ">new")
	if logsIn(b, DefaultUser, "of-b") || !logsIn(b, DefaultUser, "of-a") || !logsIn(b, DefaultUser, "new") {
		t.Errorf("after a change of the passwords: %s", b.Get(DefaultUser).Describe())
	}
	set(t, a, DefaultUser, "reset on")
	if u := b.Get(DefaultUser); u.HasPassword("new") || u.NoPass || u.Rights.IsAll() {
		t.Errorf("after reset: %s", u.Describe())
	}
}

func TestOneCommandAtEachNode(t *testing.T) {
	records := catalog.New(catalog.Options{})
	a, b := NewUsers(Options{Catalog: records, Node: 1}), NewUsers(Options{Catalog: records, Node: 2})
	set(t, a, "app", "on >old")
	const rotate = ">new <old (+get ~a)"
	set(t, a, "app", rotate)
	before := records.Snapshot()
	set(t, b, "app", rotate)
	set(t, b, "app", "on")
	if records.Snapshot() != before {
		t.Errorf("a command that changes nothing was written: %s", b.Get("app").Describe())
	}
	if a.Set("app", bytes.Fields([]byte(rotate)), Defaults{}) == nil {
		t.Error("the same node has removed a password twice")
	}
}

func TestNewUserOfTheSameNameIsAnotherUser(t *testing.T) {
	here, there := catalog.New(catalog.Options{}), catalog.New(catalog.Options{})
	var removed []string
	users := NewUsers(Options{Catalog: here})
	users.OnChange(func(names, _ []string) { removed = append(removed, names...) })
	set(t, users, "app", "on nopass")
	var l Login
	l.Authenticate(users, []byte("app"), nil)
	if set(t, users, "app", "reset on nopass"); l.Removed(users) || len(removed) > 0 {
		t.Fatal("reset has removed the user")
	}

	set(t, NewUsers(Options{Catalog: there}), "app", "on >other +@all ~* &*")
	value, _ := there.Snapshot().Get(catalog.Users, UserRecord+"app")
	put(t, here, UserRecord+"app", value)
	if l.Refresh(users); !l.Removed(users) || l.Unrestricted() || !slices.Equal(removed, []string{"app"}) {
		t.Errorf("the old connection belongs to the new user; removed: %q", removed)
	}
}

func put(t *testing.T, c *catalog.Catalog, name, value string) {
	t.Helper()
	err := c.Change(catalog.Users, func(*catalog.Snapshot) (catalog.Edit, error) {
		return catalog.Edit{Put: map[string]string{name: value}}, nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

func TestUnreadableRecordLetsNobodyIn(t *testing.T) {
	for key, name := range map[string]string{UserRecord + "app": "app", UserRecord + DefaultUser: DefaultUser, PasswordRecord: DefaultUser} {
		records := catalog.New(catalog.Options{})
		users := NewUsers(Options{Catalog: records, Own: []User{{Name: "app", NoPass: true}}})
		if put(t, records, key, "\x09of a later release"); logsIn(users, name, "") {
			t.Errorf("%s logs in although %s cannot be read", name, key)
		}
	}
}
