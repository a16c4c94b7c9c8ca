//go:build blackbox

package kubernetes

import (
	"fmt"
	"regexp"
	"strings"
	"testing"
)

func TestPlainManifest(t *testing.T) {
	s := newScenario(t, medium)
	// The API server refuses a manifest that changes an immutable field of the first released manifest.
	first := s.run(fmt.Sprintf("git -c safe.directory='*' -C %q show 010f5807:deploy/kubernetes/rondo.yaml", checkout(".")))
	s.apply(strings.Replace(first, "replicas: 3", "replicas: 0", 1))
	s.apply(fitToMachine(s.read(checkout(manifestPath))))
	founders := s.awaitSize(3)
	s.load.start()
	s.expect(s.dialer.sentinelPort(), "SENTINEL MASTERS", "27379")
	s.step("kubectl annotate --overwrite statefulset/rondo rondo/size=4")
	s.awaitSize(4)
	s.scale(3)
	s.awaitMembers(founders)

	// All pods crash, and return with new addresses.
	for _, p := range s.api.pods("rondo") {
		s.run(p.killCommand())
	}
	s.step("kubectl delete pod rondo-0 rondo-1 rondo-2 --now")
	s.awaitMembers(founders)

	s.scale(0)
	s.awaitNoPods("rondo")
	prepareClientTLS(s)
	s.install("--take-ownership --server-side=false --set tls.clients.enabled=true")
	s.awaitMembers(founders)
	s.load.finish()
}

// fitToMachine does to the manifest what testdata/small.yaml does to the chart.
func fitToMachine(manifest string) string {
	manifest = regexp.MustCompile(`(?m)^( +)image: ".*:(.*)"$`).ReplaceAllString(manifest, "${1}image: localhost/rondo:${2}\n${1}imagePullPolicy: Never")
	return strings.NewReplacer("cpu: 500m", "cpu: 50m", "topologyKey: kubernetes.io/hostname", "topologyKey: example.com/none").Replace(manifest)
}

func TestStandalone(t *testing.T) {
	s := newScenario(t, quick)
	s.install("--set standalone=true")
	s.awaitPod("rondo-0", "is ready", pod.ready)
	s.load.start()
	s.step("kubectl delete pod rondo-0")
	s.awaitPod("rondo-0", "is ready", pod.ready)
	if len(s.api.pods("rondo-controller")) > 0 {
		t.Error("a standalone release has a controller")
	}
	_, err := s.try(`helm upgrade rondo "$CHART" --reuse-values --set standalone=false`)
	if err == nil || !strings.Contains(err.Error(), "standalone cannot change") {
		t.Errorf("an upgrade to a cluster: %v", err)
	}
	s.load.finish()
}

func TestControllerRights(t *testing.T) {
	s := newScenario(t, quick)
	s.install("--set replicaCount=0,racks.nodeLabel=example.com/rack") // the label gives the nodes a ClusterRole
	controller := s.run("kubectl get deployment/rondo-controller --output 'jsonpath={.spec.template.spec.serviceAccountName}'")
	rights := func(account, namespace string) string {
		return s.run(fmt.Sprintf("kubectl auth can-i --list --as system:serviceaccount:%s:%s --namespace %s | sort", s.namespace, account, namespace))
	}
	if rights(controller, s.namespace) == rights("default", s.namespace) {
		t.Errorf("the account %q has no rights in its own namespace", controller)
	}
	for _, namespace := range []string{"default", "kube-system"} {
		if got, want := rights(controller, namespace), rights("default", namespace); got != want {
			t.Errorf("in the namespace %s, the controller may:\n%s\nAny account may:\n%s", namespace, got, want)
		}
	}
}
