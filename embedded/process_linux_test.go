package embedded_test

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"regexp"
	"runtime"
	"runtime/debug"
	"runtime/metrics"
	"runtime/pprof"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/admin/usage"
	"github.com/rondokv/rondo/embedded"
	"github.com/rondokv/rondo/embedded/rondotest"
	"github.com/rondokv/rondo/engine"
	"github.com/rondokv/rondo/test/harness"
)

// These tests look at the whole process, so no test of this package is parallel.

func readProc(name string) string { return string(must(os.ReadFile("/proc/self/" + name))) }

func processSettings() string {
	runtime.GC() // rondo server adjusts its settings after each collection
	gc := []metrics.Sample{{Name: "/gc/gogc:percent"}, {Name: "/gc/gomemlimit:bytes"}}
	metrics.Read(gc)
	return fmt.Sprintln(gc, runtime.GOMAXPROCS(0), fmt.Sprintf("%p %p", slog.Default(), log.Writer()), readProc("limits"),
		regexp.MustCompile(`(SigIgn|SigCgt|Umask).*`).FindAllString(readProc("status"), -1))
}

// settingsAtStart is read before any test has started a node.
var settingsAtStart = processSettings()

func TestProcessIsUnchanged(t *testing.T) {
	rondotest.Start(t, 1, nil)
	if now := processSettings(); now != settingsAtStart {
		t.Errorf("before:\n%s\nnow:\n%s", settingsAtStart, now)
	}
	if _, pattern := http.DefaultServeMux.Handler(httptest.NewRequest(http.MethodGet, "/debug/pprof/", nil)); pattern != "" {
		t.Error("the program serves its profiles: a package imports net/http/pprof")
	}
}

type resources struct {
	goroutines, files int
	offHeapKB         int // the mappings of package offheap, which alone asks for huge pages
}

func usedResources() resources {
	r := resources{goroutines: runtime.NumGoroutine(), files: len(must(os.ReadDir("/proc/self/fd")))}
	size := 0
	for line := range strings.Lines(readProc("smaps")) {
		switch fields := strings.Fields(line); {
		case fields[0] == "Size:":
			size = must(strconv.Atoi(fields[1]))
		case fields[0] == "VmFlags:" && strings.Contains(line, " hg"):
			r.offHeapKB += size
		}
	}
	return r
}

// expectReleased waits, because the goroutines of libraries end a little after Close.
func expectReleased(t *testing.T, before resources) {
	t.Helper()
	for deadline := time.Now().Add(time.Minute); ; <-time.After(20 * time.Millisecond) {
		now := usedResources()
		if now.goroutines <= before.goroutines && now.files <= before.files && now.offHeapKB <= before.offHeapKB {
			return
		}
		if time.Now().After(deadline) {
			_ = pprof.Lookup("goroutine").WriteTo(t.Output(), 1) // the test fails anyway
			t.Fatalf("before %+v, now %+v", before, now)
		}
	}
}

// work writes, and leaves a subscriber and a blocked client behind.
func work(t *testing.T, addr string) {
	harness.Dial(t, addr).Do("SUBSCRIBE", "news")
	must(harness.Dial(t, addr).Write([]byte("BLPOP nothing 0\r\n")))
	const script = "for i = 1, 500 do redis.call('HSET', KEYS[1], i, ('x'):rep(1000)) end return #redis.call('HVALS', KEYS[1])"
	if got := harness.Dial(t, addr).Do("EVAL", script, "1", "hash"); !strings.HasPrefix(got, ":500") {
		t.Fatal(got)
	}
}

// STARTS sets the number of rounds.
func TestNothingLeaks(t *testing.T) {
	rounds := must(strconv.Atoi(cmp.Or(os.Getenv("STARTS"), "1")))
	silent := must(net.ListenPacket("udp", "127.0.0.1:0")) // also makes the runtime open the files of its poller
	defer silent.Close()
	config := embedded.Config{Dir: t.TempDir(), Settings: patient(nil)}
	defer debug.SetGCPercent(debug.SetGCPercent(-1)) // a collection would close leaked files
	// Without a heap goal, the next collection gives the runtime's own tables huge pages. They would look like a node's memory.
	runtime.GC()
	before := usedResources()
	var early int64
	for round := 1; round <= rounds && !t.Failed(); round++ {
		t.Run("standalone", func(t *testing.T) {
			n := must(embedded.Start(t.Context(), config))
			defer closeNode(t, n)
			work(t, n.Addr())
			if _, err := embedded.Start(t.Context(), config); !errors.Is(err, engine.ErrLocked) {
				t.Errorf("a second node in the directory: %v", err)
			}
			if round == 1 {
				t.Logf("before %+v, with a node %+v", before, usedResources())
			}
		})
		if round%10 == 1 {
			t.Run("cancelled start", cancelStart)
			t.Run("cluster", func(t *testing.T) {
				c := rondotest.Start(t, 3, patient(settings{"log.level": "error"}))
				work(t, c.Addr(0))
				c.Kill(t, 0)
				c.Stop(t, 1)
			})
		}
		expectReleased(t, before)
		debug.FreeOSMemory()
		if round%20 == 0 { // C's allocator has reached its size
			now := usage.Resident() >> 20
			early = cmp.Or(early, now)
			t.Logf("round %d: %+v, %d MB resident", round, usedResources(), now)
			if now > early+48 {
				t.Errorf("the process has grown from %d MB", early)
			}
		}
	}
}

// cancelStart gives up on a node whose cluster never answers.
func cancelStart(t *testing.T) {
	silent := must(net.Listen("tcp", "127.0.0.1:0"))
	defer silent.Close()
	ctx, cancel := context.WithCancel(t.Context())
	go func() {
		for c, err := silent.Accept(); err == nil; c, err = silent.Accept() {
			cancel()
			c.Close()
		}
	}()
	if _, err := embedded.Start(ctx, embedded.Config{Dir: t.TempDir(), Settings: settings{"join": silent.Addr().String()}}); !errors.Is(err, context.Canceled) {
		t.Errorf("Start: %v", err)
	}
}

func TestFailedDiskStopsOnlyTheNode(t *testing.T) {
	config := embedded.Config{Dir: t.TempDir(), Settings: patient(settings{"durability": "always"})}
	n := must(embedded.Start(t.Context(), config))
	c := harness.Dial(t, n.Addr())
	readOnly := must(os.Open(os.DevNull))
	defer readOnly.Close()
	for _, fd := range must(os.ReadDir("/proc/self/fd")) {
		if path, _ := os.Readlink("/proc/self/fd/" + fd.Name()); strings.HasPrefix(path, config.Dir) && strings.HasSuffix(path, ".log") {
			must(0, syscall.Dup3(int(readOnly.Fd()), must(strconv.Atoi(fd.Name())), 0))
		}
	}
	_ = c.Send([]byte("SET k v\r\n")) // a write in the background may have stopped the node already
	if reply, _ := c.Receive(); strings.HasPrefix(string(reply), "+OK") {
		t.Fatal("the write was acknowledged")
	}
	<-n.Done()
	if err := n.Close(); !errors.Is(err, engine.ErrFatal) {
		t.Errorf("Close: %v", err)
	}
	if _, err := embedded.Start(t.Context(), config); !errors.Is(err, engine.ErrLocked) {
		t.Errorf("a new node beside the failed store: %v", err)
	}
	if reply, err := c.Receive(); err == nil || errors.Is(err, os.ErrDeadlineExceeded) {
		t.Errorf("the connection is open: %q, %v", reply, err)
	}
}
