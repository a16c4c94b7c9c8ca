//go:build blackbox

package kubernetes

import (
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/internal/version"
	"github.com/rondokv/rondo/test/harness"
)

const (
	manifestPath = "deploy/kubernetes/rondo.yaml"
	// manualFinish are the values that the manual of 0.9 has advised.
	manualFinish = "extraEnv[0].name=RONDO_UPGRADE_FINISH,extraEnv[0].value=manual"
	acceptAdvice = "upgrade.accept: 0.10"
)

// released returns the path of a file of the last release.
func released(path string) string { return filepath.Join(os.Getenv(stateVariable), "released", path) }

func (s *scenario) installReleased(values string) {
	s.t.Helper()
	s.step(`helm install rondo %q --values "$SMALL" --set 'image.tag=released,dnsCacheSeconds=2,%s'`, released(chartPath), values)
}

// containers returns the ids of the nodes' containers, which are all ready.
func (s *scenario) containers() (ids []string) {
	s.t.Helper()
	for _, p := range s.api.pods("rondo") {
		if !p.ready() {
			s.t.Fatalf("%s is stopping or not ready", p.Metadata.Name)
		}
		ids = append(ids, p.container().ContainerID)
	}
	return ids
}

func (s *scenario) expectContainers(want []string) {
	s.t.Helper()
	if got := s.containers(); !slices.Equal(got, want) {
		s.t.Fatalf("a node has restarted: the containers are %v, and were %v", got, want)
	}
}

// refuseUpgrade checks that helm upgrade fails and changes nothing, and that the manual's commands show the cause.
func (s *scenario) refuseUpgrade(flags, cause string) {
	s.t.Helper()
	containers, generation := s.containers(), s.api.statefulSet().Metadata.Generation
	_, err := s.try(`helm upgrade rondo "$CHART" --reuse-values ` + flags)
	if err == nil {
		s.t.Fatalf("the upgrade with %s has passed", flags)
	}
	s.log("refused: %v", err)
	if out := s.run("set +e\n" + s.manual("kubectl logs rondo-helm-check") + "true"); !strings.Contains(out, cause) {
		s.t.Errorf("the upgrade with %s fails without %q:\n%s", flags, cause, out)
	}
	if s.api.statefulSet().Metadata.Generation != generation {
		s.t.Errorf("the upgrade with %s has changed the StatefulSet", flags)
	}
	s.expectContainers(containers)
}

func (s *scenario) expectVersion(p pod, want string) {
	s.t.Helper()
	if got := s.run("kubectl exec " + p.Metadata.Name + " -- rondo version"); !strings.HasPrefix(got, "rondo "+want) {
		s.t.Errorf("%s runs %s, want %s", p.Metadata.Name, got, want)
	}
}

// expectThisRelease checks the release of each node, and that no pod has waited in vain for its turn.
func (s *scenario) expectThisRelease() {
	s.t.Helper()
	for _, p := range s.api.pods("rondo") {
		s.expectVersion(p, version.Number)
	}
	if s.api.hasEvent("RestartForced") {
		s.t.Error("a pod has waited for a healthy cluster")
	}
	s.awaitNoPods("rondo-check")
}

// restartOneAtATime runs a script that begins a rollout, and checks that no two pods stop together.
func (s *scenario) restartOneAtATime(script string) {
	s.t.Helper()
	s.step("%s", script)
	s.await("the end of the rollout", func() error {
		pods := s.api.pods("rondo")
		staying := slices.DeleteFunc(slices.Clone(pods), func(p pod) bool { return !p.runs() || p.Metadata.DeletionTimestamp != "" })
		if len(staying) < 2 {
			s.t.Fatalf("all but %d pods are restarting", len(staying))
		}
		return rolledOut(s.api.statefulSet(), pods, 3)
	})
}

func TestUpgrade(t *testing.T) {
	s := newScenario(t, long)
	s.installReleased("replicaCount=4,settings.maxclients=5000," + manualFinish)
	founders := s.awaitSize(4)[:3]
	s.load.start()
	s.step("helm upgrade rondo %q --reuse-values --set replicaCount=3", released(chartPath)) // keeps the volume of rondo-3
	s.awaitMembers(founders)

	const accepted = "--set image.tag=,upgrade.accept=0.10" // the empty tag is the chart's version
	s.refuseUpgrade("--set image.tag=", acceptAdvice)
	s.refuseUpgrade(accepted+",settings.maxclient=5", `unknown setting "maxclient"`)
	s.refuseUpgrade(accepted+",image.tag=released", "the chart needs an image of release")
	s.refuseUpgrade(accepted+",image.tag=missing --timeout 30s", "ErrImageNeverPull")
	s.load.awaitWrites()

	s.step("%s", strings.Replace(s.manual("--set image.tag=,upgrade.accept"), chartPath, `"$CHART"`, 1))
	s.awaitMembers(founders)
	s.expectThisRelease()
	s.expect(s.dialer.forwardPort(), "CONFIG GET maxclients", "5000")
	s.upgrade("replicaCount=5")
	s.awaitSize(5)
	s.upgrade("replicaCount=3")
	s.awaitMembers(founders)
	s.restartOneAtATime(`helm upgrade rondo "$CHART" --reuse-values --set upgrade.accept=`)
	s.awaitMembers(founders)
	s.load.finish()
}

func TestUpgradeOfManifest(t *testing.T) {
	s := newScenario(t, long)
	// manifest returns a manifest in which the user has added variables to the nodes.
	manifest := func(path string, variables ...string) string {
		const first = "        - {name: RONDO_NAME"
		added := ""
		for _, v := range variables {
			added += "        - {name: " + v + "}\n"
		}
		text := strings.Replace(fitToMachine(s.read(path)), first, added+first, 1)
		return strings.NewReplacer("minReadySeconds: 30", "minReadySeconds: 2", "--dns-cache=30s", "--dns-cache=2s").Replace(text)
	}
	const manual, accept = "RONDO_UPGRADE_FINISH, value: manual", `RONDO_UPGRADE_ACCEPT, value: "0.10"`
	s.apply(withTag(manifest(released(manifestPath), manual), "released"))
	members := s.awaitSize(3)
	s.load.start()

	containers := s.containers()
	s.apply(withTag(manifest(checkout(manifestPath), accept), "missing"))
	s.await("the new controller lacks its image", func() error {
		_, err := s.try("kubectl get pods --selector app.kubernetes.io/name=rondo-controller | grep ErrImageNeverPull")
		return err
	})
	s.expectContainers(containers)
	s.apply(manifest(checkout(manifestPath), accept, "RONDO_MAXCLIENTS, value: many"))
	s.awaitRefusal("setting maxclients")
	s.apply(manifest(checkout(manifestPath))) // a new cluster with upgrade.finish: manual has stored a hold
	s.awaitRefusal(acceptAdvice)
	s.expectContainers(containers)

	s.step("kubectl delete pod rondo-1")
	s.awaitPod("rondo-1", "is ready", pod.ready)
	s.expectVersion(s.api.pod("rondo-1"), "0.9.0")
	s.load.awaitWrites()

	s.apply(manifest(checkout(manifestPath), manual, accept))
	s.step("%s", s.manual("rollingUpdate.partition"))
	s.awaitMembers(members)
	s.expectThisRelease()
	s.write("later.yaml", manifest(checkout(manifestPath), manual))
	s.restartOneAtATime("kubectl apply --filename later.yaml")
	s.awaitMembers(members)
	s.load.finish()
}

func (s *scenario) awaitRefusal(cause string) {
	s.t.Helper()
	s.await("the event UpgradeRefused with "+cause, func() error {
		events := s.run("kubectl events --for statefulset/rondo --types Warning")
		return harness.Unless(strings.Contains(events, "UpgradeRefused") && strings.Contains(events, cause), "the warnings are:\n%s", events)
	})
}

// The first pod has the new release while no controller runs, and is evicted. The cluster also has TLS for clients, which the check must use.
func TestUpgradeOfMixedCluster(t *testing.T) {
	s := newScenario(t, medium)
	prepareClientTLS(s)
	s.installReleased("tls.clients.enabled=true")
	members := s.awaitSize(3)
	s.load.start()

	s.upgrade("image.tag=,controller.resources.requests.cpu=1000") // no machine fits the new controller
	s.step("kubectl scale deployment/rondo-controller --replicas 0")
	s.awaitPod("rondo-2", "runs the new release", func(p pod) bool { return p.runs() && p.Metadata.Annotations["rondo/release"] != "" })
	s.load.awaitWrites()
	s.step("kubectl delete pod rondo-2 --now")
	s.step("kubectl set resources deployment/rondo-controller --requests cpu=10m; kubectl scale deployment/rondo-controller --replicas 1")
	s.awaitMembers(members)
	s.expectThisRelease()
	if !s.api.hasEvent("RestartingTogether") {
		t.Error("the controller has not restarted the other pods")
	}
	s.load.finish()
}

func TestUpgradeOfStoppedCluster(t *testing.T) {
	s := newScenario(t, medium)
	s.installReleased(manualFinish)
	members := s.awaitSize(3)
	s.load.start()
	s.load.awaitWrites()
	s.load.stop()
	s.step("helm upgrade rondo %q --reuse-values --set replicaCount=0", released(chartPath))
	s.awaitNoPods("rondo")
	s.await("Kubernetes counts no ready pod", func() error {
		ready := s.api.statefulSet().Status.ReadyReplicas
		return harness.Unless(ready == 0, "%d pods are ready", ready)
	})

	s.refuseUpgrade("--set image.tag=", acceptAdvice)
	s.upgrade("image.tag=,upgrade.accept=0.10")
	s.upgrade("replicaCount=3")
	s.awaitMembers(members)
	s.expectThisRelease()
	s.load.readBack()
}

func TestUpgradeOfStandaloneNode(t *testing.T) {
	s := newScenario(t, quick)
	s.installReleased("standalone=true," + manualFinish)
	s.awaitPod("rondo-0", "is ready", pod.ready)
	s.load.start()
	s.refuseUpgrade("--set image.tag=", acceptAdvice)
	s.upgrade("image.tag=,upgrade.accept=0.10")
	s.await("the new pod", func() error { return rolledOut(s.api.statefulSet(), s.api.pods("rondo"), 1) })
	s.expectThisRelease()
	s.load.finish()
}

// withTag gives another image to a manifest that fitToMachine has changed.
func withTag(manifest, tag string) string {
	return regexp.MustCompile(`localhost/rondo:.*`).ReplaceAllString(manifest, "localhost/rondo:"+tag)
}
