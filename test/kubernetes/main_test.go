//go:build blackbox

package kubernetes

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/rondokv/rondo/internal/version"
	"github.com/rondokv/rondo/test/harness"
)

// stateVariable names the directory of the Kubernetes on which the tests run. testdata/machine sets it.
const stateVariable = "MACHINE_INSIDE"

// running has an element for each parallel scenario that has begun.
var running chan struct{} //lint:global all tests share one machine

func TestMain(m *testing.M) {
	flag.Parse()
	if os.Getenv(stateVariable) == "" && unmetRequirement() == "" {
		exitOn(runOnKubernetes())
		return
	}
	// Package testing resumes parallel tests in any order, so newScenario enforces -parallel instead.
	parallel := flag.Lookup("test.parallel").Value.(flag.Getter)
	running = make(chan struct{}, parallel.Get().(int))
	exitOn(parallel.Set("100"))
	m.Run()
}

func exitOn(err error) {
	if err != nil {
		fmt.Fprintln(os.Stderr, "FAIL:", err)
		os.Exit(1)
	}
}

// unmetRequirement returns what this machine lacks to run Kubernetes, or "".
func unmetRequirement() string {
	if os.Getuid() != 0 {
		return "a way to start Kubernetes (run the test as root)"
	}
	for _, controller := range []string{"cpu", "cpuacct", "memory", "systemd"} {
		if info, err := os.Lstat("/sys/fs/cgroup/" + controller); err != nil || !info.IsDir() {
			return "cgroup v1 with a hierarchy for each controller (the test cannot isolate Kubernetes under cgroup v2)"
		}
	}
	for _, program := range strings.Fields("kubelet kube-apiserver kubectl helm etcd coredns containerd runc iptables busybox /usr/lib/cni/bridge") {
		if _, err := exec.LookPath(program); err != nil {
			return program + " (run make kubernetes)"
		}
	}
	return ""
}

// runOnKubernetes does all that needs the network, and then runs this test binary again on a new Kubernetes.
func runOnKubernetes() error {
	state, err := os.MkdirTemp("", "rondo-kubernetes-")
	if err != nil {
		return err
	}
	fmt.Printf("To look inside: %s %s kubectl get pods -A\n", checkout("test/kubernetes/testdata/enter"), state)
	err = gatherPrograms(state)
	if err != nil {
		return errors.Join(err, os.RemoveAll(state))
	}
	args := []string{state, "env"}
	for _, name := range []string{"SEED", "AUTOSCALING_CHART", "WEED", "REQUIRE_TOOLS", "TMPDIR"} {
		args = append(args, name+"="+os.Getenv(name))
	}
	cmd := exec.Command("testdata/machine", append(args, os.Args...)...)
	cmd.Stdout, cmd.Stderr = os.Stdout, os.Stderr
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGTERM}
	err = cmd.Run()
	if err != nil {
		return fmt.Errorf("%w; the logs of Kubernetes are in %s", err, state)
	}
	return os.RemoveAll(state)
}

// gatherPrograms fills state/images for testdata/machine, and unpacks the last release's chart below state/released.
// The new image has the chart's default tag.
func gatherPrograms(state string) error {
	err := os.Mkdir(state+"/released", 0o755)
	if err != nil {
		return err
	}
	released, err := harness.BuildLastRelease(state + "/released")
	if err != nil {
		return err
	}
	const script = `new=$1/images/$4
install -D "$2" "$1/images/released/rondo"
git archive "$3" deploy | tar -x -C "$1/released"
CGO_ENABLED=0 go -C "$1/released/deploy/controller" build -o "$1/images/released/rondo-controller" .
mkdir "$new"
ln -s "$new" "$1/programs"
if [ -n "$RONDO_BIN" ]; then cp "$RONDO_BIN" "$new/rondo"; else go build -o "$new/rondo" ./cmd/rondo; fi
if [ -n "$CONTROLLER_BIN" ]; then cp "$CONTROLLER_BIN" "$new/rondo-controller"
else CGO_ENABLED=0 go -C deploy/controller build -o "$new/rondo-controller" .; fi`
	cmd := exec.Command("sh", "-ec", script, "sh", state, released, harness.LastCommit, version.Number)
	cmd.Dir, cmd.Stderr = checkout("."), os.Stderr
	return cmd.Run()
}

// checkout makes a path absolute that starts at the root of the repository.
func checkout(path string) string {
	if filepath.IsAbs(path) {
		return path
	}
	abs, _ := filepath.Abs(filepath.Join("../..", path)) // it fails only without a working directory
	return abs
}

func testdata(name string) string { return checkout("test/kubernetes/testdata/" + name) }
