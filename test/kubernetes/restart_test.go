//go:build blackbox

package kubernetes

import (
	"net"
	"regexp"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

func TestMistypedSetting(t *testing.T) {
	s := newScenario(t, long)
	s.install("--set settings.maxclients=many") // no founder can start, so Kubernetes alone would update only one
	s.awaitPod("rondo-0", "fails", pod.hasFailed)
	s.upgrade("settings.maxclients=4000")
	members := s.awaitSize(3)
	s.load.start()
	s.upgrade("settings.maxclients=5000")
	s.awaitMembers(members)
	s.upgrade("settings.maxclient=5")
	s.awaitPod("rondo-2", "fails", pod.hasFailed)
	s.step("sleep 60") // the kubelet would bring a changed ConfigMap to the old pods
	s.await("the event RolloutStopped", func() error { return harness.Unless(s.api.hasEvent("RolloutStopped"), "there is none") })

	restart := func(name, command string) {
		before := s.api.pod(name).container().ContainerID
		s.step(command, name)
		s.awaitPod(name, "has restarted", func(p pod) bool { return p.ready() && p.container().ContainerID != before })
		s.expect(s.api.pod(name).Status.PodIP+":7379", "CONFIG GET maxclients", "5000")
		s.load.awaitWrites()
	}
	restart("rondo-0", "kubectl exec %s -- kill 1")
	restart("rondo-1", "kubectl delete pod %s --grace-period 10") // the stop hook would wait two minutes for rondo-2

	s.step("helm rollback rondo")
	s.awaitMembers(members)
	s.load.finish()
}

// Cluster clients know the pods by name, and CoreDNS keeps a name's old address or its absence for 30 seconds.
func TestRolloutWaitsForDNS(t *testing.T) {
	s := newScenario(t, medium)
	members := s.start(3, "--set dnsCacheSeconds=30")
	old := s.api.pods("rondo")
	stopped, reached := map[string]bool{}, map[string]bool{}
	s.step("kubectl rollout restart statefulset/rondo")
	s.await("each restarted pod answers by its name", func() error {
		for _, p := range old {
			if !stopped[s.host(p)] && !listens(p.Status.PodIP+":6379") {
				s.log("%s has stopped", p.Metadata.Name)
				stopped[s.host(p)] = true
			}
		}
		for _, p := range old {
			_, err := s.dialer.ask(s.host(p)+":6379", "PING") // before the stop, this keeps the old address in the cache
			if err == nil && stopped[s.host(p)] && !reached[s.host(p)] {
				s.log("%s answers by its name", p.Metadata.Name)
				reached[s.host(p)] = true
			}
		}
		if len(stopped) > len(reached)+1 {
			t.Fatalf("a pod stopped before clients could reach the previous pod: stopped %v, reached %v", stopped, reached)
		}
		return harness.Unless(len(reached) == len(old), "%d pods do", len(reached))
	})
	s.awaitMembers(members)
	s.load.finish()
	s.load.expectNoRefusal()
}

func listens(addr string) bool {
	conn, err := net.DialTimeout("tcp", addr, 2*time.Second)
	return err == nil && conn.Close() == nil
}

// The manual's commands must work for rondo-0 too, in which its other examples run rondo admin.
func TestLostVolume(t *testing.T) {
	s := newScenario(t, quick)
	before := s.start(3, "")
	s.step("%s", regexp.MustCompile(`rondo-\d`).ReplaceAllString(s.manual("kubectl delete pvc"), "rondo-0"))
	after := s.awaitSize(3)
	if after[0] == before[0] || !slices.Equal(after[1:], before[1:]) {
		t.Errorf("the members are %v, and were %v; want only the first replaced", after, before)
	}
	s.load.finish()
}
