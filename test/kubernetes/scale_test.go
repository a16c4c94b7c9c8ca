//go:build blackbox

package kubernetes

import (
	"cmp"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

func TestScaleDownDuringRollout(t *testing.T) {
	s := newScenario(t, medium)
	members := s.start(5, "")
	s.step("kubectl rollout restart statefulset/rondo; sleep 2")
	s.scale(3)
	s.awaitMembers(members[:3])
	s.load.finish()
	s.load.expectNoRefusal()
}

func TestScaleDownAfterDeletedPod(t *testing.T) {
	s := newScenario(t, quick)
	members := s.start(5, "")
	s.step("kubectl delete pod rondo-4 --wait=false; sleep 1")
	s.upgrade("replicaCount=3")
	s.awaitMembers(members[:3])
	s.load.finish()
	s.load.expectNoRefusal()
}

// Pods are stopped while they start on the volumes of nodes that have left.
func TestKeptVolumes(t *testing.T) {
	s := newScenario(t, medium)
	founders := s.start(5, "")[:3]
	s.scale(3)
	s.awaitMembers(founders)
	s.step("kubectl delete pod rondo-0") // its stale DNS record slows the start of other pods
	s.scale(5)
	s.awaitPod("rondo-4", "runs", pod.runs)
	s.scale(3)
	s.awaitMembers(founders)
	s.scale(5)
	s.awaitSize(5)
	s.load.finish()
}

// The second installation has the default size, and finds the volumes of five members.
func TestReinstall(t *testing.T) {
	s := newScenario(t, medium)
	founders := s.start(3, "")
	s.upgrade("replicaCount=5")
	s.awaitSize(5)
	s.step("helm uninstall rondo")
	s.awaitNoPods("rondo")
	s.install("")
	s.awaitMembers(founders)
	s.load.finish()
}

func TestSizes(t *testing.T) {
	s := newScenario(t, medium)
	founders := s.start(3, "")
	s.scale(4)
	s.awaitSize(4)
	s.upgrade("replicaCount=5") // kubectl now owns spec.replicas
	members := s.awaitSize(5)

	s.upgrade("replicaCount=0")
	s.awaitNoPods("rondo")
	s.upgrade("replicaCount=5")
	s.awaitMembers(members)

	s.scale(1)
	s.awaitMembers(founders)
	s.load.finish()
}

func TestSlowHandover(t *testing.T) {
	s := newScenario(t, medium)
	members := s.start(5, "")
	ballast, c := s.load.newKeys("ballast", 16<<10), s.dialer.client(s.dialer.forwardPort())
	defer c.disconnect()
	for range 1000 {
		_ = ballast.writeNext(c) // the ledger has the outcome
	}
	setRate := func(limit string) {
		s.expect(s.api.pod("rondo-0").Status.PodIP+":7379", "CONFIG SET transfer.rate "+limit, "OK")
	}
	awaitHandover := func(name string) {
		s.await(name+" hands over its data", func() error {
			ring, err := s.ring(s.api.pod("rondo-0"))
			return cmp.Or(err, harness.Unless(ring.Moving > 0, "%s", ring.Health.Reasons))
		})
	}

	// After helm upgrade, the pod stays until its node has left.
	setRate("128kb")
	s.upgrade("replicaCount=4")
	awaitHandover("rondo-4")
	s.await("rondo-4 has left", func() error {
		pods := s.api.statefulSet().Spec.Replicas // before the ring, which may change in between
		ring, err := s.ring(s.api.pod("rondo-0"))
		if len(ring.Members) > pods {
			t.Fatalf("spec.replicas is %d while the ring has %d members", pods, len(ring.Members))
		}
		return cmp.Or(err, harness.Unless(len(ring.Members) == 4, "%s", ring.Health.Reasons))
	})
	s.awaitMembers(members[:4])

	// After kubectl scale, the pod can end too early.
	setRate("64kb")
	s.scale(3)
	awaitHandover("rondo-3")
	ended := s.api.pod("rondo-3")
	s.step("%s; kubectl delete pod rondo-3 --now --wait=false --ignore-not-found", ended.killCommand())
	s.awaitPod("rondo-3", "is back", func(p pod) bool { return p.runs() && p.Metadata.UID != ended.Metadata.UID })
	setRate("64mb")
	s.awaitMembers(members[:3])
	s.load.finish()
}

func TestWithoutController(t *testing.T) {
	s := newScenario(t, medium)
	founders := s.start(3, "")
	s.step("kubectl delete pod rondo-0 rondo-1 --wait=false")
	s.await("the controller holds a pod", func() error {
		return harness.Unless(s.api.statefulSet().Metadata.Annotations["rondo/held"] != "", "it holds none")
	})
	s.step("kubectl scale deployment/rondo-controller --replicas 0")
	s.awaitNoPods("rondo-controller")
	s.noController = true
	s.awaitMembers(founders)
	s.scale(5)
	members := s.awaitSize(5)
	s.scale(4)
	s.awaitMembers(members[:4])
	s.load.awaitWrites()

	// The controller accepts the size that was set in its absence.
	s.step("kubectl scale deployment/rondo-controller --replicas 1")
	s.noController = false
	s.awaitMembers(members[:4])
	s.load.finish()
}
