//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/backup"
	"github.com/rondokv/rondo/test/harness"
)

// manifest is a version of a backup's manifest, and a release that writes it.
type manifest struct {
	version int
	release
}

func manifests() []manifest {
	return []manifest{
		{1, release02()}, {2, releases()[6]}, {3, release03()}, {4, release04()}, {5, release05()}, {6, release06()}, {7, release08()},
	}
}

func (m manifest) archive() string { return fmt.Sprint("backup", m.version) }

// runTool runs a command of rondo that names no node.
func runTool(t *testing.T, binary string, args ...string) error {
	out, err := exec.CommandContext(t.Context(), binary, args...).CombinedOutput()
	return harness.Unless(err == nil, "%s %s: %v\n%s", binary, strings.Join(args, " "), err, out)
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

func TestOldBackups(t *testing.T) {
	for _, m := range manifests() {
		if testing.Short() && m.release != release03() {
			continue
		}
		t.Run(m.archive(), func(t *testing.T) {
			t.Parallel()
			dir := unpack(t, m.archive())
			from, to := filepath.Join(dir, "backup"), filepath.Join(dir, "restored")
			found, err := backup.Read(from)
			harness.Must(t, err)
			if found.Version != m.version {
				t.Fatalf("the manifest has version %d", found.Version)
			}
			harness.Must(t, runTool(t, os.Getenv("RONDO_BIN"), "restore", from, "--dir", to))
			reopen(t, to)
		})
	}
}

const (
	rangeArchive = "range-6b5f5ffb"
	rangeRounds  = 3 // the first round is in the backup, and the later rounds are only in the range
)

func roundPath(dir string, round int) string {
	return filepath.Join(dir, fmt.Sprint("round", round, ".json"))
}

// makeRange packs the repository of three nodes with a continuous backup, and the contents after each round of writes.
func makeRange(t *testing.T) {
	ctx, dir, r := t.Context(), t.TempDir(), release07()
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
	pack(t, rangeArchive, dir)
}

// A cluster of this build restores the backup of a 0.7 cluster, and each later round of its range.
func TestOldRange(t *testing.T) {
	skipIfShort(t)
	ctx, dir := t.Context(), unpack(t, rangeArchive)
	repository := filepath.Join(dir, "repository")
	harness.Must(t, runTool(t, os.Getenv("RONDO_BIN"), "backup", "verify", repository))
	ring := harness.StartRing(t, 3, harness.Options{Flags: append(patient(), "--backup.to", repository)})
	for round := range rangeRounds {
		data := loadContents(t, roundPath(dir, round))
		args := []string{"restore", "base", "--replace"}
		if round > 0 {
			args = append(args, "--at", fmt.Sprint(data.UnixMilli))
		}
		ring.AdminAt(ring.Nodes[0], args...)
		awaitWhole(t, ring)
		for _, n := range ring.Nodes {
			c := connect(t, n, 0)
			harness.Eventually(t, harness.Patience, "keys are counted", func() error { return checkKeyspace(ctx, c, int(data.Keys)) })
			harness.Must(t, data.verifyAll(ctx, c))
		}
	}
}
