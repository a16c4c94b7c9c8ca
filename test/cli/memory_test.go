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
	"time"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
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

// Clients that do not read their replies are evicted, and the node keeps within memory.limit with the default of maxmemory-clients.
func TestSlowReadersAreEvicted(t *testing.T) {
	if _, err := os.Stat("/proc/self/statm"); err != nil {
		t.Skip("the system does not tell what a process takes")
	}
	const limit, readers = 256, 60
	c := newCluster(t, 1, "--memory.limit", fmt.Sprint(limit, "mb"))
	c.start(t, 0)
	c.ready(t, 0)
	node := c.Nodes[0]
	healthy, mget := harness.Dial(t, node.Forward), []string{"MGET"}
	for i := range 50 {
		mget = append(mget, fmt.Sprint("page:", i))
		healthy.Do("SET", mget[i+1], strings.Repeat("v", 200_000))
	}
	for range readers {
		if err := harness.Dial(t, node.Forward).Send(harness.AppendCommand(nil, mget...)); err != nil {
			t.Fatal(err)
		}
	}
	tick := time.NewTicker(50 * time.Millisecond)
	defer tick.Stop()
	for began := time.Now(); numberAfter(t, healthy.Do("INFO", "stats"), "\nevicted_clients:") == 0; <-tick.C {
		if resident := gaugeOf(t, node.Admin, "rondo_memory_resident_bytes"); resident > 1.2*limit*mib || time.Since(began) > time.Minute {
			t.Fatalf("no client is evicted, and %.0f MiB are resident at a limit of %d", resident/mib, limit)
		}
	}
	if waiting := gaugeOf(t, node.Admin, "rondo_client_memory_waiting_clients"); waiting == 0 {
		t.Error("no client waits")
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
