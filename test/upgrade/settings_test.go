//go:build blackbox

package upgrade

import (
	"slices"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// A cluster keeps its settings, users and large documents. It starts although it has stored a setting that this build lacks.
func TestSettingsSurviveUpgrade(t *testing.T) {
	t.Parallel()
	ring := startLastRelease(t, 3)
	first := ring.Nodes[0]
	documents := editDocuments(t, ring, nil)
	wantReply(t, first, "+OK", "CONFIG", "SET", "maxmemory", "3gb", "plain-transactions", "yes")
	wantReply(t, first, "+OK", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ALL}]")
	wantReply(t, first, "+OK", "ACL", "SETUSER", "app", "on", ">secret", "+@all", "~*", "rate=1000")
	stopAll(ring.Nodes)
	startWith("", ring.Nodes...)
	awaitWhole(t, ring)
	for _, n := range ring.Nodes {
		n.AwaitLog("the setting plain-transactions is gone")
		wantReply(t, n, "3221225472", "CONFIG", "GET", "maxmemory")
		wantReply(t, n, "ALL", "CONFIG", "GET", "keyspaces")
		wantReply(t, n, "+OK", "AUTH", "app", "secret")
		wantReply(t, n, "rate=1000", "ACL", "LIST")
	}
	wantReply(t, first, "+OK", "CONFIG", "SET", "keyspaces", "[{prefix: a, level: ONE}]")
	wantReply(t, first, "+OK", "CONFIG", "UNSET", "plain-transactions")
	editDocuments(t, ring, documents)
}

// The nodes of 0.9 have different logins. The node with the oldest file is upgraded last.
func TestUpgradeMergesLogins(t *testing.T) {
	t.Parallel()
	ring := startLastRelease(t, 3)
	early, late := ring.Nodes[:2], ring.Nodes[2]
	stopAll(ring.Nodes)
	early[0].Options.Flags = append(slices.Clone(early[0].Options.Flags), "--users", "[{name: ops, password: o}]")
	early[1].Options.Flags = append(slices.Clone(early[1].Options.Flags), "--requirepass", "new", "--users", "[{name: app, password: a}]")
	late.Options.Flags = append(slices.Clone(late.Options.Flags), "--requirepass", "old", "--users", "[{name: intern, password: i}]")
	harness.StartAll(ring.Nodes...)
	stopAll(ring.Nodes)

	startWith("", early...)
	early[0].AwaitLog("this node uses the cluster's users and passwords")
	late.Upgrade()
	for _, n := range ring.Nodes {
		wantReply(t, n, "-NOAUTH", "GET", "key")
		wantReply(t, n, "+OK", "AUTH", "new")
		wantReply(t, n, "+OK", "AUTH", "app", "a")
		wantReply(t, n, "+OK", "AUTH", "ops", "o")
		wantReply(t, n, "-WRONGPASS", "AUTH", "old")
		wantReply(t, n, "-WRONGPASS", "AUTH", "intern", "i")
	}
}
