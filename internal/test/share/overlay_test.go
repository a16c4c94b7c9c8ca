//go:build blackbox && linux

package share

import (
	"cmp"
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/test/harness"
)

// A sample's stack begins with one false frame for its goroutine, and two frames for each mutex: a false frame, and the caller of Lock.
// The address of a false frame is a tag plus a number.
const (
	goroutineTag = 0x7a << 56
	mutexTag     = 0x7b << 56
)

// recorder becomes a file of package runtime. The profiler's signal can interrupt it anywhere, so each change ends with one store.
// A mutex that another goroutine unlocks would count for too long, and a goroutine's seventh mutex does not count.
const recorder = `package runtime

import "unsafe"

type serialState struct {
	alias uintptr
	held  [6]struct{ mutex, caller uintptr }
}

func SerialHold(mutex any, caller uintptr) {
	held := &getg().serial.held
	for i := range held {
		if held[i].mutex == 0 {
			held[i].caller = caller
			held[i].mutex = uintptr(efaceOf(&mutex).data)
			return
		}
	}
}

func SerialRelease(mutex any) {
	held := &getg().serial.held
	for i := range held {
		if held[i].mutex == uintptr(efaceOf(&mutex).data) {
			held[i].mutex = 0
			return
		}
	}
}

func SerialAlias(pointer any) { getg().serial.alias = uintptr(efaceOf(&pointer).data) }

//go:nowritebarrierrec
func serialSample(gp *g, labels *unsafe.Pointer, stack []uintptr) {
	var frames [maxCPUProfStack + 16]uintptr
	n := 0
	if gp != nil && gp.m != nil && gp.m.curg != nil {
		s := &gp.m.curg.serial
		frames[0], n = %#x+max(s.alias, uintptr(gp.m.curg.goid)), 1
		for _, h := range s.held {
			if h.mutex != 0 {
				frames[n], frames[n+1] = %#x+h.mutex, h.caller
				n += 2
			}
		}
	}
	cpuprof.add(labels, frames[:n+copy(frames[n:], stack)])
}
`

// edits returns pairs of old and new texts for each file.
func edits(goSource, checkout string) map[string][]string {
	const hold = "runtime.SerialHold(m, sys.GetCallerPC())"
	return map[string][]string{
		goSource + "/runtime/runtime2.go": {"valgrindStackID uintptr", "valgrindStackID uintptr; serial serialState"},
		goSource + "/runtime/proc.go": {
			"cpuprof.add(tagPtr, stk[:n])", "serialSample(gp, tagPtr, stk[:n])",
			"gp.labels = nil", "gp.labels = nil; gp.serial = serialState{}",
		},
		goSource + "/runtime/pprof/pprof.go": {"const hz = 100", "const hz = 250"},
		goSource + "/sync/mutex.go": {
			"\npackage sync", "\npackage sync; import (\"runtime\"; \"internal/runtime/sys\")",
			"m.mu.Lock()", "m.mu.Lock(); " + hold,
			"return m.mu.TryLock()", "ok := m.mu.TryLock(); if ok { " + hold + " }; return ok",
			"m.mu.Unlock()", "runtime.SerialRelease(m); m.mu.Unlock()",
		},
		// The goroutines that continue a detached reader count as that reader.
		checkout + "/cluster/peer/feed.go": {
			"package peer", "package peer; import \"runtime\"",
			"detached := false", "detached := false; runtime.SerialAlias(ended)",
		},
		// This lock is never released, and keeps nobody waiting.
		checkout + "/engine/lookup/tables.go": {
			"package lookup", "package lookup; import serial \"runtime\"",
			"old.readers.Lock()", "old.readers.Lock(); serial.SerialRelease(&old.readers)",
		},
		// A flag, and not a mutex, lets only one goroutine lead a commit.
		checkout + "/engine/group.go": {
			"err := g.lead()", "pc, _, _, _ := runtime.Caller(0); runtime.SerialHold(&g.leading, pc); err := g.lead(); runtime.SerialRelease(&g.leading)",
		},
	}
}

// instrumentedBinary returns a build of rondo whose CPU profiles have the false frames.
func instrumentedBinary(t *testing.T) string {
	dir := t.TempDir()
	binary := cmp.Or(os.Getenv("SHARE_BIN"), dir+"/rondo")
	if _, err := os.Stat(binary); err == nil {
		return binary
	}
	goRoot, err := exec.Command("go", "env", "GOROOT").Output()
	harness.Must(t, err)
	goSource := strings.TrimSpace(string(goRoot)) + "/src"
	checkout, err := filepath.Abs("../../..")
	harness.Must(t, err)

	replacements := map[string]string{}
	replace := func(path, text string) {
		replacements[path] = filepath.Join(dir, filepath.Base(path))
		harness.Must(t, os.WriteFile(replacements[path], []byte(text), 0o600))
	}
	replace(goSource+"/runtime/serial.go", fmt.Sprintf(recorder, uint64(goroutineTag), uint64(mutexTag)))
	for path, pairs := range edits(goSource, checkout) {
		text, err := os.ReadFile(path)
		harness.Must(t, err)
		for i := 0; i < len(pairs); i += 2 {
			if strings.Count(string(text), pairs[i]) != 1 {
				t.Fatalf("%s no longer has %q exactly once: adapt the function edits", path, pairs[i])
			}
		}
		replace(path, strings.NewReplacer(pairs...).Replace(string(text)))
	}
	overlay, err := json.Marshal(map[string]any{"Replace": replacements})
	harness.Must(t, err)
	harness.Must(t, os.WriteFile(dir+"/overlay.json", overlay, 0o600))
	t.Log("building the instrumented binary")
	_, err = harness.Build(dir, "-overlay", dir+"/overlay.json", "-tags=", "-o", binary)
	harness.Must(t, err)
	return binary
}
