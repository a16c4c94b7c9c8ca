package harness

import (
	"cmp"
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/bench/delay"
)

// apartVariable tells a test that it runs in network and mount namespaces of its own.
const apartVariable = "HARNESS_APART"

// MainApart is like Main, but runs the tests in namespaces of their own, if the machine allows that. It also builds rondo with each
// of some build tags, unless the tag's variable names such a binary already.
func MainApart(m *testing.M, tagsByVariable map[string]string) int {
	if Apart() || !canMoveApart() {
		return Main(m)
	}
	env := append(os.Environ(), apartVariable+"=1")
	builds := map[string]string{binaryVariable: ""}
	maps.Copy(builds, tagsByVariable)
	for variable, tag := range builds { // before the move, which leaves the module proxy behind
		if os.Getenv(variable) != "" {
			continue
		}
		dir, err := os.MkdirTemp("", "rondo-bin-")
		if err != nil {
			return complain(err)
		}
		defer func() { _ = os.RemoveAll(dir) }() // a left-over is no failure of the tests
		binary, err := Build(dir, "-tags="+tag)
		if err != nil {
			return complain(err)
		}
		env = append(env, variable+"="+binary)
	}
	cmd := exec.Command(os.Args[0], os.Args[1:]...)
	cmd.Env, cmd.Stdin, cmd.Stdout, cmd.Stderr = env, os.Stdin, os.Stdout, os.Stderr
	cmd.SysProcAttr = newNamespaces()
	if err := cmd.Run(); cmd.ProcessState == nil {
		return complain(err)
	}
	return cmd.ProcessState.ExitCode()
}

func newNamespaces() *syscall.SysProcAttr {
	return &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Unshareflags: syscall.CLONE_NEWNS, Pdeathsig: syscall.SIGKILL}
}

// canMoveApart tries in new namespaces what the tests will need there.
func canMoveApart() bool {
	probe := exec.Command("sh", "-ec", `ip link add probe0 type veth peer name probe1
ip rule add pref 100 from 10.0.0.1 to 10.0.0.2 blackhole
ip rule add pref 99 from 10.0.0.1 to 10.0.0.2 ipproto tcp dport 1 lookup 99
echo 1 >/proc/sys/net/ipv4/ip_forward
mount -t tmpfs -o size=1m none /mnt
nsenter --version`)
	probe.SysProcAttr = newNamespaces()
	return os.Getuid() == 0 && probe.Run() == nil
}

// Apart reports whether MainApart has moved the tests into namespaces.
func Apart() bool { return os.Getenv(apartVariable) != "" }

// Network is the router between the hosts of one test. Such tests must not run in parallel.
type Network struct {
	t     testing.TB
	hosts int
}

// StartRingApart is like StartRing, but gives each node a host and a disk of 512 MiB. Without namespaces it calls Missing.
func StartRingApart(t testing.TB, size int, o Options) (*Ring, *Network) {
	t.Helper()
	return startRingApart(t, size, o, func(*Network, *Node) {})
}

// startRingApart calls placed for each node that has got its host, before any node runs.
func startRingApart(t testing.TB, size int, o Options, placed func(*Network, *Node)) (*Ring, *Network) {
	t.Helper()
	if !Apart() {
		Missing(t, "network namespaces (root, ip, nsenter)")
	}
	w := &Network{t: t}
	w.ip("link set lo up")
	Must(t, os.WriteFile("/proc/sys/net/ipv4/ip_forward", []byte("1"), 0))
	return startRing(t, size, o, func(n *Node) {
		n.IP, n.enter = w.AddHost()
		Must(t, os.Mkdir(n.Dir, 0o755))
		Must(t, syscall.Mount("none", n.Dir, "tmpfs", 0, "size=512m"))
		t.Cleanup(func() { _ = syscall.Unmount(n.Dir, syscall.MNT_DETACH) }) // it is gone with the test anyway
		placed(w, n)
	}), w
}

// AddHost makes a network namespace. It returns the host's address, and a command that runs another command there.
func (w *Network) AddHost() (ip string, enter []string) {
	holder := exec.Command("cat") // the namespace lives as long as this process
	holder.SysProcAttr = &syscall.SysProcAttr{Cloneflags: syscall.CLONE_NEWNET, Pdeathsig: syscall.SIGKILL}
	stdin, err := holder.StdinPipe()
	Must(w.t, err)
	Must(w.t, holder.Start())
	w.t.Cleanup(func() { _, _ = stdin.Close(), holder.Wait() })
	w.hosts++
	host, router := w.hosts, fmt.Sprintf("10.77.%d.1", w.hosts)
	ip, enter = fmt.Sprintf("10.77.%d.2", host), []string{"nsenter", fmt.Sprintf("--net=/proc/%d/ns/net", holder.Process.Pid), "--"}
	w.ip("link add n%d type veth peer name eth0 netns %d", host, holder.Process.Pid)
	w.t.Cleanup(func() { w.ip("link del n%d", host) })
	w.ip("addr add %s/24 dev n%d\nlink set n%[2]d up", router, host)
	w.batch(enter, "link set lo up", "addr add "+ip+"/24 dev eth0", "link set eth0 up", "route add default via "+router)
	return ip, enter
}

// UseOneAddress makes the test's connections to all present hosts come from one address, as if its clients were one machine.
func (w *Network) UseOneAddress() {
	for host := 1; host <= w.hosts; host++ {
		w.ip("route add 10.77.%d.2 dev n%[1]d src 10.77.1.1", host)
	}
}

// Cut silently drops the packets between two groups of nodes, until heal is called or the test ends.
func (w *Network) Cut(a, b []*Node) (heal func()) {
	return w.apply(slices.Concat(dropRules(a, b), dropRules(b, a)))
}

// Drop is like Cut, for one direction.
func (w *Network) Drop(from, to []*Node) (heal func()) { return w.apply(dropRules(from, to)) }

func dropRules(from, to []*Node) (rules []string) {
	for _, f := range from {
		for _, t := range to {
			rules = append(rules, fmt.Sprintf("rule add pref 100 from %s to %s blackhole", f.IP, t.IP))
		}
	}
	return rules
}

// Delay leads the peer connections between two groups of nodes through links, until heal is called or the test ends. heal closes links.
// The router takes the packets for its own, so no node needs to know. Present connections break, and are made again.
func (w *Network) Delay(a, b []*Node, links *delay.Network) (heal func()) {
	var rules []string
	for _, side := range [][2][]*Node{{a, b}, {b, a}} {
		for _, to := range side[1] {
			l, err := (&net.ListenConfig{Control: transparent}).Listen(w.t.Context(), "tcp", to.Peer)
			Must(w.t, err)
			links.Serve(l, to.Peer)
			_, port := HostPort(w.t, to.Peer)
			table := 200 + to.Number
			rules = append(rules, fmt.Sprintf("route add local %s dev lo table %d", to.IP, table))
			for _, from := range side[0] {
				rules = append(rules, fmt.Sprintf("rule add pref 100 from %s to %s ipproto tcp dport %d lookup %d", from.IP, to.IP, port, table))
			}
		}
	}
	undo := w.apply(rules)
	heal = func() {
		undo()
		links.Close()
	}
	w.t.Cleanup(heal)
	return heal
}

// transparent lets a socket listen at the address of another host.
func transparent(_, _ string, c syscall.RawConn) (err error) {
	failed := c.Control(func(fd uintptr) { err = syscall.SetsockoptInt(int(fd), syscall.SOL_IP, syscall.IP_TRANSPARENT, 1) })
	return cmp.Or(failed, err)
}

// apply adds rules and routes. They are deleted by undo, or at the end of the test, since the next test has the same router.
func (w *Network) apply(commands []string) (undo func()) {
	w.batch(nil, commands...)
	undo = sync.OnceFunc(func() {
		slices.Reverse(commands)
		w.batch(nil, strings.ReplaceAll(strings.Join(commands, "\n"), " add ", " del "))
	})
	w.t.Cleanup(undo)
	return undo
}

func (w *Network) ip(format string, args ...any) { w.batch(nil, fmt.Sprintf(format, args...)) }

// batch runs commands of ip on the router, or on the host that enter leads to.
func (w *Network) batch(enter []string, commands ...string) {
	argv := append(slices.Clone(enter), "ip", "-batch", "-")
	cmd := exec.Command(argv[0], argv[1:]...)
	cmd.Stdin = strings.NewReader(strings.Join(commands, "\n") + "\n")
	if out, err := cmd.CombinedOutput(); err != nil {
		w.t.Errorf("ip %q: %v\n%s", commands, err, out)
	}
}
