//go:build blackbox

package upgrade

import (
	"encoding/binary"
	"errors"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/rondokv/rondo/cluster/dynamo/register"
	"github.com/rondokv/rondo/cluster/rows"
	"github.com/rondokv/rondo/cluster/wire"
	"github.com/rondokv/rondo/datatype/object"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/engine/upgrade"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

// ending is the way in which an archived cluster of release 0.9 has ended.
type ending string

const (
	stopped ending = "stopped" // cleanly, after CONFIG SET plain-transactions yes
	held    ending = "held"    // cleanly, with an unfinished upgrade and a stored hold
	killed  ending = "killed"  // all nodes at once, under transactions
)

func endings() []ending { return []ending{stopped, held, killed} }

func (e ending) archive() string { return release09().cluster() + "-" + string(e) }

// This build opens each archived cluster of 0.9, settles its registers, and brings its replicas in sync.
func TestEndedCluster(t *testing.T) {
	t.Parallel()
	for _, e := range endings() {
		if testing.Short() && e != killed {
			continue
		}
		t.Run(string(e), func(t *testing.T) {
			t.Parallel()
			dir := unpack(t, e.archive())
			harness.Must(t, e.check(t, dir))
			c := clusterIn(t, dir, release09().clusterFlags())
			if e == held {
				c.flags = append(c.flags, acceptFlag)
			}
			for i := range c.Nodes {
				c.start(i)
			}
			awaitWhole(t, c.Ring)
			checkSwitch(t, c.Ring, true)
			c.verify(c.Nodes[0])
			for _, n := range c.Nodes {
				wantReply(t, n, "+OK", "AUTH", "app", "secret")
				wantReply(t, n, "15", "CONFIG", "GET", "feed.db")
				awaitHints(t, n)
			}
			testenv.FullOnly(t, "repair", func() { awaitInSync(t, c.Nodes[0]) })
			c.verifyAndWrite(c.Nodes[2])
			killAll(c.Nodes)
			harness.StartAll(c.Nodes...)
			c.verify(c.Nodes[1])
		})
	}
}

// check reads the three stores in a directory, and returns an error unless they have the rows for which they are archived.
func (e ending) check(t *testing.T, dir string) (err error) {
	var stores []store
	for i := range 3 {
		stores = append(stores, readStore(t, nodeDir(dir, i)))
	}
	format := release09().format
	if e == held {
		format = release08().format
	}
	hints, deferred := 0, 0
	for i, s := range stores {
		hints += s.hints
		deferred += s.deferred
		asWanted := s.format == format && s.holds == (e == held) && s.clean == (e != killed)
		err = errors.Join(err, harness.Unless(asWanted, "node %d has format %d, a hold: %t, a clean stop: %t", i+1, s.format, s.holds, s.clean))
	}
	found := map[string]int{"hints": hints}
	if e == killed {
		found = countEntries(stores)
		found["hints"], found["deferred rows"] = hints, deferred
	}
	t.Logf("the stores have %v", found)
	for name, count := range found {
		err = errors.Join(err, harness.Unless(count > 0, "the stores have no %s", name))
	}
	return err
}

// countEntries counts the open entries of a cluster's registers, by the cases that a start has to tell apart.
func countEntries(stores []store) map[string]int {
	copies, decided := map[object.Stamp]int{}, map[object.Stamp]bool{}
	var open []*wire.Entry
	for _, s := range stores {
		open = append(open, s.open...)
		for _, e := range s.entries {
			copies[e.Stamp]++
			if e.Span != nil && !e.Prepared() {
				decided[e.Span.ID] = true
			}
		}
	}
	counts := map[string]int{}
	for name, matches := range map[string]func(*wire.Entry) bool{
		"open entries of one slot":            func(e *wire.Entry) bool { return e.Span == nil },
		"open decisions":                      func(e *wire.Entry) bool { return e.Span != nil && !e.Prepared() },
		"prepared entries with a decision":    func(e *wire.Entry) bool { return e.Prepared() && decided[e.Span.ID] },
		"prepared entries without a decision": func(e *wire.Entry) bool { return e.Prepared() && !decided[e.Span.ID] },
		"open entries on one node":            func(e *wire.Entry) bool { return copies[e.Stamp] == 1 },
		"open entries on a majority":          func(e *wire.Entry) bool { return copies[e.Stamp] > 1 },
		"open entries at LINEAR":              func(e *wire.Entry) bool { return e.Linear },
		"open entries with elements":          func(e *wire.Entry) bool { return wire.HasElements(e.Rows) },
		"open entries with a feed's record":   func(e *wire.Entry) bool { return e.Record != nil },
		"open entries with rows of their own": func(e *wire.Entry) bool { return e.Size() > 2<<10 },
	} {
		counts[name] = len(slices.DeleteFunc(slices.Clone(open), func(e *wire.Entry) bool { return !matches(e) }))
	}
	return counts
}

// store describes the directory of a node that does not run.
type store struct {
	format          int
	holds, clean    bool
	hints, deferred int           // rows
	entries         []*wire.Entry // of all registers
	open            []*wire.Entry // the entries whose rows the store lacks
}

// readStore opens a copy of a directory, because opening changes a store.
func readStore(t *testing.T, dir string) store {
	copied := t.TempDir()
	harness.Must(t, os.CopyFS(copied, os.DirFS(dir)))
	db, err := engine.Open(copied, engine.Options{})
	harness.Must(t, err)
	defer func() { harness.Must(t, db.Close()) }()
	hold, err := db.LoadState(upgrade.HoldState)
	harness.Must(t, err)
	s := store{format: formatOf(t, dir), holds: len(hold) > 0, clean: db.WasClean()}
	harness.Must(t, engine.Deferrer{Store: db}.ScanStored([]byte{object.SpaceData}, []byte{object.SpaceData + 1}, func(key, _ []byte) bool {
		if _, deferred := object.CutDeferredKey(key); deferred {
			s.deferred++
		}
		return true
	}))
	harness.Must(t, db.Scan([]byte{object.SpaceHint}, []byte{object.SpaceHint + 1}, func(_, _ []byte) bool {
		s.hints++
		return true
	}))
	for first := range object.Slot(object.SlotCount) {
		acceptor, err := register.Load(db, first, 0)
		harness.Must(t, err)
		if acceptor != nil {
			s.entries = append(s.entries, acceptor.Entries()...)
		}
	}
	s.open = slices.DeleteFunc(slices.Clone(s.entries), func(e *wire.Entry) bool { return !lacksRows(t, db, e) })
	return s
}

// lacksRows reports whether an entry changes a key whose stored rows are all older.
func lacksRows(t *testing.T, db *engine.Store, e *wire.Entry) bool {
	latest := func(encoded []byte) object.HLC {
		var row object.KeyRow
		if len(encoded) > 0 {
			harness.Must(t, row.DecodeRow(encoded))
		}
		return rows.LatestOf(&row)
	}
	began := e.Stamp
	if e.Span != nil {
		began = e.Span.ID
	}
	_, _, secret := db.Identity()
	return slices.ContainsFunc(e.Rows, func(r wire.Row) bool {
		stored, err := db.Get(nil, object.AppendRowKey(nil, secret, e.Slot, r.Ref, nil))
		harness.Must(t, err)
		if len(r.Sub) > 0 {
			return began.HLC > latest(stored)
		}
		return !r.Database && latest(r.Bytes) > latest(stored)
	})
}

// formatOf returns the higher format of the two slots in a directory's identity file. The package comment of engine draws its bytes.
func formatOf(t *testing.T, dir string) int {
	identity, err := os.ReadFile(filepath.Join(dir, "RONDO"))
	harness.Must(t, err)
	return int(max(binary.BigEndian.Uint32(identity[8:]), binary.BigEndian.Uint32(identity[4096+8:])))
}
