//go:build blackbox

package migrate

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

func TestMove(t *testing.T) {
	sources := "redis,cluster,redis8,valkey"
	if testing.Short() {
		sources = "redis,cluster"
		t.Parallel()
	}
	for name := range strings.SplitSeq(cmp.Or(os.Getenv("MIGRATE_SOURCES"), sources), ",") {
		t.Run(name, func(t *testing.T) {
			if testing.Short() {
				t.Parallel()
			}
			m := newMove(t, name)
			m.phase("fill", func() { m.data.fill(m.source) })
			m.moveIn()
			m.moveBack()
		})
	}
}

// move is the story of one source.
type move struct {
	t         *testing.T
	program   string // of the source
	exportFor string
	dir       string
	kills     []string // the phases that have kills
	rate      int

	data     data
	source   *site
	ring     *harness.Ring
	target   *site // at a node that is never killed
	writer   *writer
	importer *proc.Process
	runs     int // of the importer
	want     *picture

	killedCPU time.Duration // of the nodes that were killed
}

func newMove(t *testing.T, name string) *move {
	m := &move{t: t, dir: t.TempDir(), rate: harness.Number(t, "MIGRATE_RATE", 2000, 500)}
	switch kills := cmp.Or(os.Getenv("MIGRATE_KILLS"), "both"); kills {
	case "both":
		m.kills = []string{"snapshot", "follow"}
	case "snapshot", "follow":
		m.kills = []string{kills}
	default:
		t.Fatalf("MIGRATE_KILLS is %q: want snapshot, follow or both", kills)
	}
	switch name {
	case "redis", "cluster":
		m.program, m.exportFor = harness.Tool(t, "redis-server"), "redis7"
	case "redis8":
		m.program, m.exportFor = testenv.Server(t, "REDIS_8"), "redis8"
	case "valkey":
		m.program, m.exportFor = testenv.Server(t, "VALKEY"), "valkey9"
	default:
		t.Fatalf("MIGRATE_SOURCES has %q: want redis, cluster, redis8 or valkey", name)
	}
	// The backlog bridges a restart of the importer on a busy machine. The delay only saves five seconds for each snapshot.
	args := []string{"--repl-backlog-size", "64mb", "--repl-diskless-sync-delay", "0"}
	if name == "cluster" {
		m.source = startCluster(t, args...)
	} else {
		m.source = newSite(t, harness.StartRedisProgram(t, m.program, args...).Addr)
	}
	m.data = data{
		families: max(harness.Number(t, "MIGRATE_KEYS", 1_000_000, 4000)/familySize, 1), elements: 100_000,
		cluster: m.source.cluster(), fieldTTLs: m.source.hasFieldTTLs(),
	}
	if testing.Short() {
		m.data.elements = 6000
	}
	m.ring = harness.StartRing(t, 3, harness.Options{})
	m.target = newSite(t, m.ring.Nodes[1].Forward)
	return m
}

func (m *move) phase(name string, work func()) {
	m.t.Helper()
	began, before := time.Now(), m.ringCPU()
	work()
	m.t.Logf("%s: %.1f s; CPU of the ring: %.1f s", name, time.Since(began).Seconds(), (m.ringCPU() - before).Seconds())
}

func (m *move) ringCPU() time.Duration {
	sum := m.killedCPU
	for _, node := range m.ring.Nodes {
		sum += node.CPU()
	}
	return sum
}

func (m *move) moveIn() {
	t := m.t
	m.writer = startWriter(m.source, m.data, m.rate, harness.Number(t, "MIGRATE_CROSS_SLOT", 10, 10))
	m.phase("snapshot", func() {
		m.startImporter()
		if slices.Contains(m.kills, "snapshot") {
			m.killDuringSnapshot()
		}
		m.await("the importer to follow", m.following)
	})
	m.phase("following", func() {
		m.awaitWrites()
		if slices.Contains(m.kills, "follow") {
			m.killWhileFollowing()
		}
	})
	m.writer.stop()
	stopped := time.Now()
	writes := m.writer.writes.Load()
	t.Logf("%d writes, %.0f a second", writes, float64(writes)/stopped.Sub(m.writer.began).Seconds())
	m.phase("catching up and the importer's comparison", func() {
		must(t, m.importer.Signal(os.Interrupt))
		await(t, "the importer to exit", m.importer.Exited)
		if m.importer.Wait() != nil {
			t.Errorf("the importer ended with %s", m.importer.Status())
		}
	})
	await(t, "the short TTLs to lapse", func() bool { return time.Since(stopped) > shortTTL })
	for _, node := range m.ring.Nodes { // the checker lists keys with SCAN, which reads only primaries
		await(t, "the node that was killed to catch up", func() bool {
			hints, err := node.Metric("rondo_hint_bytes", "")
			return err == nil && hints == 0
		})
	}
	m.phase("reading the source", func() { m.want = photograph(m.source, nil) })
	if n := len(m.want.keys); n < m.data.families*(familySize-1) {
		t.Fatalf("the source has only %d keys", n)
	}
	m.phase(fmt.Sprintf("checking %d keys of the ring", len(m.want.keys)), func() { check(m.want, m.target, "the ring") })
}

func (m *move) log() string { return filepath.Join(m.dir, fmt.Sprintf("import%d.log", m.runs)) }

// startImporter gives the importer the address of the node that is killed.
func (m *move) startImporter() {
	m.runs++
	cmd := rondo("import", m.source.url(), "--to", "redis://"+m.ring.Nodes[0].Forward, "--state", filepath.Join(m.dir, "state"))
	log := m.log()
	importer, err := proc.Start(cmd, proc.Options{Log: log})
	must(m.t, err)
	m.t.Cleanup(func() {
		importer.Kill()
		m.t.Logf("%s ends with:\n%s", filepath.Base(log), proc.Tail(log, 30))
	})
	m.importer = importer
}

func (m *move) restartImporter() {
	m.importer.Kill()
	m.startImporter()
}

func (m *move) following() bool { return m.says("following") }

func (m *move) says(text string) bool {
	out, err := os.ReadFile(m.log())
	must(m.t, err)
	return strings.Contains(string(out), text)
}

// await waits while the importer must be running.
func (m *move) await(what string, done func() bool) {
	m.t.Helper()
	await(m.t, what, func() bool {
		if m.importer.Exited() || m.t.Failed() {
			m.t.Fatalf("while waiting for %s; the importer has exited: %t", what, m.importer.Exited())
		}
		return done()
	})
}

// awaitWrites lets the writer work for five seconds, or for half a second with -short.
func (m *move) awaitWrites() {
	goal := m.writer.writes.Load() + int64(5*m.rate)
	if testing.Short() {
		goal = m.writer.writes.Load() + int64(m.rate/2)
	}
	m.await("more writes", func() bool { return m.writer.writes.Load() >= goal })
}

// bounceNode kills a node, and starts it again after some writes.
func (m *move) bounceNode() {
	node := m.ring.Nodes[0]
	m.killedCPU += node.CPU()
	node.Kill()
	m.awaitWrites()
	node.Start()
	m.ring.AwaitWhole(m.t, node)
}

func (m *move) killDuringSnapshot() {
	all := int64(m.data.families * familySize)
	for i, kill := range []func(){m.restartImporter, m.bounceNode} {
		var loaded int64
		m.await("a part of the snapshot", func() bool {
			loaded = m.target.client(0, 0).DBSize(m.t.Context()).Val()
			return loaded >= all*int64(1+2*i)/10 && m.says("loading") || m.following()
		})
		// A small snapshot can be loaded between two polls.
		if m.following() && all >= 100_000 {
			m.t.Fatal("the snapshot was loaded before the kill")
		}
		m.t.Logf("killing %s with %d keys in database 0; following: %t", []string{"the importer", "a node"}[i], loaded, m.following())
		kill()
	}
}

func (m *move) killWhileFollowing() {
	snapshots := func() (counts []string) {
		for master := range m.source.addrs {
			info, err := m.source.client(master, 0).InfoMap(m.t.Context(), "stats").Result()
			must(m.t, err)
			counts = append(counts, info["Stats"]["sync_full"])
		}
		return counts
	}
	before := snapshots()
	m.restartImporter()
	m.await("the importer to follow again", m.following)
	m.awaitWrites()
	m.bounceNode()
	m.awaitWrites()
	// A new snapshot would repair whatever the kills have broken.
	if after := snapshots(); !slices.Equal(before, after) {
		m.t.Errorf("the importer did not resume: the source's sync_full went from %v to %v", before, after)
	}
}

func (m *move) moveBack() {
	m.phase("export", func() {
		if out, err := rondo("export", "--from", m.target.url(), "--for", m.exportFor, filepath.Join(m.dir, "dump.rdb")).CombinedOutput(); err != nil {
			m.t.Fatalf("rondo export: %v\n%s", err, out)
		}
	})
	var back *site
	m.phase("loading the file", func() { back = newSite(m.t, harness.StartRedisProgram(m.t, m.program, "--dir", m.dir).Addr) })
	m.phase("checking the new server", func() { check(m.want, back, "the server that loaded the export") })
}
