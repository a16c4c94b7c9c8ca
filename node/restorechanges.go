package node

import (
	"cmp"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/rondokv/rondo/cluster/catalog"
	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/server/acl"
)

// adoptCatalog gives a restored store the backup settings of the running cluster, and names everything else that the switch will change.
// own has the node's settings without the records of the running catalog.
func adoptCatalog(own conf.Config, running *catalog.Snapshot, s stateStore) (warnings []string, err error) {
	c, err := restoredCatalog(s)
	if err != nil { // the node fetches the catalog from the other members
		return []string{"this node's copy of the users and settings is unreadable, so their changes are not listed. Check backup.keep after the restore"}, nil
	}
	if warnings, err = keepBackupSettings(own, running, c); err != nil {
		return nil, err
	}
	listed, err := usersOf(own)
	restored := c.Snapshot()
	return slices.Concat(warnings,
		settingChanges(own, running, restored),
		passwordChange(own, running, restored),
		namedChanges("users", userTexts(listed, running), userTexts(listed, restored)),
		namedChanges("function libraries", maps.Collect(running.All(catalog.Libraries)), maps.Collect(restored.All(catalog.Libraries))),
	), err
}

// dropKeep is adoptCatalog without a running cluster.
func dropKeep(own conf.Config, s stateStore) (warnings []string, err error) {
	c, err := restoredCatalog(s)
	if err != nil { // the node's start deals with it
		return nil, nil
	}
	return keepBackupSettings(own, catalog.New(catalog.Options{}).Snapshot(), c)
}

// keepBackupSettings lets no old setting end the protection, or prune backups that the operator keeps now.
func keepBackupSettings(own conf.Config, running *catalog.Snapshot, restored *catalog.Catalog) (warnings []string, err error) {
	const keep = "backup.keep"
	old, _ := restored.Snapshot().Get(catalog.Settings, keep)
	if _, set := running.Get(catalog.Settings, keep); !set && own.BackupKeep == 0 && old != "" && old != conf.Off {
		warnings = append(warnings, "the setting backup.keep stays off, although it is "+old+" in the backup")
	}
	err = restored.ChangeEverywhere(func(seen *catalog.Snapshot) (catalog.Edits, error) {
		edits := catalog.Edits{}
		for _, name := range []string{"backup.continuous", "backup.schedule", keep} {
			if value, found := running.Get(catalog.Settings, name); found {
				edits.Put(seen, catalog.Settings, name, value)
			} else if name == keep {
				edits.Delete(seen, catalog.Settings, name)
			}
		}
		return edits, nil
	})
	if err != nil {
		return nil, fmt.Errorf("keep the cluster's backup settings: %w", err)
	}
	return warnings, nil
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

func passwordChange(own conf.Config, before, after *catalog.Snapshot) []string {
	inForce := func(seen *catalog.Snapshot) string {
		if shown, found := acl.ShownPassword(seen, own.RequirePass); found {
			return shown
		}
		return own.RequirePass
	}
	switch from, to := inForce(before), inForce(after); {
	case from == to:
		return nil
	case to == "":
		return []string{"the restore removes the password in requirepass"}
	}
	return []string{"the restore changes the password in requirepass"}
}

// userTexts returns a comparable text for each user. listed has the users of the node's configuration.
func userTexts(listed []acl.User, seen *catalog.Snapshot) map[string]string {
	texts := map[string]string{}
	add := func(u *acl.User) {
		texts[u.Name] = ""
		for _, part := range userParts() {
			if u.Name != acl.DefaultUser || part.name != passwordsPart { // see passwordChange
				texts[u.Name] += part.text(u) + "\n"
			}
		}
	}
	for _, u := range acl.NewUsers(acl.Options{Own: listed}).All() {
		add(u)
	}
	for record := range seen.All(catalog.Users) {
		name, ofUser := strings.CutPrefix(record, acl.UserRecord)
		if u, _ := acl.Recorded(seen, record); ofUser && u != nil {
			add(u)
		} else if ofUser {
			delete(texts, name)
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
