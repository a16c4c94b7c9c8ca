//go:build blackbox

package upgrade

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"sync"
	"testing"
	"time"

	"github.com/redis/go-redis/v9"
	"golang.org/x/sys/unix"

	"github.com/rondokv/rondo/test/harness"
)

var rewrite = flag.Bool("rewrite", false, "make the archives in testdata again, with the builds in UPGRADE_OLD_BUILDS")

func TestMakeFixtures(t *testing.T) {
	if !*rewrite {
		t.Skip("needs -rewrite: see testdata/README.md")
	}
	for _, r := range releases() {
		t.Run(r.standalone(), func(t *testing.T) { makeStandalone(t, r) })
	}
	for _, r := range clusterReleases() {
		t.Run(r.cluster(), func(t *testing.T) { makeCluster(t, r) })
	}
	for _, e := range endings() {
		t.Run(e.archive(), func(t *testing.T) { makeEndedCluster(t, e) })
	}
	for _, m := range manifests() {
		t.Run(m.archive(), func(t *testing.T) { makeBackup(t, m) })
	}
	for _, r := range rangeReleases() {
		t.Run(r.repository(), func(t *testing.T) { makeRange(t, r) })
	}
}

// makeStandalone packs the directory of a node that was stopped, and the same directory after more writes and a kill.
// From format 16 on, the kill leaves deferred rows.
func makeStandalone(t *testing.T, r release) {
	ctx, dir := t.Context(), t.TempDir()
	node := harness.StartRondo(t, harness.Options{Binary: r.binary(t), Durability: "always"})
	c := connect(t, node, 0)
	data := writeAllKinds(t, r, c)
	kill := node.Kill
	if r.format >= release09().format {
		data.Groups = writeColdGroups(t, c)
		kill = func() { killWithDeferredRows(t, node, data.Groups) }
	}
	keep := func(name string, end func()) {
		var err error
		data.Keys, err = c.DBSize(ctx).Result()
		harness.Must(t, err)
		end()
		harness.Must(t, os.CopyFS(filepath.Join(dir, name), os.DirFS(node.Dir)))
		data.save(t, filepath.Join(dir, name+".json"))
	}
	keep("stopped", node.Stop)
	node.Start()
	c = connect(t, node, 0)
	harness.Eventually(t, harness.Patience, "keys are counted", func() error { return checkKeyspace(ctx, c, int(data.Keys)) })
	harness.Must(t, data.fill(ctx, c, 10))
	keep("killed", kill)
	pack(t, r.standalone(), dir)
}

// makeCluster packs the directories of three nodes. The third node was stopped first. It lacks writes of which the other nodes have
// hints, and later writes without hints. The other nodes were killed, from format 8 on in the middle of transactions.
func makeCluster(t *testing.T, r release) {
	ctx, dir := t.Context(), t.TempDir()
	const window = 2 * time.Second
	flags := append(r.clusterFlags(), "--hints.window", window.String())
	ring := harness.StartRing(t, 3, harness.Options{Binary: r.binary(t), Durability: "always", Flags: flags})
	c := connect(t, ring.Nodes[0], 0)
	harness.Must(t, c.FunctionLoad(ctx, library).Err())
	var data contents
	for _, k := range kinds() {
		if k.format <= r.format {
			data.Ledgers = append(data.Ledgers, newLedger(k, "small"))
		}
	}
	harness.Must(t, data.fill(ctx, c, 10))
	ring.Nodes[2].Stop()
	fill := func() (hints float64) {
		<-time.After(2 * window) // the nodes notice the stop, or the window ends
		harness.Must(t, data.fill(ctx, c, 10))
		<-time.After(window / 2) // hints may follow the replies
		for _, n := range ring.Nodes[:2] {
			bytes, err := n.Metric("rondo_hint_bytes", "")
			harness.Must(t, err)
			hints += bytes
		}
		return hints
	}
	if hinted, later := fill(), fill(); hinted == 0 || later > hinted {
		t.Fatalf("%v bytes of hints, and %v after the window", hinted, later)
	}
	var clients sync.WaitGroup
	for i := 0; r.format >= 8 && i < 32; i++ {
		a, c := &account{Name: fmt.Sprint(i)}, connect(t, ring.Nodes[i%2], 0)
		data.Accounts = append(data.Accounts, a)
		harness.Must(t, a.transfer(ctx, c, inMulti))
	}
	for i, a := range data.Accounts {
		c := connect(t, ring.Nodes[i%2], 0)
		clients.Go(func() {
			for err := error(nil); err == nil; {
				err = a.transfer(ctx, c, inMulti)
			}
		})
	}
	<-time.After(200 * time.Millisecond)
	ring.Nodes[0].Kill()
	ring.Nodes[1].Kill()
	clients.Wait()
	for i, n := range ring.Nodes {
		harness.Must(t, os.CopyFS(nodeDir(dir, i), os.DirFS(n.Dir)))
	}
	data.save(t, filepath.Join(dir, "contents.json"))
	pack(t, r.cluster(), dir)
}

// makeBackup packs the backup of a standalone node.
func makeBackup(t *testing.T, m manifest) {
	dir := t.TempDir()
	node := harness.StartRondo(t, harness.Options{Binary: m.binary(t)})
	c := connect(t, node, 0)
	data := writeAllKinds(t, m.release, c)
	var err error
	data.Keys, err = c.DBSize(t.Context()).Result()
	harness.Must(t, err)
	_, err = node.Run("admin", "backup", "monday")
	harness.Must(t, err)
	harness.Must(t, os.CopyFS(filepath.Join(dir, "backup"), os.DirFS(filepath.Join(node.Dir, "backups", "monday"))))
	data.save(t, filepath.Join(dir, "restored.json"))
	pack(t, m.archive(), dir)
}

// makeRange packs the repository of three nodes with a continuous backup, and the contents after each round of writes.
func makeRange(t *testing.T, r release) {
	ctx, dir := t.Context(), t.TempDir()
	repository := filepath.Join(dir, "repository")
	ring := harness.StartRing(t, 3, harness.Options{Binary: r.binary(t), Flags: append(patient(), "--backup.to", repository)})
	first := ring.Nodes[0]
	first.AwaitLog("all members run this release")
	c := connect(t, first, 0)
	data := writeAllKinds(t, r, c)
	data.Accounts = []*account{{Name: "0"}}
	harness.Must(t, c.ConfigSet(ctx, "backup.continuous", "yes").Err())
	for round := range rangeRounds {
		c = connect(t, ring.Nodes[round], 0)
		harness.Must(t, data.fill(ctx, c, 10))
		harness.Must(t, data.Accounts[0].transfer(ctx, c, inMulti))
		if round == 0 {
			ring.AdminAt(first, "backup", "base")
		}
		var err error
		data.Keys, err = c.DBSize(ctx).Result()
		harness.Must(t, err)
		<-time.After(5 * time.Millisecond) // no write has the millisecond of the round
		data.UnixMilli = time.Now().UnixMilli()
		<-time.After(5 * time.Millisecond)
		data.save(t, roundPath(dir, round))
	}
	target := harness.StartRondo(t, harness.Options{Binary: r.binary(t)})
	end := fmt.Sprint(data.UnixMilli)
	harness.Eventually(t, harness.Patience, "the range includes all writes", func() error {
		<-time.After(time.Second) // each attempt starts a process
		return runTool(t, r.binary(t), "backup", "restore-keys", "base", "--at", end, "--from", repository, "--all", "--to", "redis://"+target.Forward)
	})
	for _, n := range ring.Nodes {
		n.Stop()
	}
	pack(t, r.repository(), dir)
}

const library = "#!lua name=old\nredis.register_function('answer', function() return 42 end)"

// makeEndedCluster packs three nodes of release 0.9. A kill finds the wanted entries only by chance, so it may take several clusters.
func makeEndedCluster(t *testing.T, e ending) {
	var dir string
	harness.Eventually(t, harness.Patience, "the stores have the wanted rows", func() error {
		dir = runAndEnd(t, e)
		return e.check(t, dir)
	})
	pack(t, e.archive(), dir)
}

// runAndEnd returns a directory with the stores of a new cluster. The third node was down for some writes, and still lacks their hints.
func runAndEnd(t *testing.T, e ending) (dir string) {
	ctx, r := t.Context(), release09()
	flags := append(r.clusterFlags(), "--transfer.rate", "64kb") // the hints outlast the return of the third node
	if e == held {
		flags = append(flags, holdFlag)
	}
	ring := harness.StartRing(t, 3, harness.Options{Binary: r.binary(t), Durability: "always", Flags: flags})
	first := ring.Nodes[0]
	c := connect(t, first, 0)
	harness.Must(t, c.FunctionLoad(ctx, library).Err())
	wantReply(t, first, "+OK", "ACL", "SETUSER", "app", "on", ">secret", "+@all", "~*")
	wantReply(t, first, "+OK", "CONFIG", "SET", "feed.prefixes", "to:", "feed.events", "$", "feed.db", "15")
	var data contents
	for _, k := range kinds() {
		data.Ledgers = append(data.Ledgers, newLedger(k, "small"))
		if k.name == "append" || k.name == "list" { // large keys of all types would double the archive
			long := newLedger(k, "long")
			harness.Must(t, long.fill(ctx, c, longItems))
			data.Ledgers = append(data.Ledgers, long)
		}
	}
	harness.Must(t, data.fill(ctx, c, 20))
	data.Groups = writeColdGroups(t, c)
	data.Accounts = newAccounts(20)
	for _, a := range data.Accounts {
		harness.Must(t, a.transfer(ctx, c, inMulti))
	}
	stopAll(ring.Nodes) // the rows move into tables
	ring.Revive()
	ring.Nodes[2].Stop()
	c = connect(t, first, 0)
	harness.Must(t, data.fill(ctx, c, 20))
	switch e {
	case killed:
		ring.Revive()
		killUnderTransactions(t, ring, &data.records)
	case stopped:
		wantReply(t, first, "+OK", "CONFIG", "SET", "plain-transactions", "yes")
	}
	stopAll(ring.Nodes)
	dir = t.TempDir()
	for i, n := range ring.Nodes {
		harness.Must(t, os.CopyFS(nodeDir(dir, i), os.DirFS(n.Dir)))
	}
	data.save(t, filepath.Join(dir, "contents.json"))
	return dir
}

// killUnderTransactions kills all nodes while each ledger, account and group has a client that writes it without a pause.
func killUnderTransactions(t *testing.T, ring *harness.Ring, data *records) {
	ctx := t.Context()
	var clients []*redis.Client
	for _, n := range ring.Nodes {
		clients = append(clients, connect(t, n, 0), connect(t, n, 0), connectAt(t, n, "LINEAR"))
	}
	senders := []sender{inMulti, inScript}
	var writes []func() error
	for _, l := range data.Ledgers {
		writes = append(writes, func() error { return l.write(ctx, pick(clients), pick(append(senders, inTwoSlots, inTwoSlots)), 2) })
	}
	for _, a := range data.Accounts {
		writes = append(writes, func() error { return a.transfer(ctx, pick(clients), pick(senders)) })
	}
	for share := range slices.Chunk(data.Groups, len(data.Groups)/8) {
		writes = append(writes, func() error { return pick(share).overwrite(ctx, pick(clients)) })
	}
	killDuring(t, ring.Nodes, writes)
}

// killWithDeferredRows kills a standalone node under overwrites, again and again until its store has deferred rows.
func killWithDeferredRows(t *testing.T, n *harness.Node, groups []*keyGroup) {
	harness.Eventually(t, harness.Patience, "the store has deferred rows", func() error {
		if !n.Running() {
			n.Start()
		}
		n.Stop() // the rows move into tables
		n.Start()
		c := connect(t, n, 0)
		killDuring(t, []*harness.Node{n}, []func() error{func() error { return pick(groups).overwrite(t.Context(), c) }})
		return harness.Unless(readStore(t, n.Dir).deferred > 0, "it has none")
	})
}

// killDuring repeats each write in a goroutine until it fails, and kills the nodes after a moment. Their reads wait for the disk meanwhile.
func killDuring(t *testing.T, nodes []*harness.Node, writes []func() error) {
	ctx, stop := context.WithCancel(t.Context())
	var running sync.WaitGroup
	running.Go(func() { keepCold(ctx, nodes) })
	for _, write := range writes {
		running.Go(func() {
			for err := error(nil); err == nil; {
				err = write()
			}
		})
	}
	<-time.After(time.Duration(len(nodes)*len(nodes)) * 100 * time.Millisecond) // a cluster first elects the leaders of its registers
	killAll(nodes)
	stop()
	running.Wait()
}

// writeColdGroups writes so many keys that an overwrite seldom finds its key in memory. Only then does a node defer the overwrite.
func writeColdGroups(t *testing.T, c *redis.Client) []*keyGroup {
	groups := newGroups(96)
	for _, g := range groups {
		harness.Must(t, g.overwrite(t.Context(), c))
	}
	return groups
}

// keepCold removes the tables of some nodes from the page cache until ctx ends.
func keepCold(ctx context.Context, nodes []*harness.Node) {
	for ; ctx.Err() == nil; <-time.After(5 * time.Millisecond) {
		for _, n := range nodes {
			tables, _ := filepath.Glob(filepath.Join(n.Dir, "rows", "*.sst")) // the pattern is valid
			for _, table := range tables {
				if f, err := os.Open(table); err == nil { // compactions delete tables meanwhile
					_ = errors.Join(unix.Fadvise(int(f.Fd()), 0, 0, unix.FADV_DONTNEED), f.Close()) // the caller counts the deferred rows
				}
			}
		}
	}
}
