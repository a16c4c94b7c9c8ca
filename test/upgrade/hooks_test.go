//go:build blackbox

package upgrade

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// standIns replace the commands of a pod. The real binary checks the flags and settings of each call, and reaches no node.
const standIns = `
curl() { case "$*" in *quorumz*) return 22 ;; *readyz*) [ -n "${READY:-}" ] ;; *) echo "{\"kind\":\"StatefulSet\",\"spec\":{\"replicas\":3}}" ;; esac; }
cat() { :; }
rm() { :; }
date() { echo "${heard:+6}0"; }
sleep() { exit 0; }
. "$1"
`

const checkingRondo = `#!/bin/sh
echo "rondo $*" >>"$CALLS"
if [ "$1" = server ]; then shift; exec "$BINARY" config print "$@"; fi
exec "$BINARY" "$@" --help
`

// During a rollout, a container of an earlier release can restart with the new hooks, because all pods mount one ConfigMap.
func TestHooksSuitEveryRelease(t *testing.T) {
	harness.Tool(t, "sh")
	for name, binary := range map[string]string{"0.9": harness.LastRelease(t), "this build": thisBuild()} {
		for _, c := range []struct{ hook, env, call string }{
			{"start", "POD_NAME=rondo-0", "server --founders"},
			{"start", "POD_NAME=rondo-0 READY=yes", "server --join"},
			{"start", "POD_NAME=rondo-3 READY=yes", "server --join"},
			{"stop", "POD_NAME=rondo-0", "admin ring wait"},
			{"stop", "POD_NAME=rondo-3", "admin node leave"},
			{"backup", "READY=yes", "admin backup --addr rondo-0."},
		} {
			out, calls := runHook(t, binary, c.hook, strings.Fields(c.env))
			replaces := strings.Contains(out, "replace: pod.rondo-nodes.shop.svc:6379")
			if !strings.Contains(calls, c.call) || replaces != (c.call == "server --join") {
				t.Errorf("%s, %s with %s: want %q, got the calls\n%s%s", name, c.hook, c.env, c.call, calls, out)
			}
		}
	}
}

func runHook(t *testing.T, binary, hook string, env []string) (output, calls string) {
	t.Helper()
	dir := t.TempDir()
	harness.Must(t, os.WriteFile(filepath.Join(dir, "rondo"), []byte(checkingRondo), 0o700))
	cmd := exec.Command("sh", "-c", standIns, "sh", "../../deploy/helm/rondo/hooks/"+hook)
	cmd.Env = append(env, "PATH="+dir+":"+os.Getenv("PATH"), "BINARY="+binary, "CALLS="+dir+"/calls", "RONDO_DIR="+dir+"/data",
		"POD_NAMESPACE=shop", "POD_DOMAIN=rondo-nodes.shop.svc", "RONDO_ADVERTISE=pod.rondo-nodes.shop.svc", "STATEFULSET=rondo", "KEEP=0")
	out, err := cmd.CombinedOutput()
	if err != nil {
		t.Errorf("%s with %v, for %s: %v\n%s", hook, env, binary, err, out)
	}
	called, err := os.ReadFile(dir + "/calls")
	harness.Must(t, err)
	return string(out), string(called)
}
