package rollback

import (
	"errors"
	"testing"

	"github.com/rondokv/rondo/cluster/ring"
	"github.com/rondokv/rondo/datatype/object"
)

// node is a detector and its disk.
type node struct {
	*Detector
	disk Record
}

func start(o Options) *node { return &node{Detector: New(o), disk: o.Stored} }

func (n *node) sync() {
	if r, ok := n.Unsaved(); ok {
		n.disk = r
		n.Saved(r)
	}
}

// restart returns the node as it starts from a disk.
func restart(disk Record) *node { return start(Options{Node: disk.Node, Epoch: 1, Stored: disk}) }

func founders() (a, b *node) {
	a, b = start(Options{Node: 1, Epoch: 1}), start(Options{Node: 2, Epoch: 1})
	a.sync()
	b.sync()
	return a, b
}

// purge runs a round to its end. The first node is the only owner.
func purge(t *testing.T, c Checkpoint, mark object.HLC, nodes ...*node) {
	t.Helper()
	for _, n := range nodes {
		if n.Reach(c) {
			t.Fatal("a checkpoint counts before it is synced")
		}
		if n.sync(); !n.Reach(c) {
			t.Fatal("a synced checkpoint does not count")
		}
	}
	nodes[0].Require(c, mark)
	if nodes[0].sync(); !nodes[0].Require(c, mark) {
		t.Fatal("a synced mark does not count")
	}
}

// linked does a handshake, and reports whether both sides accept it.
func linked(t *testing.T, a, b *node) bool {
	t.Helper()
	ofA, ofB := a.Status(), b.Status()
	a.Hear(ofB)
	b.Hear(ofA)
	if a.Admits(ofB) != b.Admits(ofA) {
		t.Fatalf("only one side accepts the link: %+v, %+v", ofA, ofB)
	}
	return a.Admits(ofB)
}

func TestOldCopyIsRefused(t *testing.T) {
	a, b := founders()
	old := b.disk
	purge(t, Checkpoint{1, 150}, 100, a, b)
	for name, witness := range map[string]*node{"running": a, "restarted": restart(a.disk)} {
		n := restart(old)
		if linked(t, witness, n) || !n.RolledBack() || witness.RolledBack() {
			t.Fatalf("%s witness: the old copy is rolled back: %t, the witness: %t", name, n.RolledBack(), witness.RolledBack())
		}
		n.Reach(Checkpoint{1, 900})
		if n.sync(); !restart(n.disk).RolledBack() {
			t.Errorf("%s witness: a restart clears the verdict", name)
		}
	}
}

func TestOldCopyDoesNotCatchUpByRestarts(t *testing.T) {
	a, b := founders()
	old := b.disk
	purge(t, Checkpoint{1, 150}, 100, a, b)
	n := start(Options{Node: 2, Epoch: 7, Stored: old}) // it has learned a newer ring meanwhile
	if n.sync(); linked(t, a, restart(n.disk)) {
		t.Error("the old copy is accepted")
	}
}

func TestNewMemberIsAcceptedAndRefusesOldCopy(t *testing.T) {
	a, b := founders()
	old := b.disk
	purge(t, Checkpoint{1, 150}, 100, a, b)
	joined := start(Options{Node: 3, Epoch: 2})
	if !linked(t, a, joined) {
		t.Fatal("the new member is refused")
	}
	if joined.sync(); linked(t, restart(joined.disk), restart(old)) {
		t.Error("the new member accepts the old copy")
	}
}

func TestAbandonedRoundRequiresNothing(t *testing.T) {
	a, b := founders()
	a.Reach(Checkpoint{1, 150})
	a.sync()
	b.Reach(Checkpoint{1, 150}) // the power fails before the sync
	if !linked(t, a, restart(b.disk)) {
		t.Error("the node is refused")
	}
}

func TestSnapshotsOfAllDisks(t *testing.T) {
	a, b := founders()
	purge(t, Checkpoint{1, 150}, 100, a, b)
	early := b.disk
	purge(t, Checkpoint{1, 160}, 100, a, b)
	if linked(t, a, restart(early)) {
		t.Error("a running node accepts a copy from before its last round")
	}
	if !linked(t, restart(a.disk), restart(early)) {
		t.Error("snapshots with the same mark do not start together")
	}
	purge(t, Checkpoint{1, 250}, 200, a, b)
	refused := restart(early)
	if linked(t, restart(a.disk), refused) {
		t.Fatal("snapshots with a purge of newer tombstones between them start together")
	}
	refused.sync()
	for name, disk := range map[string]Record{"snapshot": early, "refused snapshot": refused.disk} {
		n := start(Options{Node: 2, Epoch: 1, Stored: disk, AcceptLoss: true})
		if !linked(t, a, n) {
			t.Fatalf("%s: refused although the loss is accepted", name)
		}
		if n.sync(); !linked(t, a, restart(n.disk)) {
			t.Errorf("%s: refused at the start after the loss was accepted", name)
		}
	}
}

func TestRestoredBackupHasNoCheckpoints(t *testing.T) {
	a, b := founders()
	early := b.disk
	purge(t, Checkpoint{1, 150}, 100, a, b)
	if !linked(t, start(Options{Node: 8, Epoch: 2, Stored: a.disk}), start(Options{Node: 9, Epoch: 2, Stored: early})) {
		t.Error("the restored nodes refuse each other")
	}
}

func TestOlderVersionIsAccepted(t *testing.T) {
	a, b := founders()
	purge(t, Checkpoint{1, 150}, 100, a, b)
	if a.Hear(Status{}); !a.Admits(Status{}) {
		t.Error("a node without a status is refused")
	}
}

func TestBytes(t *testing.T) {
	at := func(n uint64) Checkpoint { return Checkpoint{ring.Epoch(n), object.HLC(n << 40)} }
	r, s := Record{Node: 9, Own: at(1), Required: at(2)}, Status{Own: at(3), Required: at(4), Latest: at(5)}
	if got, err := ParseRecord(append(r.Append(nil), 0)); got != r || err != nil {
		t.Errorf("record: %+v, %v", got, err)
	}
	if got, err := ParseStatus(append(s.Append(nil), 0)); got != s || err != nil {
		t.Errorf("status: %+v, %v", got, err)
	}
	if _, err := ParseRecord(r.Append(nil)[1:]); !errors.Is(err, ErrShort) {
		t.Errorf("short record: %v", err)
	}
	if _, err := ParseStatus(s.Append(nil)[1:]); !errors.Is(err, ErrShort) {
		t.Errorf("short status: %v", err)
	}
}
