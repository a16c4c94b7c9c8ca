//go:build blackbox

package upgrade

import (
	"fmt"
	"path/filepath"
	"testing"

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
		{8, release09()},
	}
}

func (m manifest) archive() string { return fmt.Sprint("backup", m.version) }

func TestOldBackups(t *testing.T) {
	t.Parallel()
	for _, m := range manifests() {
		if testing.Short() && m.release != release03() && m.release != release09() {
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
			harness.Must(t, runTool(t, thisBuild(), "restore", from, "--dir", to))
			reopen(t, to)
		})
	}
}

// rangeReleases are the releases of which testdata has a repository with a restorable range.
func rangeReleases() []release { return []release{release07(), release09()} }

func (r release) repository() string { return "range-" + r.commit }

const rangeRounds = 3 // the first round is in the backup, and the later rounds are only in the range

func roundPath(dir string, round int) string {
	return filepath.Join(dir, fmt.Sprint("round", round, ".json"))
}

func TestOldRange(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, r := range rangeReleases() {
		t.Run(r.commit, func(t *testing.T) {
			t.Parallel()
			restoreRounds(t, unpack(t, r.repository()))
		})
	}
}

// restoreRounds makes a cluster of this build restore the backup of makeRange, and each later round of its range.
func restoreRounds(t *testing.T, dir string) {
	ctx := t.Context()
	repository := filepath.Join(dir, "repository")
	harness.Must(t, runTool(t, thisBuild(), "backup", "verify", repository))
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
