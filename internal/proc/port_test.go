package proc

import (
	"fmt"
	"io"
	"net"
	"net/netip"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
)

func mustReserve(t *testing.T) *Ports {
	t.Helper()
	p, err := ReservePorts()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Release)
	return p
}

func TestBlocksAreDisjointAndBelowTheKernelsPorts(t *testing.T) {
	owners := map[string]int{}
	for first := firstBlock; first < firstBlock+blocks; first++ {
		p := Ports{First: first}
		for _, addr := range append(p.Addrs(), p.Addr(lockDistance)) {
			if other, taken := owners[addr]; taken {
				t.Fatalf("the blocks %d and %d both have %s", other, first, addr)
			}
			owners[addr] = first
			if netip.MustParseAddrPort(addr).Port() >= 32768 {
				t.Fatalf("an outgoing connection may take %s of block %d", addr, first)
			}
		}
	}
}

// No server listens on the reserved ports, as before its start and during a restart.
func TestAnotherProcessCannotTakeReservedPorts(t *testing.T) {
	const variable = "RESERVED_BLOCK"
	if first, err := strconv.Atoi(os.Getenv(variable)); err == nil {
		if ReservePortsAt(first) != nil {
			t.Fatal("took the block")
		}
		fmt.Println("refused")
		return
	}
	p := mustReserve(t)
	cmd := exec.Command(os.Args[0], "-test.run=^"+t.Name()+"$")
	cmd.Env = append(os.Environ(), fmt.Sprint(variable, "=", p.First))
	if out, err := cmd.CombinedOutput(); err != nil || !strings.HasPrefix(string(out), "refused\n") {
		t.Errorf("the other process: %v: %s", err, out)
	}
	if !p.free() {
		t.Error("the owner cannot bind its ports")
	}
}

// Without reservations, 200 random choices of 768 blocks would all but certainly have a block twice.
func TestReservationsDoNotOverlap(t *testing.T) {
	seen := map[int]bool{}
	for range 200 {
		first := mustReserve(t).First
		if seen[first] {
			t.Fatalf("block %d was reserved twice", first)
		}
		seen[first] = true
	}
}

func TestBlockWithAPortInUseIsRefused(t *testing.T) {
	for name, bind := range map[string]func(*Ports) (io.Closer, error){
		"tcp": func(p *Ports) (io.Closer, error) { return net.Listen("tcp", p.Addr(AdminDistance)) },
		"udp": func(p *Ports) (io.Closer, error) { return net.ListenPacket("udp", p.Addr(GossipDistance)) },
	} {
		p := mustReserve(t)
		socket, err := bind(p)
		if err != nil {
			t.Fatal(err)
		}
		p.Release()
		if ReservePortsAt(p.First) != nil {
			t.Errorf("a block was reserved although a %s socket has one of its ports", name)
		}
		_ = socket.Close()
	}
}
