package network

import (
	"maps"
	"math/rand/v2"
	"net/netip"
	"sync"
	"time"
)

// step is the unit of the delays within a site. Few distinct delays mean few steps of the virtual clock.
const step = 100 * time.Microsecond

// Network connects hosts. Any goroutine of its bubble may use it.
type Network struct {
	farDelay time.Duration

	mu      sync.Mutex
	rand    *rand.Rand
	hosts   map[netip.Addr]*Host // of the machines that have power
	cuts    map[route]int        // how many cuts cover a route
	changed chan struct{}        // closed and replaced when a fault begins or ends
	traffic map[Service]Traffic
}

type route struct{ from, to netip.Addr }

// Service is the port that a stream was opened to, or that a packet was sent to.
type Service struct {
	Port    uint16
	Packets bool
}

// Traffic counts both directions of a service.
type Traffic struct{ Writes, Bytes int64 }

// New returns an empty network. Data takes 0.1 to 0.3 ms within a site, and farDelay longer between sites.
func New(seed uint64, farDelay time.Duration) *Network {
	return &Network{
		farDelay: farDelay, rand: rand.New(rand.NewPCG(seed, 0)), hosts: map[netip.Addr]*Host{}, cuts: map[route]int{},
		changed: make(chan struct{}), traffic: map[Service]Traffic{},
	}
}

// Cut stops the traffic from some machines to others, in that direction only. Cuts may overlap. Call repair once.
func (n *Network) Cut(from, to []netip.Addr) (repair func()) {
	add := func(count int) {
		for _, a := range from {
			for _, b := range to {
				if a != b {
					n.cuts[route{a, b}] += count
				}
			}
		}
		maps.DeleteFunc(n.cuts, func(_ route, count int) bool { return count == 0 })
	}
	n.change(func() { add(1) })
	return func() { n.change(func() { add(-1) }) }
}

// Traffic returns what has been sent so far.
func (n *Network) Traffic() map[Service]Traffic {
	n.mu.Lock()
	defer n.mu.Unlock()
	return maps.Clone(n.traffic)
}

// change edits the faults, and wakes the goroutines that a fault has held up.
func (n *Network) change(edit func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	edit()
	close(n.changed)
	n.changed = make(chan struct{})
}

// routedLocked reports whether the machines could exchange packets in both directions.
func (n *Network) routedLocked(a, b netip.Addr) bool {
	return n.hosts[a] != nil && n.hosts[b] != nil && n.cuts[route{a, b}] == 0 && n.cuts[route{b, a}] == 0
}

// passesLocked reports whether data gets from one process to another now.
func (n *Network) passesLocked(from, to *Host) bool {
	return !from.frozen && !to.frozen && n.cuts[route{from.ip, to.ip}] == 0
}

func (n *Network) delayLocked(from, to *Host) time.Duration {
	delay := step * time.Duration(1+n.rand.IntN(3))
	if from.site != to.site && from.site != "" && to.site != "" {
		delay += n.farDelay
	}
	return delay
}

func (n *Network) countLocked(s Service, bytes int) {
	t := n.traffic[s]
	n.traffic[s] = Traffic{Writes: t.Writes + 1, Bytes: t.Bytes + int64(bytes)}
}
