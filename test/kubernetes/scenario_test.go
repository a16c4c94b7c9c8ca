//go:build blackbox

package kubernetes

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/admin/adminapi"
	"github.com/rondokv/rondo/test/harness"
)

// length is roughly how long a scenario takes. Longer scenarios begin first, and -short runs only the quick scenarios.
type length int

const (
	long length = iota
	medium
	quick
	alone // the scenario needs the processors for itself
)

// scenario is the release rondo in a namespace of its own, with its clients.
type scenario struct {
	*operator
	api          api
	dialer       *dialer
	load         *load
	noController bool
}

// newScenario waits for the test's turn, and prepares the volumes and Secrets that every release needs.
func newScenario(t *testing.T, l length) *scenario {
	if testing.Short() && l != quick {
		t.Skip("make kubernetes runs this test")
	}
	if os.Getenv(stateVariable) == "" {
		harness.Missing(t, unmetRequirement())
	}
	if l != alone {
		t.Parallel()
		time.Sleep(time.Duration(l) * time.Second) // only the duration of the suite depends on the order
		running <- struct{}{}
		t.Cleanup(func() { <-running })
	}
	s := &scenario{operator: newOperator(t)}
	s.api = api{t, s.namespace}
	s.addVolumes(7, "")
	s.run(s.manual("kubectl create secret generic rondo-tls"))
	s.dialer = &dialer{service: "rondo." + s.namespace + ".svc", password: s.api.secret("rondo", "password")}
	s.load = newLoad(s.operator, s.dialer)
	t.Cleanup(func() {
		if t.Failed() {
			s.dump()
		}
	})
	return s
}

// start installs a cluster, starts the load, and returns the ids of the members.
func (s *scenario) start(size int, flags string) []string {
	s.t.Helper()
	s.install(fmt.Sprintf("--set replicaCount=%d %s", size, flags))
	members := s.awaitSize(size)
	s.load.start()
	return members
}

func (s *scenario) host(p pod) string {
	return p.Metadata.Name + ".rondo-nodes." + s.namespace + ".svc"
}

// ring returns the ring as a pod sees it.
func (s *scenario) ring(p pod) (ring adminapi.Ring, err error) {
	scheme, config := "http", s.dialer.tls.Load().Clone()
	if config != nil {
		scheme, config.ServerName = "https", s.host(p)
	}
	client := &http.Client{Timeout: 10 * time.Second, Transport: &http.Transport{TLSClientConfig: config, DisableKeepAlives: true}}
	err = getJSON(client, scheme+"://"+p.Status.PodIP+":18379/admin/ring", &ring)
	return ring, err
}

// awaitSize waits until Kubernetes, the controller and every node show a healthy cluster at rest. It returns the ids of the members.
func (s *scenario) awaitSize(size int) (members []string) {
	s.t.Helper()
	s.await(fmt.Sprintf("a healthy cluster of %d", size), func() error {
		set, pods := s.api.statefulSet(), s.api.pods("rondo")
		err := rolledOut(set, pods, size)
		if err != nil {
			return err
		}
		members, err = s.members(pods)
		settled := set.Metadata.Annotations["rondo/settled"]
		return cmp.Or(err, harness.Unless(s.noController || settled == strconv.Itoa(size), "rondo/settled is %q", settled))
	})
	return members
}

// awaitMembers is like awaitSize, and checks that no member was replaced.
func (s *scenario) awaitMembers(want []string) {
	s.t.Helper()
	got := s.awaitSize(len(want))
	if !slices.Equal(got, want) {
		s.t.Fatalf("the members are %v, want %v", got, want)
	}
}

func rolledOut(set statefulSet, pods []pod, size int) error {
	if set.Spec.Replicas != size || len(pods) != size {
		return fmt.Errorf("spec.replicas is %d, and %d pods exist", set.Spec.Replicas, len(pods))
	}
	for _, p := range pods {
		if !p.ready() {
			return fmt.Errorf("%s is stopping or not ready", p.Metadata.Name)
		}
		if p.Metadata.Labels["controller-revision-hash"] != set.Status.UpdateRevision {
			return fmt.Errorf("%s is not updated", p.Metadata.Name)
		}
	}
	return harness.Unless(set.Status.ObservedGeneration == set.Metadata.Generation, "Kubernetes has not seen the last change")
}

// members returns the id of each pod's node, if all pods see a healthy ring of exactly these nodes.
func (s *scenario) members(pods []pod) (ids []string, err error) {
	hashes := map[string]bool{}
	for _, p := range pods {
		ring, err := s.ring(p)
		if err != nil {
			return nil, err
		}
		if !ring.Health.Settled() || len(ring.Members) != len(pods) || member(ring, p.Metadata.Name).ID != ring.Self {
			return nil, fmt.Errorf("%s sees %d members: %s %s", p.Metadata.Name, len(ring.Members), ring.Health.Verdict, ring.Health.Reasons)
		}
		ids, hashes[ring.Hash] = append(ids, ring.Self), true
	}
	return ids, harness.Unless(len(hashes) == 1, "the pods have %d different rings", len(hashes))
}

// member returns the member with a name, or the zero value.
func member(ring adminapi.Ring, name string) adminapi.Member {
	for _, m := range ring.Members {
		if m.Name == name {
			return m
		}
	}
	return adminapi.Member{}
}

func (s *scenario) awaitPod(name, state string, reached func(pod) bool) {
	s.t.Helper()
	s.await(name+" "+state, func() error {
		p := s.api.pod(name)
		return harness.Unless(reached(p), "its container is %+v", p.container())
	})
}

func (s *scenario) awaitNoPods(app string) {
	s.t.Helper()
	s.await("no pod of "+app, func() error {
		count := len(s.api.pods(app))
		return harness.Unless(count == 0, "%d pods exist", count)
	})
}

// expect sends a command to an address, and checks that the reply or the error contains a text.
func (s *scenario) expect(addr, command, want string, options ...redis.DialOption) {
	s.t.Helper()
	reply, err := s.dialer.ask(addr, command, options...)
	if got := fmt.Sprintf("%s %v", reply, err); !strings.Contains(got, want) {
		s.t.Errorf("%s at %s: got %q, want %q", command, addr, got, want)
	}
}

// dump logs all that can explain a failure.
func (s *scenario) dump() {
	out, _ := s.try(`set +e; exec 2>&1
kubectl get statefulsets,pods,persistentvolumeclaims --output wide
kubectl get statefulset/rondo --output 'jsonpath={.metadata.annotations} {.spec.updateStrategy}{"\n"}'
kubectl events | grep -Ev ' (Pulled|Created|Scheduled) ' | tail -n 120
for pod in $(kubectl get pods --output name); do
	echo "== $pod"
	kubectl logs $pod --previous --tail 15 2>/dev/null
	kubectl logs $pod --tail 60
done
for pod in rondo-0 rondo-1 rondo-2; do
	kubectl exec $pod -- rondo admin ring status --config /etc/rondo/hooks/admin.yml && break
done`) // the output has the errors
	s.log("the state after the failure:\n%s", out)
}
