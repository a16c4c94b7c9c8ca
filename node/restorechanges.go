package node

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondokv/rondo/backup/repository"
	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/node/userlist"
	"github.com/rondokv/rondo/server/acl"
)

// adoption decides the catalog of a restored store. See docs/design/backup.md#the-catalog-after-a-restore.
type adoption struct {
	own     conf.Config       // the node's settings without the records of the running catalog
	running *catalog.Snapshot // empty if no cluster runs
	later   *catalog.Snapshot // from the continuous backup; may be nil
	lineage repository.Lineage
	// replaces says that the store replaces that of a running node.
	replaces bool
}

// apply changes the catalog of a store, and returns it. It returns nil for an unreadable catalog, which the node's start deals with.
func (a adoption) apply(s stateStore) (_ *catalog.Snapshot, warnings []string, err error) {
	c, err := restoredCatalog(s)
	if err != nil {
		return nil, nil, nil
	}
	if a.later != nil {
		err = c.Merge(a.later, func(catalog.Kind, catalog.Stamp) bool { return true })
	}
	if a.replaces { // the files of another time or cluster add no login
		err = errors.Join(err, c.Drop(catalog.Logins))
	}
	// A shorter time from the backup would prune backups that the operator keeps now.
	const keep = "backup.keep"
	old, _ := c.Snapshot().Get(catalog.Settings, keep)
	_, set := a.running.Get(catalog.Settings, keep)
	if !set && a.own.BackupKeep == 0 && old != "" && old != conf.Off {
		warnings = append(warnings, "the setting backup.keep stays off, although it is "+old+" in the backup")
	}
	err = errors.Join(err, c.Keep(a.running), c.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		if !set {
			edits.Delete(seen, catalog.Settings, keep)
		}
		return edits, putLineage(edits, seen, a.lineage)
	}))
	if err != nil {
		return nil, nil, fmt.Errorf("keep the cluster's users and settings: %w", err)
	}
	return c.Snapshot(), warnings, nil
}

// applyAndCompare is apply, and names everything that the switch takes from the backup.
func (a adoption) applyAndCompare(s stateStore) (warnings []string, err error) {
	restored, warnings, err := a.apply(s)
	if err != nil {
		return nil, err
	}
	if restored == nil { // the node fetches the catalog from the other members
		return []string{"this node's copy of the users and settings is unreadable, so their changes are not listed"}, nil
	}
	before, after := usersInForce(a.running), usersInForce(restored)
	return slices.Concat(warnings,
		settingChanges(a.own, a.running, restored),
		passwordChange(before[acl.DefaultUser], after[acl.DefaultUser]),
		namedChanges("users", userTexts(before), userTexts(after)),
		namedChanges("function libraries", maps.Collect(a.running.All(catalog.Libraries)), maps.Collect(restored.All(catalog.Libraries))),
	), nil
}

func settingChanges(own conf.Config, before, after *catalog.Snapshot) (changes []string) {
	for _, row := range conf.Settings() {
		if !row.Ring || row.Secret || own.KeepsLocal(row.Name) {
			continue
		}
		inForce := func(seen *catalog.Snapshot) string {
			value, found := seen.Get(catalog.Settings, row.Name)
			if !found {
				value = row.Get(own)
			}
			return cmp.Or(value, `""`)
		}
		if from, to := inForce(before), inForce(after); from != to {
			changes = append(changes, fmt.Sprintf("the restore changes the setting %s from %s to %s", row.Name, from, to))
		}
	}
	return changes
}

func usersInForce(seen *catalog.Snapshot) map[string]*acl.User {
	return userlist.In(seen).InForce(seen)
}

func passwordChange(before, after *acl.User) []string {
	switch text := userlist.Parts()[0].Text; {
	case text(before) == text(after):
		return nil
	case after.NoPass:
		return []string{"the restore removes the password in requirepass"}
	}
	return []string{"the restore changes the password in requirepass"}
}

// userTexts returns a comparable text for each user.
func userTexts(users map[string]*acl.User) map[string]string {
	texts := map[string]string{}
	for name, u := range users {
		for _, part := range userlist.Parts() {
			if name != acl.DefaultUser || part.Name != userlist.Passwords { // see passwordChange
				texts[name] += part.Text(u) + "\n"
			}
		}
	}
	return texts
}

// namedChanges lists the names that are deleted, changed or added.
func namedChanges(kind string, before, after map[string]string) (changes []string) {
	var deleted, changed, added []string
	for name, was := range before {
		if text, stays := after[name]; !stays {
			deleted = append(deleted, name)
		} else if text != was {
			changed = append(changed, name)
		}
	}
	for name := range after {
		if _, exists := before[name]; !exists {
			added = append(added, name)
		}
	}
	list := func(verb string, names []string) {
		if slices.Sort(names); len(names) > 0 {
			changes = append(changes, fmt.Sprintf("the restore %s these %s: %s", verb, kind, strings.Trim(fmt.Sprintf("%q", names), "[]")))
		}
	}
	list("deletes", deleted)
	list("changes", changed)
	list("adds", added)
	return changes
}
