//go:build blackbox

package packages

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func debianRoot() string { return cmp.Or(os.Getenv("PACKAGES_ROOT"), checkout("bin/debian")) }

// bootstrap makes a minimal Debian of this machine's release in root, unless it is there or debootstrap is missing.
func bootstrap(root string) error {
	if _, err := os.Stat(root); err == nil {
		return nil
	}
	if _, err := exec.LookPath("debootstrap"); errors.Is(err, exec.ErrNotFound) {
		return nil // the tests that need the root say so
	}
	// The root appears under its name only when it is complete.
	const script = `. /etc/os-release
mirror=${PACKAGES_MIRROR:-$(apt-get indextargets --format '$(REPO_URI)' 'Origin: Debian' "Codename: $VERSION_CODENAME" | head -n 1)}
if [ -z "$mirror" ]; then echo "apt knows no mirror of Debian: run apt-get update, or set PACKAGES_MIRROR"; exit 1; fi
rm -rf --one-file-system "$1.new"
unshare --mount debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,redis-tools,rpm "$VERSION_CODENAME" "$1.new" "$mirror"
mv "$1.new" "$1"`
	if out, err := exec.Command("sh", "-ec", script, "sh", root).CombinedOutput(); err != nil {
		return fmt.Errorf("debootstrap: %w\n%s", err, out)
	}
	return nil
}

// machine is a clean Debian that runs systemd, with a private network. The packages are in its directory /dist.
type machine struct {
	t    *testing.T
	init string // the process id of its systemd
}

func boot(t *testing.T) *machine {
	needFullRun(t, "systemd-nspawn", "nsenter")
	if _, err := os.Stat(debianRoot()); err != nil {
		harness.Missing(t, "debootstrap")
	}
	// The changes go to a layer of their own, so the root stays clean.
	dir := t.TempDir()
	run(t, "sh", "-ec", `cd "$1"; mkdir upper work merged; mount -t overlay -o "lowerdir=$2,upperdir=$1/upper,workdir=$1/work" none merged`, "sh", dir, debianRoot())
	t.Cleanup(func() { run(t, "umount", dir+"/merged") })
	write(t, dir+"/merged/etc/apt/apt.conf.d/offline", `APT::Install-Recommends "false";`)
	group, err := os.MkdirTemp("/sys/fs/cgroup", "rondo-test-")
	must(t, err)
	t.Cleanup(func() { eventually(t, "find", group, "-depth", "-type", "d", "-delete") })

	nspawn := background(t, "systemd-nspawn", exec.Command("sh", "-ec", `echo $$ >"$0/cgroup.procs"; exec "$@"`, group,
		"systemd-nspawn", "--boot", "--directory", dir+"/merged", "--machine", filepath.Base(group), "--bind-ro", os.Getenv("PACKAGES_DIST")+":/dist",
		"--private-network", "--register=no", "--keep-unit", "--link-journal=no", "--console=pipe"))
	t.Cleanup(func() { nspawn.stop(syscall.SIGTERM) })
	m := &machine{t: t, init: eventually(t, "pgrep", "--parent", strconv.Itoa(nspawn.cmd.Process.Pid), "--exact", "systemd")}
	m.await("systemctl is-active multi-user.target")
	t.Cleanup(func() {
		if t.Failed() {
			t.Log(m.sh("journalctl --no-pager --lines 40 --unit rondo"))
		}
	})
	return m
}

// command returns the arguments that run a script as the machine's root. The manual's commands work in it as they are.
func (m *machine) command(script string) []string {
	return []string{"nsenter", "--target", m.init, "--mount", "--pid", "--net", "--uts", "--ipc", "--root", "--wd",
		"env", "-i", "PATH=/usr/local/bin:/usr/sbin:/usr/bin", "bash", "-eo", "pipefail", "-c", `exec 2>&1; sudo() { "$@"; }; ` + script}
}

func (m *machine) sh(script string) string {
	m.t.Helper()
	return run(m.t, m.command(script)...)
}

func (m *machine) await(script string) {
	m.t.Helper()
	eventually(m.t, m.command(script)...)
}

// expect runs a script whose output must contain a text.
func (m *machine) expect(script, want string) {
	m.t.Helper()
	if got := m.sh(script); !strings.Contains(got, want) {
		m.t.Fatalf("%s printed:\n%s\nwant %q in it", script, got, want)
	}
}
