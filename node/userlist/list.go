package userlist

import (
	"crypto/sha256"
	"encoding/json"
	"maps"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/server/acl"
)

// The names of the catalog's records of kind Logins. Each value is a storedList in JSON.
const (
	listRecord = "list"
	// offerRecord is followed by the fingerprint of the value, so equal configurations make one record.
	offerRecord = "offer:"
)

// maxChanges limits the history of a list. A node that has missed more changes applies no edit.
const maxChanges = 4096

// List is the cluster's list of configured users, with its recent history.
type List struct {
	acl.Configured
	history
}

type history struct {
	Revision int      `json:"revision,omitempty"` // counts all changes
	Changes  []change `json:"changes,omitempty"`  // the latest changes, oldest first
	// Omitted has the members that have started without a value of the list. A member maps to true if its configuration had the value before.
	Omitted map[Key]map[uint64]bool `json:"omitted,omitempty"`
}

// change is an edit that a node has applied.
type change struct {
	Key     Key    `json:"key"`
	Sum     string `json:"sum"`
	Hidden  bool   `json:"hidden,omitempty"`  // a command overrode the value, so it did not come into force
	Omitted bool   `json:"omitted,omitempty"` // all members had started without the value
}

// after returns the known changes of a key that are later than a revision.
func (h history) after(revision int, k Key) (later []change) {
	first := min(max(revision-h.forgotten(), 0), len(h.Changes))
	for _, c := range h.Changes[first:] {
		if c.Key == k {
			later = append(later, c)
		}
	}
	return later
}

// lastWith returns the revision of the last known change that has set a key to a value; 0 if there is none.
func (h history) lastWith(k Key, sum string) int {
	for i, c := range slices.Backward(h.Changes) {
		if c.Key == k && c.Sum == sum {
			return h.forgotten() + i + 1
		}
	}
	return 0
}

// forgotten returns the latest revision that Changes lacks.
func (h history) forgotten() int { return h.Revision - len(h.Changes) }

func (h *history) add(c change) {
	h.Revision++
	h.Changes = append(slices.Clip(h.Changes[max(len(h.Changes)+1-maxChanges, 0):]), c)
}

// HasEdited reports whether an edit has added, changed or removed the passwords of a user lately.
func (l List) HasEdited(user string) bool { return len(l.after(0, KeyOf(user, Passwords))) > 0 }

// In returns the list in a catalog. Until a node has stored the list, it is the merge of all offers. A later offer may be an old file,
// so it counts only if it closes a list that has always been open.
func In(seen *catalog.Snapshot) List {
	var offers []acl.Configured
	for _, value := range offersIn(seen) {
		offers = append(offers, decode(value).Configured)
	}
	value, stored := seen.Get(catalog.Logins, listRecord)
	switch {
	case !stored && len(offers) == 0:
		return List{Configured: acl.Configure(nil, "")}
	case !stored:
		return List{Configured: mergeAll(offers)}
	}
	l := decode(value)
	own := l.Users[acl.DefaultUser]
	edited := slices.ContainsFunc(l.Changes, func(c change) bool { return c.Key.User() == acl.DefaultUser })
	if own.Open() && !edited {
		stricter := slices.DeleteFunc(offers, func(offer acl.Configured) bool { return rank(offer.Users[acl.DefaultUser]) <= rank(own) })
		l.Configured = mergeAll(append(stricter, l.Configured))
	}
	return l
}

// mergeAll needs at least one list.
func mergeAll(lists []acl.Configured) acl.Configured {
	merged := lists[0]
	for _, next := range lists[1:] {
		merged = Merge(merged, next)
	}
	return merged
}

func offersIn(seen *catalog.Snapshot) map[string]string {
	offers := maps.Collect(seen.All(catalog.Logins))
	maps.DeleteFunc(offers, func(name, _ string) bool { return !strings.HasPrefix(name, offerRecord) })
	return offers
}

// HasOffers reports whether a catalog has offers that Put would replace.
func HasOffers(seen *catalog.Snapshot) bool { return len(offersIn(seen)) > 0 }

// Offer returns the record with which a founder offers its configuration. The name is empty if there is nothing to offer.
func Offer(f File) (name, value string) {
	l := List{Configured: f.Configured}
	if l.isEmpty() {
		return "", ""
	}
	value = l.encode()
	return offerRecord + fingerprint(value), value
}

// Put adds to a change that the list replaces the stored list and the offers.
func (l List) Put(edits catalog.Edits, seen *catalog.Snapshot) {
	if l.isEmpty() && seen.Latest(catalog.Logins) == 0 { // a cluster without logins stores nothing
		return
	}
	edits.Put(seen, catalog.Logins, listRecord, l.encode())
	for _, name := range slices.Sorted(maps.Keys(offersIn(seen))) {
		edits.Delete(seen, catalog.Logins, name)
	}
}

func (l List) isEmpty() bool { return l.encode() == List{Configured: acl.Configure(nil, "")}.encode() }

type storedList struct {
	Users    [][]byte            `json:"users"` // as acl.User.Encode, ascending by name
	Replaced [][sha256.Size]byte `json:"replaced,omitempty"`
	history
}

func (l List) encode() string {
	stored := storedList{Replaced: l.Replaced, history: l.history}
	for _, name := range slices.Sorted(maps.Keys(l.Users)) {
		stored.Users = append(stored.Users, l.Users[name].Encode())
	}
	text, _ := json.Marshal(stored) // texts and numbers cannot fail
	return string(text)
}

// decode leaves out the users that it cannot read, so that they let nobody in. The default user is then off.
func decode(value string) List {
	var stored storedList
	if json.Unmarshal([]byte(value), &stored) != nil {
		stored = storedList{}
	}
	users := map[string]*acl.User{acl.DefaultUser: acl.NewUser(acl.DefaultUser, acl.Defaults{})}
	for _, encoded := range stored.Users {
		if u, err := acl.DecodeUser(encoded); err == nil {
			users[u.Name] = u
		}
	}
	return List{acl.Configured{Users: users, Replaced: stored.Replaced}, stored.history}
}
