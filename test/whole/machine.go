package whole

import (
	"fmt"
	"net/netip"
	"sync/atomic"
	"testing/synctest"
	"time"

	"github.com/rondokv/rondo/conf"
)

// stopLimit is how long a node may take to stop.
const stopLimit = 2 * time.Minute

// Machine has an address, a disk and a clock, and runs one node at a time.
type Machine struct {
	Name string
	IP   netip.Addr
	// Settings apply at the next Start.
	Settings Settings

	cluster   *Cluster
	disk      disk
	boot      uint64 // counts the starts of the kernel
	booted    time.Time
	clockLead atomic.Int64 // a time.Duration
	process   *process     // the latest
}

func (m *Machine) String() string { return m.Name }

// Addr returns the address of a port.
func (m *Machine) Addr(port uint16) string { return netip.AddrPortFrom(m.IP, port).String() }

// Runs reports whether the machine has a process, which may be frozen.
func (m *Machine) Runs() bool { return m.process != nil && !m.process.abandoned.Load() }

// Start starts the node, and does not wait for it. The story fails if the node ends with an error that AwaitExit does not take.
func (m *Machine) Start() {
	if m.Runs() {
		m.cluster.Fatalf("%s runs already", m)
	}
	cfg, err := m.config()
	m.cluster.must(err)
	m.cluster.Eventf("start %s", m)
	m.process = startProcess(m, cfg)
}

func (m *Machine) config() (conf.Config, error) {
	cfg := conf.Default()
	cfg.Dir = m.disk.dir()
	for name, value := range m.Settings {
		s, known := conf.Lookup(name)
		if !known {
			return cfg, fmt.Errorf("there is no setting %s", name)
		}
		if err := s.Set(&cfg, value); err != nil {
			return cfg, err
		}
	}
	return cfg.Resolve(conf.Machine{MemoryBytes: 1 << 30, DiskBytes: diskBytes, Cores: 2})
}

// Stop stops the node in order, as SIGTERM does, and waits for its end.
func (m *Machine) Stop() {
	m.cluster.Eventf("stop %s", m)
	m.process.cancel(nil)
	m.cluster.Check(m.AwaitExit(stopLimit))
}

// AwaitExit waits until the node has ended by itself, as after it has left or was refused, and returns its error.
func (m *Machine) AwaitExit(limit time.Duration) error {
	select {
	case <-m.process.exited:
	case <-time.After(limit):
		m.cluster.Fatalf("%s still runs after %s", m, limit)
	}
	return m.process.takeError()
}

// Kill ends the process as SIGKILL does. The disk keeps all that was written.
func (m *Machine) Kill() {
	m.cluster.Eventf("kill %s", m)
	m.crash(m.process.host.Kill, 100)
}

// CutPower ends the process and the machine. The disk loses some or all of the blocks that were not synced.
func (m *Machine) CutPower() {
	keptPercent := m.cluster.Rand.IntN(3) * 40
	m.cluster.Eventf("cut the power of %s, which keeps %d %% of its unsynced blocks", m, keptPercent)
	m.crash(m.process.host.CutPower, keptPercent)
	m.boot, m.booted = m.boot+1, time.Now()
}

// crash takes the network and the disk from the process. Goroutines cannot be killed, so its remains stop where nobody sees them.
func (m *Machine) crash(detach func(), keptPercent int) {
	synctest.Wait()
	m.disk = m.disk.clone(m.cluster, keptPercent)
	m.process.abandon(detach)
}

// Freeze makes the node silent, as SIGSTOP does. Its machine still accepts connections.
func (m *Machine) Freeze() (thaw func()) {
	m.cluster.Eventf("freeze %s", m)
	host := m.process.host
	host.Freeze(true)
	return func() {
		m.cluster.Eventf("thaw %s", m)
		host.Freeze(false)
	}
}

// StallDisk makes each sync wait until resume is called. REQUIRES: SlowDisks.
func (m *Machine) StallDisk() (resume func()) {
	if !SlowDisks {
		m.cluster.Fatalf("%v", errFastDisks)
	}
	m.cluster.Eventf("stall the disk of %s", m)
	p := m.process
	p.syncs.stall()
	return func() {
		m.cluster.Eventf("resume the disk of %s", m)
		p.syncs.resume()
	}
}

// SetClock steps the machine's wall clock, so that it is ahead of the true time by lead. A negative lead sets it back.
func (m *Machine) SetClock(lead time.Duration) {
	m.cluster.Eventf("set the clock of %s to a lead of %s", m, lead)
	m.clockLead.Store(int64(lead))
}

// Replace starts the node with an empty disk, as the replacement of the member that it was. REQUIRES: it does not run.
func (m *Machine) Replace() {
	m.cluster.Eventf("give %s an empty disk", m)
	m.disk = m.cluster.newDisk()
	delete(m.Settings, "founders")
	m.Settings["join"], m.Settings["replace"] = m.cluster.seeds(), m.Name
	m.Start()
}

// CopyDisk replaces the machine's disk with a snapshot of another machine's disk. REQUIRES: the machine does not run.
func (m *Machine) CopyDisk(from *Machine) {
	m.cluster.Eventf("copy the disk of %s to %s", from, m)
	synctest.Wait()
	m.disk = from.disk.clone(m.cluster, 100)
}
