//go:build blackbox

package upgrade

import (
	"testing"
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
