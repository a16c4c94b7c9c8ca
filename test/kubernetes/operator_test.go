//go:build blackbox

package kubernetes

import (
	"bytes"
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

const (
	chartPath = "deploy/helm/rondo"
	// patience is a deadline against a hang. It allows for a rollout in which some pods wait their full two minutes.
	patience  = 8 * time.Minute
	pollEvery = time.Second
)

// operator is a person with a terminal, whose kubectl and helm use one namespace.
type operator struct {
	t         *testing.T
	namespace string
	home      string // the working directory
	began     time.Time
}

// newOperator creates a namespace that is deleted with the test.
func newOperator(t *testing.T) *operator {
	name := strings.ToLower(strings.ReplaceAll(strings.TrimPrefix(t.Name(), "Test"), "/", "-"))
	o := &operator{t: t, namespace: name, home: t.TempDir(), began: time.Now()}
	o.write("kubeconfig", fmt.Sprintf("current-context: own\ncontexts: [{name: own, context: {cluster: local, user: admin, namespace: %s}}]", name))
	o.apply(fmt.Sprintf("apiVersion: v1\nkind: Namespace\nmetadata: {name: %s, labels: {pod-security.kubernetes.io/enforce: restricted}}", name))
	t.Cleanup(func() {
		o.run("kubectl delete deployments,statefulsets,jobs --all; kubectl delete pods --all --now --wait=false; kubectl delete namespace --wait=false " + name)
	})
	return o
}

func (o *operator) log(format string, args ...any) {
	o.t.Helper()
	o.t.Logf("%s %4.0fs %s: %s", time.Now().Format(time.TimeOnly), time.Since(o.began).Seconds(), o.namespace, fmt.Sprintf(format, args...))
}

// try runs a script, and returns its standard output. The error has the whole output.
func (o *operator) try(script string) (string, error) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, "bash", "-eo", "pipefail", "-c", script)
	cmd.Env = append(os.Environ(), "KUBECONFIG="+o.home+"/kubeconfig:"+os.Getenv("KUBECONFIG"),
		"CHART="+checkout(chartPath), "SMALL="+testdata("small.yaml"))
	var out, complaints bytes.Buffer
	cmd.Dir, cmd.Stdout, cmd.Stderr, cmd.WaitDelay = o.home, &out, &complaints, time.Second
	err := cmd.Run()
	if err != nil {
		err = fmt.Errorf("%s: %w\n%s%s", script, err, &out, &complaints)
	}
	return strings.TrimSpace(out.String()), err
}

// run is like try, but ends the test after an error.
func (o *operator) run(script string) string {
	o.t.Helper()
	out, err := o.try(script)
	harness.Must(o.t, err)
	return out
}

// step logs a script, and runs it.
func (o *operator) step(format string, args ...any) {
	o.t.Helper()
	o.log(format, args...)
	o.run(fmt.Sprintf(format, args...))
}

// install installs the release rondo. Its rollouts do not wait for DNS, unless a flag says so.
func (o *operator) install(flags string) {
	o.t.Helper()
	o.step(`helm install rondo "$CHART" --values "$SMALL" --set dnsCacheSeconds=2 %s`, flags)
}

func (o *operator) upgrade(values string) {
	o.t.Helper()
	o.step(`helm upgrade rondo "$CHART" --reuse-values --set %s`, values)
}

func (o *operator) scale(pods int) {
	o.t.Helper()
	o.step("kubectl scale statefulset/rondo --replicas %d", pods)
}

// apply gives objects to the API server. An unknown field or a warning is an error.
func (o *operator) apply(objects string) {
	o.t.Helper()
	o.write("objects.yaml", objects)
	o.run("kubectl apply --validate=strict --warnings-as-errors --filename objects.yaml")
}

// addVolumes adds empty volumes of a storage class to the machine. Any namespace can claim them.
func (o *operator) addVolumes(count int, class string) {
	var objects strings.Builder
	for i := range count {
		name := fmt.Sprintf("%s-%s%d", o.namespace, class, i)
		path := filepath.Join(os.Getenv(stateVariable), "volumes", name)
		harness.Must(o.t, os.MkdirAll(path+"/lost+found", 0o755))
		fmt.Fprintf(&objects, `---
apiVersion: v1
kind: PersistentVolume
metadata: {name: %s}
spec: {storageClassName: %q, capacity: {storage: 1Ti}, accessModes: [ReadWriteOnce, ReadWriteMany], local: {path: %q},
  nodeAffinity: {required: {nodeSelectorTerms: [{matchExpressions: [{key: kubernetes.io/hostname, operator: Exists}]}]}}}
`, name, class, path)
	}
	o.apply(objects.String())
}

// manual returns the first fenced block of the manual that contains a text.
func (o *operator) manual(text string) string {
	o.t.Helper()
	pages, err := filepath.Glob(checkout("docs/*.md"))
	harness.Must(o.t, err)
	for _, page := range pages {
		for i, part := range strings.Split(o.read(page), "```") {
			if _, body, _ := strings.Cut(part, "\n"); i%2 == 1 && strings.Contains(body, text) {
				return strings.ReplaceAll(body, ".shop.svc", "."+o.namespace+".svc")
			}
		}
	}
	o.t.Fatalf("the manual has no block with %q", text)
	return ""
}

func (o *operator) read(path string) string {
	o.t.Helper()
	text, err := os.ReadFile(path)
	harness.Must(o.t, err)
	return string(text)
}

func (o *operator) write(name, text string) {
	o.t.Helper()
	harness.Must(o.t, os.WriteFile(filepath.Join(o.home, name), []byte(text), 0o600))
}

// await is like harness.Eventually, but polls less often, and logs what it waits for.
func (o *operator) await(goal string, try func() error) {
	o.t.Helper()
	for began, logged := time.Now(), time.Now(); ; time.Sleep(pollEvery) {
		err := try()
		switch {
		case err == nil:
			o.log("reached: %s", goal)
			return
		case time.Since(began) > patience:
			o.t.Fatalf("waited %v for %q: %v", patience, goal, err)
		case time.Since(logged) > 30*time.Second:
			o.log("waiting for %q: %v", goal, err)
			logged = time.Now()
		}
	}
}
