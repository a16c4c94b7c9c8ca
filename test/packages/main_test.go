//go:build blackbox

package packages

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const (
	// apartVariable tells the test that it runs in its own namespaces.
	apartVariable = "PACKAGES_APART"
	// binaryVariable names a binary to use in place of the packages.
	binaryVariable = "PACKAGES_BINARY"
	// runWithin limits a command, which may compile Rondo. happenWithin limits the wait for a state.
	runWithin    = 15 * time.Minute
	happenWithin = 3 * time.Minute
)

func TestMain(m *testing.M) {
	flag.Parse()
	if testing.Short() || os.Getuid() != 0 || os.Getenv(apartVariable) != "" {
		os.Exit(m.Run())
	}
	if err := runApart(); err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

// runApart does all that needs the network, and then runs this test binary again in new namespaces.
func runApart() error {
	temp, err := os.MkdirTemp("", "rondo-packages-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(temp) }() // a left-over is no failure of the tests
	dist := cmp.Or(os.Getenv("PACKAGES_DIST"), temp+"/dist")
	if os.Getenv(binaryVariable) == "" {
		if err := errors.Join(buildPackages(dist), addLastRelease(dist, temp), bootstrap(debianRoot())); err != nil {
			return err
		}
	}
	const setUp = `mount -t proc none /proc; mount -t sysfs none /sys; mount -t cgroup2 none /sys/fs/cgroup; mount -t tmpfs none /run
ip link set lo up
"$@"`
	cmd := exec.Command("unshare", append([]string{"--mount", "--net", "--cgroup", "--pid", "--fork", "--kill-child", "sh", "-ec", setUp, "sh"}, os.Args...)...)
	cmd.Env = append(os.Environ(), apartVariable+"=1", "PACKAGES_DIST="+dist)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	return cmd.Run()
}

// nextVersion is later than that of any checkout.
const nextVersion = "999.0.0~rc.1"

// buildPackages builds the checkout's packages into dist/now, and those to upgrade to into dist/next.
func buildPackages(dist string) error {
	if _, err := os.Stat(dist + "/next/SHA256SUMS"); err == nil {
		return nil
	}
	for _, variables := range [][]string{{"DIST=" + dist + "/now"}, {"DIST=" + dist + "/next", "ARCHES=" + runtime.GOARCH, "VERSION=" + nextVersion}} {
		if out, err := exec.Command("make", append([]string{"-C", checkout(""), "package"}, variables...)...).CombinedOutput(); err != nil {
			return fmt.Errorf("make package: %w\n%s", err, out)
		}
	}
	return nil
}

// addLastRelease copies the binary of the last release to dist/released.
func addLastRelease(dist, temp string) error {
	binary, err := harness.BuildLastRelease(temp)
	if err != nil {
		return err
	}
	return exec.Command("install", "-D", binary, dist+"/released/rondo").Run()
}

// needFullRun skips a test that needs the packages, the namespaces or a missing program.
func needFullRun(t *testing.T, programs ...string) {
	t.Helper()
	if testing.Short() {
		t.Skip("make test-packages runs this test")
	}
	if os.Getenv(apartVariable) == "" {
		harness.Missing(t, "a way to make namespaces (run the test as root)")
	}
	for _, name := range programs {
		harness.Tool(t, name)
	}
}

// checkout returns the absolute path of a file of the repository.
func checkout(path string) string {
	abs, _ := filepath.Abs(filepath.Join("../..", path)) // it fails only without a working directory
	return abs
}

// built returns the one package that matches a pattern, such as now/*.deb.
func built(t *testing.T, pattern string) string {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(os.Getenv("PACKAGES_DIST"), pattern))
	if err != nil || len(files) != 1 {
		t.Fatalf("%s matches %q (%v)", pattern, files, err)
	}
	return files[0]
}

// unpack unpacks the .tar.gz of an architecture, and returns its directory.
func unpack(t *testing.T, arch string) string {
	t.Helper()
	dir := t.TempDir()
	run(t, "tar", "-xzf", built(t, "now/*-linux-"+arch+".tar.gz"), "--strip-components=1", "-C", dir)
	return dir
}

// try runs a program, and returns its standard output. The error has the program's whole output.
func try(argv ...string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), runWithin)
	defer cancel()
	cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
	var out, complaints bytes.Buffer
	cmd.Stdout, cmd.Stderr, cmd.WaitDelay = &out, &complaints, time.Second
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", strings.Join(argv, " "), err, &out, &complaints)
	}
	return strings.TrimSpace(out.String()), err
}

func run(t *testing.T, argv ...string) string {
	t.Helper()
	out, err := try(argv...)
	must(t, err)
	return out
}

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func read(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(path)
	must(t, err)
	return string(b)
}

func write(t *testing.T, path, text string) {
	t.Helper()
	must(t, os.MkdirAll(filepath.Dir(path), 0o755))
	must(t, os.WriteFile(path, []byte(text), 0o644))
}

// eventually waits until a program succeeds, and returns its output.
func eventually(t *testing.T, argv ...string) string {
	t.Helper()
	tick := time.NewTicker(300 * time.Millisecond)
	defer tick.Stop()
	for deadline := time.Now().Add(happenWithin); ; <-tick.C {
		out, err := try(argv...)
		if err == nil {
			return out
		}
		if time.Now().After(deadline) {
			t.Fatal(err)
		}
	}
}

// daemon is a program that runs in the background until the test ends.
type daemon struct {
	cmd    *exec.Cmd
	exited chan struct{}
	log    string // the file with its output
}

// background starts cmd. A test that fails shows the end of its output.
func background(t *testing.T, name string, cmd *exec.Cmd) *daemon {
	t.Helper()
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	cmd.Stdout, cmd.Stderr = log, log
	must(t, errors.Join(cmd.Start(), log.Close()))
	d := &daemon{cmd: cmd, exited: make(chan struct{}), log: log.Name()}
	go func() {
		_ = cmd.Wait() // stop returns the status
		close(d.exited)
	}()
	t.Cleanup(func() {
		d.stop(syscall.SIGKILL)
		if t.Failed() {
			t.Logf("output of %s:\n%s", name, run(t, "tail", "-n", "25", log.Name()))
		}
	})
	return d
}

// stop sends a signal, and returns the exit status; -1 if the program was killed.
func (d *daemon) stop(s syscall.Signal) int {
	_ = d.cmd.Process.Signal(s) // it may have exited
	late := time.AfterFunc(time.Minute, func() { _ = d.cmd.Process.Kill() })
	defer late.Stop()
	<-d.exited
	return d.cmd.ProcessState.ExitCode()
}

// block returns the first fenced block after a heading of a page in docs/ that contains a text.
func block(t *testing.T, page, heading, text string) string {
	t.Helper()
	_, section, _ := strings.Cut(read(t, checkout("docs/"+page)), "# "+heading+"\n")
	for i, part := range strings.Split(section, "```") {
		if _, body, _ := strings.Cut(part, "\n"); i%2 == 1 && strings.Contains(body, text) {
			return body
		}
	}
	t.Fatalf("%s has no block with %q under %q", page, text, heading)
	return ""
}
