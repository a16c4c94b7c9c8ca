package tier_test

import (
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/engine/tier"
	"github.com/rondokv/rondo/test/tiertest"
)

func (n *node) copyFiles() *node {
	twin := newNode(n.t, n.bucket)
	must(n.t, os.CopyFS(twin.site.Dir, os.DirFS(n.site.Dir)))
	return twin
}

// snapshot returns a copy with the same inodes, on another machine.
func (n *node) snapshot() *node {
	twin, anchor := n.copyFiles(), filepath.Join(tier.DirName, "anchor")
	must(n.t, os.Remove(filepath.Join(twin.site.Dir, anchor)))
	must(n.t, os.Link(filepath.Join(n.site.Dir, anchor), filepath.Join(twin.site.Dir, anchor)))
	twin.site.BootID = "another"
	return twin
}

func TestCopiesDeleteNothing(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		empty := n.copyFiles()
		name, content := n.cold(1, 100_000)
		must(t, empty.start())
		wantError(t, n.copyFiles().start(), "take-over")
		stale := n.snapshot()
		pass(time.Minute)
		wantError(t, stale.start(), "take-over")
		pass(time.Minute)
		must(t, n.Status().Problem)

		fresh := n.snapshot()
		must(t, fresh.start())
		must(t, fresh.FS().Remove(filepath.Join(fresh.site.Rows, filepath.Base(name))))
		pass(10 * time.Minute)
		wantError(t, n.Status().Problem, "another copy")
		wantError(t, fresh.Status().Problem, "another copy")
		must(t, n.block(name, content, 0))

		n.options.TakeOver = true
		must(t, n.start())
		pass(5 * time.Minute)
		n.cold(2, 100_000)
		n.wantObjects(2)
	})
}

func TestDeletionsResumeAfterAReboot(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		name, _ := n.cold(1, 100_000)
		n.site.BootID = "next"
		must(t, n.start())
		must(t, n.FS().Remove(name))
		must(t, n.SetRecall(true))
		pass(2 * time.Minute)
		n.wantObjects(1)
		wantError(t, n.Status().Problem, "after a reboot")
		wantError(t, tier.CheckUnused(n.site), "not deleted its objects")
		pass(2 * time.Minute)
		n.wantObjects(0)
		must(t, tier.CheckUnused(n.site))
	})
}

func TestStartTellsAnOutageFromWrongSettings(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		name, content := n.cold(1, 100_000)
		n.bucket.Fail(errors.New("access denied"))
		wantError(t, newNode(t, n.bucket).start(), "access denied")
		must(t, n.start())
		wantError(t, n.Outage(), "access denied")
		n.bucket.Fail(tier.ErrUnreachable)
		wantError(t, newNode(t, n.bucket).start(), "unreachable")
		must(t, n.start())
		n.bucket.Fail(nil)
		pass(time.Second)
		must(t, n.block(name, content, 0))
		n.cold(2, 100_000)

		n.options.Location, n.options.Objects = "s3://other", tiertest.New()
		wantError(t, n.start(), "check tier.location")
		n.options.TakeOver = true
		wantError(t, n.start(), "check tier.location")
	})
}

func TestEraseTakesOneStore(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.cold(1, 100_000)
		n.stop()
		owners, err := tier.Owners(t.Context(), n.bucket)
		if len(owners) != 1 || owners[0].Node != n.site.Node {
			t.Fatal(owners, err)
		}
		other := newNode(t, n.bucket)
		must(t, other.start())
		name, content := other.cold(1, 100_000)
		wantError(t, tier.Erase(t.Context(), n.bucket, ""), "store id")
		must(t, tier.Erase(t.Context(), n.bucket, owners[0].Store))
		n.wantObjects(1)
		must(t, other.block(name, content, 0))
	})
}

func TestErasedStoreComesBackOnlyIfItsNodeKeepsRunning(t *testing.T) {
	withNode(t, func(t *testing.T, n *node) {
		n.stop()
		must(t, tier.Erase(t.Context(), n.bucket, n.StoreID()))
		n.write(1, 100_000)
		must(t, n.start())
		pass(50 * time.Second)
		if made := n.bucket.Keys(""); len(made) > 0 {
			t.Errorf("a removed node would leave %q", made)
		}
		pass(2 * time.Minute)
		n.wantObjects(1)
	})
}

// The copy has no stubs, but the original has moved a table since. Each read and each listing of the copy's start in turn finds nothing.
func TestStaleCopyTakesNoClaimAfterOneNegativeAnswer(t *testing.T) {
	for skip, hidden := 0, true; hidden; skip++ {
		withNode(t, func(t *testing.T, n *node) {
			stale := n.snapshot()
			n.cold(1, 100_000)
			pass(2 * time.Minute)
			n.stop()
			happened := n.bucket.HideOnce(skip)
			err := stale.start()
			hidden = happened()
			pass(10 * time.Minute)
			n.wantObjects(1)
			wantError(t, err, "take-over")
		})
	}
}

// Each read and each listing of a node's life in turn finds nothing.
func TestOneNegativeAnswerLosesAndLeavesNothing(t *testing.T) {
	for skip, hidden := 0, true; hidden; skip++ {
		withNode(t, func(t *testing.T, n *node) {
			name, content := n.cold(1, 100_000)
			n.stop()
			n.bucket.Change("tables/"+n.StoreID()+"/"+n.StoreID(), func([]byte) []byte { return []byte("of an interrupted upload") })
			happened := n.bucket.HideOnce(skip)
			must(t, n.start())
			pass(time.Second) // a hidden owner record is a short outage
			must(t, n.block(name, content, 0))
			must(t, n.SetRecall(true))
			pass(10 * time.Second)
			must(t, n.block(name, content, 50_000))
			if left := n.bucket.Keys(""); len(left) > 0 {
				t.Errorf("after request %d found nothing, the recall has left %q", skip, left)
			}
			hidden = happened()
		})
	}
}
