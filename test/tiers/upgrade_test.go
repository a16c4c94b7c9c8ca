//go:build blackbox

package tiers

import (
	"errors"
	"fmt"
	"maps"
	"path/filepath"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// TestDataOfLastRelease kills nodes of the last release, starts this build on their stores, overwrites keys, and kills the nodes again.
// Each release makes a backup under load, and this build restores both backups.
func TestDataOfLastRelease(t *testing.T) {
	if testing.Short() {
		t.Skip("SKIPPED: it builds the last release; run make tiers")
	}
	server := startStorage(t)
	for _, size := range []int{1, 3} {
		t.Run(fmt.Sprintf("nodes=%d with a tier", size), func(t *testing.T) { upgradeAndRestore(t, size, server.another(t)) })
		t.Run(fmt.Sprintf("nodes=%d without a tier", size), func(t *testing.T) { upgradeAndRestore(t, size, nil) })
	}
}

// upgradeAndRestore uses no tier if s is nil.
func upgradeAndRestore(t *testing.T, size int, s *storage) {
	o := harness.Options{Flags: []string{"--memory.limit", "128mb"}}
	if s != nil {
		o = s.small()
	}
	o.Flags = append(o.Flags, "--backup.to", filepath.Join(t.TempDir(), "repository"), "--transfer.rate", "off",
		"--partition.slots", "1024", "--operation-timeout", "20s")
	bulk, tomorrow := saved(12), time.Now().Add(24*time.Hour)

	d := deploy(t, size, o, harness.LastRelease(t))
	d.write(dataset{prefix: "kept", keys: 50, valueBytes: 1000, expires: tomorrow})
	d.write(dataset{prefix: "shrunk", keys: 50, valueBytes: 2000, expires: tomorrow})
	d.write(dataset{prefix: "grown", keys: 50, valueBytes: 100})
	d.write(bulk)
	if s != nil {
		for _, n := range d.nodes {
			awaitRemote(t, n, bulk.bytes()/4)
		}
	}
	older := d.backUpUnderLoad("older")
	d.write(dataset{prefix: "logged", keys: 50, valueBytes: 600}) // the kill finds these keys only in the log
	d.killAndStartThisBuild()
	d.check()

	bulk.version++
	d.write(dataset{prefix: "shrunk", keys: 50, valueBytes: 100, version: 1})
	d.write(bulk)
	d.write(dataset{prefix: "grown", keys: 50, valueBytes: 3000, version: 1, expires: tomorrow})
	newer := d.backUpUnderLoad("newer")
	d.write(dataset{prefix: "logged", keys: 50, valueBytes: 700, version: 1, expires: tomorrow})
	d.killAndStartThisBuild()
	d.check()

	d.kill()
	if s != nil {
		s.wipe()
	}
	d = deploy(t, size, o, "")
	for _, b := range []loadedBackup{newer, older} {
		d.restore(b)
		d.check()
		runAdmin(t, d.nodes[0], "scrub")
	}
}

// deployment is a cluster or a standalone node, with the keys that it must have.
type deployment struct {
	t     *testing.T
	nodes []*harness.Node
	want  map[string]dataset // by prefix
}

// deploy starts empty nodes. An empty binary is this build.
func deploy(t *testing.T, size int, o harness.Options, binary string) *deployment {
	d := &deployment{t: t, want: map[string]dataset{}}
	o.Binary = binary
	if size == 1 {
		d.nodes = []*harness.Node{harness.StartRondo(t, o)}
	} else {
		d.nodes = harness.StartRing(t, size, o).Nodes
	}
	d.awaitHealthy()
	return d
}

func (d *deployment) awaitHealthy() {
	if len(d.nodes) > 1 {
		runAdmin(d.t, d.nodes[0], "ring", "wait", "--healthy")
	}
}

func (d *deployment) kill() {
	for _, n := range d.nodes {
		n.Kill()
	}
}

func (d *deployment) killAndStartThisBuild() {
	d.kill()
	for _, n := range d.nodes {
		n.Upgrade()
	}
	d.awaitHealthy()
}

func (d *deployment) write(set dataset) {
	set.load(d.t, d.nodes[0].Forward)
	d.want[set.prefix] = set
}

// check compares the length, the expiry time and the value of each key, and the number of keys.
func (d *deployment) check() {
	d.t.Helper()
	c, keys := harness.Dial(d.t, d.nodes[0].Forward), 0
	for _, set := range d.want {
		expires := int64(-1)
		if !set.expires.IsZero() {
			expires = set.expires.UnixMilli()
		}
		want := fmt.Sprintf(":%d\r\n:%d\r\n", set.valueBytes, expires)
		for i := range set.keys {
			if got := c.Do("STRLEN", set.key(i)) + c.Do("PEXPIRETIME", set.key(i)); got != want {
				d.t.Fatalf("STRLEN and PEXPIRETIME of %s = %q; want %q", set.key(i), got, want)
			}
		}
		set.check(d.t, d.nodes[0].Forward)
		keys += set.keys
	}
	harness.Eventually(d.t, patience, "the keys are counted", func() error {
		got := c.Do("DBSIZE")
		return harness.Unless(got == fmt.Sprintf(":%d\r\n", keys), "DBSIZE = %q; want %d", got, keys)
	})
}

// loadedBackup is a backup during which a client added keys in order. The backup's name is their prefix.
type loadedBackup struct {
	added  dataset // the keys that were acknowledged before the backup began
	others map[string]dataset
}

func (d *deployment) backUpUnderLoad(name string) loadedBackup {
	added, c := dataset{prefix: name, valueBytes: 1500}, harness.Dial(d.t, d.nodes[0].Forward)
	c.Timeout = patience
	b := loadedBackup{added: added, others: maps.Clone(d.want)}
	var acked atomic.Int64
	var stop atomic.Bool
	var writer sync.WaitGroup
	writer.Go(func() {
		for ; !stop.Load(); added.keys++ {
			sendErr := c.Send(added.appendSet(nil, added.keys))
			if got, err := c.Receive(); string(got) != "+OK\r\n" {
				d.t.Errorf("SET %s = %q, %v", added.key(added.keys), got, errors.Join(sendErr, err))
				return
			}
			acked.Add(1)
			time.Sleep(5 * time.Millisecond) // each key is checked several times
		}
	})
	defer func() {
		stop.Store(true)
		writer.Wait()
		d.want[name] = added
	}()
	await(d.t, "the load runs", func() bool { return acked.Load() > 50 })
	b.added.keys = int(acked.Load())
	runAdmin(d.t, d.nodes[0], "backup", name)
	return b
}

// restore accepts keys that were added while the backup ran, up to the first missing key.
func (d *deployment) restore(b loadedBackup) {
	runAdmin(d.t, d.nodes[0], "restore", b.added.prefix, "--replace")
	d.awaitHealthy()
	c := harness.Dial(d.t, d.nodes[0].Forward)
	for c.Do("EXISTS", b.added.key(b.added.keys)) == ":1\r\n" {
		b.added.keys++
	}
	d.want = b.others
	d.want[b.added.prefix] = b.added
}
