package harness

import (
	"fmt"
	"net/netip"
	"os"
	"slices"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"golang.org/x/sys/unix"
)

// Line is a long-distance link. It carries all packets between two groups of hosts, those of gossip and of TCP's handshake too.
type Line struct {
	oneWay time.Duration
	rate   atomic.Int64
}

const (
	lineDevice = "line0"
	// lineBuffer is how long a packet may wait for its turn on a line with a rate. Further packets are dropped, as by a router.
	lineBuffer = time.Second
	// linePackets limits the packets on their way in each direction.
	linePackets = 10_000
)

type linePacket struct {
	bytes []byte
	due   time.Time
}

// StartRingAcross is like StartRingApart, but has a line between the first half of the nodes and the second half from the start.
func StartRingAcross(t testing.TB, size int, o Options, roundTrip time.Duration) (*Ring, *Network, *Line) {
	t.Helper()
	line := &Line{oneWay: roundTrip / 2}
	var nodes []*Node
	r, w := startRingApart(t, size, o, func(w *Network, n *Node) {
		if nodes = append(nodes, n); len(nodes) == size {
			line.open(w, nodes[:size/2], nodes[size/2:])
		}
	})
	return r, w, line
}

// SetRate limits each direction to so many bytes a second; 0: no limit.
func (l *Line) SetRate(bytes int) { l.rate.Store(int64(bytes)) }

// open routes the packets into a TUN device, and gives them back to the router when they are due. The rules of Cut and Drop come first.
func (l *Line) open(w *Network, a, b []*Node) {
	device := openTUN(w.t)
	for _, name := range []string{"all", lineDevice} { // the packets come back through another device than their senders'
		Must(w.t, os.WriteFile("/proc/sys/net/ipv4/conf/"+name+"/rp_filter", []byte("0"), 0))
	}
	w.ip("link set %s up txqueuelen %d\nroute add default dev %[1]s table 150", lineDevice, linePackets)
	rules := []string{"rule add pref 110 iif " + lineDevice + " lookup main"}
	for _, x := range a {
		for _, y := range b {
			rules = append(rules, fmt.Sprintf("rule add pref 120 from %s to %s lookup 150", x.IP, y.IP),
				fmt.Sprintf("rule add pref 120 from %s to %s lookup 150", y.IP, x.IP))
		}
	}
	w.apply(rules)

	var running sync.WaitGroup
	ways := map[bool]chan linePacket{true: make(chan linePacket, linePackets), false: make(chan linePacket, linePackets)}
	for _, way := range ways {
		running.Go(func() {
			for p := range way {
				time.Sleep(time.Until(p.due))
				_, _ = device.Write(p.bytes) // a line may lose packets
			}
		})
	}
	running.Go(func() { l.read(device, a, ways) })
	w.t.Cleanup(func() {
		_ = device.Close() // it only ends the goroutines
		running.Wait()
	})
}

// read puts each packet on its way, by whether it comes from a, until the device is closed.
func (l *Line) read(device *os.File, a []*Node, ways map[bool]chan linePacket) {
	defer close(ways[true])
	defer close(ways[false])
	const sourceAt = 12 // in the header of IPv4
	free, buf := map[bool]time.Time{}, make([]byte, 1<<16)
	for {
		size, err := device.Read(buf)
		if err != nil {
			return
		}
		source, sent := netip.AddrFrom4([4]byte(buf[sourceAt:])).String(), time.Now()
		fromA := slices.ContainsFunc(a, func(n *Node) bool { return n.IP == source })
		if rate := l.rate.Load(); rate > 0 {
			wait := max(free[fromA].Sub(sent), 0)
			if wait > lineBuffer {
				continue
			}
			sent = sent.Add(wait + time.Duration(size)*time.Second/time.Duration(rate))
			free[fromA] = sent
		}
		select {
		case ways[fromA] <- linePacket{slices.Clone(buf[:size]), sent.Add(l.oneWay)}:
		default:
		}
	}
}

func openTUN(t testing.TB) *os.File {
	fd, err := unix.Open("/dev/net/tun", unix.O_RDWR|unix.O_NONBLOCK|unix.O_CLOEXEC, 0)
	if err != nil {
		Missing(t, "/dev/net/tun")
	}
	request, err := unix.NewIfreq(lineDevice)
	Must(t, err)
	request.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
	Must(t, unix.IoctlIfreq(fd, unix.TUNSETIFF, request))
	return os.NewFile(uintptr(fd), lineDevice)
}
