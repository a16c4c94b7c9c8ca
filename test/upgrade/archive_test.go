//go:build blackbox

package upgrade

import (
	"fmt"
	"path/filepath"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// One restorable range begins under 0.9, and outlasts the upgrade.
func TestRangeOutlastsUpgrade(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, w := range ways() {
		t.Run(w.name, func(t *testing.T) {
			t.Parallel()
			r := &rounds{t: t, repository: filepath.Join(t.TempDir(), "repository")}
			ring := startLastRelease(t, 3, "--backup.to", r.repository)
			first := ring.Nodes[0]
			r.data = writeSmallKeys(t, first)
			wantReply(t, first, "+OK", "CONFIG", "SET", "backup.continuous", "yes")
			ring.Admin("backup", "base")
			r.write(ring.Nodes...)
			w.upgrade(t, ring, r.write)
			awaitWhole(t, ring)
			r.write(ring.Nodes...)

			r.awaitRange()
			harness.Must(t, runTool(t, thisBuild(), "backup", "prune", r.repository))
			harness.Must(t, runTool(t, thisBuild(), "backup", "verify", r.repository))
			for _, each := range r.done {
				harness.Must(t, r.restoreKeys(each))
				awaitData(t, r.target, &each.records)
			}
			ring.Admin("restore", "--at", r.done[0].unixMilli, "--replace")
			awaitData(t, ring.Nodes[1], &r.done[0].records)
		})
	}
}

// rounds are the writes to a cluster with a continuous backup.
type rounds struct {
	t          *testing.T
	repository string
	data       *records
	done       []round
	target     *harness.Node // of restoreKeys
}

// round has the records of a point in time.
type round struct {
	records
	unixMilli string
}

// write makes a round of writes through some nodes, which have a majority.
func (r *rounds) write(nodes ...*harness.Node) {
	if len(nodes) == 0 {
		return
	}
	for _, n := range nodes {
		awaitData(r.t, n, r.data)
		writeMore(r.t, n, r.data)
	}
	<-time.After(5 * time.Millisecond) // no write has the millisecond of the round
	r.done = append(r.done, round{between(*r.data, *r.data), fmt.Sprint(time.Now().UnixMilli())})
	<-time.After(5 * time.Millisecond)
}

// awaitRange waits until the range includes the last round.
func (r *rounds) awaitRange() {
	r.target = harness.StartRondo(r.t, harness.Options{})
	harness.Eventually(r.t, harness.Patience, "the range includes all writes", func() error {
		<-time.After(time.Second) // each attempt starts a process
		return r.restoreKeys(r.done[len(r.done)-1])
	})
}

func (r *rounds) restoreKeys(at round) error {
	wantReply(r.t, r.target, "+OK", "FLUSHALL")
	return runTool(r.t, thisBuild(), "backup", "restore-keys", "base", "--at", at.unixMilli, "--from", r.repository, "--all", "--to", "redis://"+r.target.Forward)
}
