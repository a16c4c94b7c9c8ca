//go:build blackbox && linux

package sick

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// fault is one kind of sickness. begin returns the function that ends it.
type fault struct {
	name, cause string
	mount       func(t *testing.T, dir string)
	begin       func(t *testing.T, n *harness.Node, mount string) (end func())
	stores      bool // the node still stores writes, so ALL must work
}

func faults() []fault {
	return []fault{
		{name: "below-reserve", cause: "disk-full", mount: mountTmpfs, begin: fill(40 << 20)},
		{name: "zero-bytes", cause: "disk-full", mount: mountTmpfs, begin: fill(0)},
		{name: "slow-disk", cause: "disk-slow", mount: mountExt4, stores: true, begin: func(t *testing.T, _ *harness.Node, mount string) func() {
			return stutter(func() { freeze(t, mount, "--freeze") }, func() { freeze(t, mount, "--unfreeze") }, 200*time.Millisecond, 0)
		}},
		{name: "hanging-disk", cause: "disk-hanging", mount: mountExt4, begin: func(t *testing.T, _ *harness.Node, mount string) func() {
			freeze(t, mount, "--freeze")
			return func() { freeze(t, mount, "--unfreeze") }
		}},
		{name: "little-cpu", cause: "cpu-starved", mount: mountTmpfs, stores: true, begin: func(_ *testing.T, n *harness.Node, _ string) func() {
			return stutter(func() { n.Signal(syscall.SIGSTOP) }, func() { n.Signal(syscall.SIGCONT) }, 300*time.Millisecond, 50*time.Millisecond)
		}},
	}
}

func mountTmpfs(t *testing.T, dir string) { mount(t, dir, "-t", "tmpfs", "-o", "size=400m", "tmpfs") }

// mountExt4 keeps its image in memory, so that the machine's own disk adds no delay.
func mountExt4(t *testing.T, dir string) {
	memory := t.TempDir()
	mountTmpfs(t, memory)
	image := filepath.Join(memory, "image")
	harness.Must(t, exec.CommandContext(t.Context(), harness.Tool(t, "mkfs.ext4"), "-q", image, "390m").Run())
	mount(t, dir, "-o", "loop", image)
}

func mount(t *testing.T, dir string, args ...string) {
	if out, err := exec.CommandContext(t.Context(), "mount", append(args, dir)...).CombinedOutput(); err != nil {
		harness.Missing(t, "the right to mount a file system: "+string(out))
	}
	t.Cleanup(func() { harness.Must(t, syscall.Unmount(dir, syscall.MNT_DETACH)) })
}

// freeze must also thaw after the test's context has ended.
func freeze(t *testing.T, mount, flag string) {
	if out, err := exec.CommandContext(context.WithoutCancel(t.Context()), "fsfreeze", flag, mount).CombinedOutput(); err != nil {
		t.Errorf("fsfreeze %s: %v: %s", flag, err, out)
	}
}

// fill takes all space except some bytes, as another program would.
func fill(leave int64) func(*testing.T, *harness.Node, string) func() {
	return func(t *testing.T, _ *harness.Node, mount string) func() {
		f, err := os.Create(filepath.Join(mount, "other"))
		harness.Must(t, err)
		for size := int64(0); ; { // in steps, since the node writes too
			var fs syscall.Statfs_t
			harness.Must(t, syscall.Statfs(mount, &fs))
			step := min(int64(fs.Bavail)*fs.Bsize-leave, 8<<20)
			if step <= 0 {
				break
			}
			if err := syscall.Fallocate(int(f.Fd()), 0, size, step); err == nil {
				size += step
			}
		}
		harness.Must(t, f.Close())
		return func() { harness.Must(t, os.Remove(f.Name())) }
	}
}

// stutter stops and resumes something until end is called.
func stutter(stop, resume func(), stopped, running time.Duration) (end func()) {
	ended := make(chan struct{})
	var loop sync.WaitGroup
	loop.Go(func() {
		for {
			stop()
			time.Sleep(stopped)
			resume()
			select {
			case <-ended:
				return
			case <-time.After(running):
			}
		}
	})
	return func() {
		close(ended)
		loop.Wait()
	}
}
