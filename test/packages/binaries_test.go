//go:build blackbox

package packages

import (
	"debug/elf"
	"fmt"
	"os"
	"runtime"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// serveRing writes keys to a ring of three nodes, stops one node, and reads the keys from another.
func serveRing(t *testing.T, binary string) {
	t.Chdir(t.TempDir())
	ring := harness.StartRing(t, 3, harness.Options{Binary: binary})
	first, last := harness.Dial(t, ring.Nodes[0].Forward), harness.Dial(t, ring.Nodes[2].Forward)
	for i := range 100 {
		if reply := first.Do("SET", fmt.Sprint("key", i), "value"); reply != "+OK\r\n" {
			t.Fatalf("SET: %q", reply)
		}
	}
	ring.Nodes[0].Stop()
	for i := range 100 {
		if reply := last.Do("GET", fmt.Sprint("key", i)); reply != "$5\r\nvalue\r\n" {
			t.Fatalf("GET: %q", reply)
		}
	}
}

func TestTarballServesARing(t *testing.T) {
	needFullRun(t)
	binary := unpack(t, runtime.GOARCH) + "/bin/rondo"
	f, err := elf.Open(binary)
	must(t, err)
	if f.Section(".interp") != nil {
		t.Error("the binary needs a dynamic linker")
	}
	must(t, f.Close())
	if settings := run(t, "go", "version", "-m", binary); !strings.Contains(settings, "CGO_ENABLED=1") {
		t.Errorf("the binary is built without cgo:\n%s", settings)
	}
	serveRing(t, binary)
}

func TestGoInstallServesARing(t *testing.T) {
	needFullRun(t)
	dir := t.TempDir()
	run(t, "git", "init", "--quiet", "--bare", "--initial-branch=main", dir+"/rondo.git")
	run(t, "git", "-C", checkout(""), "push", "--quiet", dir+"/rondo.git", "HEAD:refs/heads/main")
	// The other modules come from this machine's cache, and nothing is added to it.
	run(t, "env", "--chdir="+dir, "GOBIN="+dir, "GOMODCACHE="+dir+"/modules", "GOFLAGS=-trimpath -modcacherw", "GOSUMDB=off",
		"GOPROXY=file://"+run(t, "go", "env", "GOMODCACHE")+"/cache/download", "GIT_CONFIG_GLOBAL="+dir+"/gitconfig",
		"sh", "-ec", strings.ReplaceAll(block(t, "install.md", "With go install", "insteadOf"), "/srv/git/rondo.git", dir+"/rondo.git"))
	t.Log(run(t, dir+"/rondo", "--version"))
	serveRing(t, dir+"/rondo")
}

func TestOtherArchitecture(t *testing.T) {
	arch, qemu := "arm64", "qemu-aarch64"
	if runtime.GOARCH == arch {
		arch, qemu = "amd64", "qemu-x86_64"
	}
	needFullRun(t, qemu)
	dir := unpack(t, arch)
	write(t, dir+"/emulated", "#!/bin/sh\nexec "+qemu+" "+dir+"/bin/rondo \"$@\"\n")
	must(t, os.Chmod(dir+"/emulated", 0o755))
	if version := run(t, dir+"/emulated", "--version"); !strings.Contains(version, "linux/"+arch) {
		t.Errorf("the version is %s", version)
	}
	node := harness.StartRondo(t, harness.Options{Binary: dir + "/emulated"})
	if reply := harness.Dial(t, node.Clients).Do("SET", "key", "value"); reply != "+OK\r\n" {
		t.Errorf("SET: %q", reply)
	}
	node.Stop()
	node.Start()
	if reply := harness.Dial(t, node.Clients).Do("GET", "key"); reply != "$5\r\nvalue\r\n" {
		t.Errorf("GET: %q", reply)
	}
}
