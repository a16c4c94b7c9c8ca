package catalog

import (
	"fmt"
	"maps"
	"strconv"
	"strings"
	"testing"
)

// usersOf reads records such as "a=old@1 b@2 @3": a value, a tombstone and a Clear, with their stamps.
func usersOf(t *testing.T, text string) *Catalog {
	c := New(Options{})
	for word := range strings.FieldsSeq(text) {
		change, at, _ := strings.Cut(word, "@")
		stamp, _ := strconv.Atoi(at)
		edit := Edit{Delete: []string{change}}
		if name, value, isPut := strings.Cut(change, "="); isPut {
			edit = Edit{Put: map[string]string{name: value}}
		}
		if err := c.store(edit.records(Users, Stamp(stamp))); err != nil {
			t.Fatal(err)
		}
	}
	return c
}

func restoreOnto(t *testing.T, running *Catalog, backup string) *Catalog {
	c := usersOf(t, backup)
	if err := c.Keep(running.Snapshot()); err != nil {
		t.Fatal(err)
	}
	return c
}

func usersText(c *Catalog) string {
	return strings.TrimPrefix(fmt.Sprint(maps.Collect(c.Snapshot().All(Users))), "map")
}

func TestRestoreKeepsTheRunningRecords(t *testing.T) {
	for name, c := range map[string]struct{ running, backups, want string }{
		"a new cluster gets everything":         {"", "a=old@1 b=old@2", "[a:old b:old]"},
		"a change and a deletion stay":          {"a=new@5 b@6", "a=old@1 b=old@2 c=old@3", "[a:new c:old]"},
		"they stay although the backup's later": {"a=own@1 b@2", "a=other@5 b=other@6", "[a:own]"},
		"they outlive the backup's purge":       {"a=own@1", "@5 b=other@5", "[a:own b:other]"},
		"a purged deletion stays":               {"@9 a=kept@9", "a=old@1 fired=old@2", "[a:kept]"},
		"also after another restore":            {"@9 a=kept@9", "b=other@10, fired=old@2", "[a:kept b:other]"},
		"a purge in the first backup stays":     {"", "@9 a=kept@9, fired=old@2", "[a:kept]"},
		"a newer backup revokes":                {"own=x@1", "a=old@2 b=old@3, a=new@5 b@6 own=other@7", "[a:new own:x]"},
		"an older backup does not":              {"", "a=new@5 b@6, a=old@2 b=old@3", "[a:new]"},
	} {
		running := usersOf(t, c.running)
		for backup := range strings.SplitSeq(c.backups, ",") {
			running = restoreOnto(t, running, backup)
		}
		if got := usersText(running); got != c.want {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestRestoredMembersConvergeOnTheLatestChange(t *testing.T) {
	late, informed := restoreOnto(t, usersOf(t, "a=old@2 z=x@9"), "a=first@1"), restoreOnto(t, usersOf(t, "a=new@3"), "a=first@1")
	if err := late.store(informed.Snapshot().records); err != nil || usersText(late) != "[a:new z:x]" {
		t.Errorf("%s, %v", usersText(late), err)
	}
}
