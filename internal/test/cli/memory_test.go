//go:build blackbox

package cli

import (
	"bufio"
	"fmt"
	"net"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/admin/adminapi"
)

const mib = 1 << 20

// A node under load keeps within memory.limit, even if the configured caches and the data are larger.
func TestMemoryLimit(t *testing.T) {
	if _, err := os.Stat("/proc/self/statm"); err != nil {
		t.Skip("the system does not tell what a process takes")
	}
	const limit, values, size = 192, 20_000, 32 << 10
	c := newCluster(t, 1, "--memory.limit", fmt.Sprint(limit, "mb"), "--cache.rows", "1gb", "--cache.blocks", "1gb", "--durability", "no")
	c.start(t, 0)
	c.ready(t, 0)
	conn, err := net.Dial("tcp", c.Nodes[0].Forward)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = conn.Close() }()
	value, replies := strings.Repeat("v", size), bufio.NewReader(conn)
	for i := range values {
		if _, err := fmt.Fprintf(conn, "*3\r\n$3\r\nSET\r\n$9\r\nkey:%05d\r\n$%d\r\n%s\r\n", i, size, value); err != nil {
			t.Fatal(err)
		}
		if line, err := replies.ReadString('\n'); err != nil || line != "+OK\r\n" {
			t.Fatal(line, err)
		}
	}
	resident := gaugeOf(t, c.Nodes[0].Admin, "rondo_memory_resident_bytes")
	if used := infoOf(t, c.Nodes[0].Forward, "used_memory"); resident > 1.2*limit*mib || used < 40*mib {
		t.Errorf("%.0f MiB are resident, %.0f used, at a limit of %d", resident/mib, used/mib, limit)
	}
	if log := c.log(t, 0); !strings.Contains(log, "the caches are made smaller, to fit memory.limit") {
		t.Errorf("it does not say that caches were made smaller:\n%s", log)
	}
}

// gaugeOf returns a metric without labels.
func gaugeOf(t *testing.T, admin, name string) float64 {
	t.Helper()
	page, err := adminapi.Client{Addr: admin}.Get(t.Context(), "/metrics")
	if err != nil {
		t.Fatal(err)
	}
	return numberAfter(t, string(page), "\n"+name+" ")
}

// infoOf returns a number from INFO.
func infoOf(t *testing.T, addr, name string) float64 {
	t.Helper()
	return numberAfter(t, sayAll(t, addr, "INFO memory"), "\n"+name+":")
}

func numberAfter(t *testing.T, text, name string) float64 {
	t.Helper()
	_, rest, _ := strings.Cut(text, name)
	line, _, _ := strings.Cut(rest, "\n")
	n, err := strconv.ParseFloat(strings.TrimSpace(line), 64)
	if err != nil {
		t.Fatalf("%q: %v", name, err)
	}
	return n
}
