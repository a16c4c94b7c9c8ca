package kube

import (
	"reflect"
	"testing"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rondokv/rondo/deploy/controller/decide"
)

func TestPatchHasOnlyChangesAndThePrecondition(t *testing.T) {
	set := decide.Set{
		Name: "db", Replicas: 5, Partition: 2, Size: 3, KnownReplicas: 5, Halted: "b", Settled: true,
		Surplus: []string{"db-3", "db-4"}, Held: []string{"x"}, Released: []string{"y"},
	}
	s := &apps.StatefulSet{ObjectMeta: meta.ObjectMeta{Name: "db", ResourceVersion: "7"}}
	edit := func(s *apps.StatefulSet) { apply(s, set) }
	edit(s)
	if read := snapshotOf(s, nil).Set; !reflect.DeepEqual(read, set) {
		t.Errorf("wrote %+v, read %+v", set, read)
	}
	if patch, err := patchOf(s, edit); patch != nil || err != nil {
		t.Errorf("without a change: %s, %v", patch, err)
	}
	set.Replicas, set.Held = 0, nil
	const want = `{"metadata":{"annotations":{"rondo/held":null},"resourceVersion":"7"},"spec":{"replicas":0}}`
	if patch, err := patchOf(s, edit); string(patch) != want {
		t.Errorf("got %s, %v", patch, err)
	}
}

func TestStatusOfTheCheck(t *testing.T) {
	exited := func(code int32, message string) core.ContainerState {
		return core.ContainerState{Terminated: &core.ContainerStateTerminated{ExitCode: code, Message: message}}
	}
	waiting := func(reason string) core.ContainerState {
		return core.ContainerState{Waiting: &core.ContainerStateWaiting{Reason: reason}}
	}
	set := &apps.StatefulSet{ObjectMeta: meta.ObjectMeta{Name: "db"}, Status: apps.StatefulSetStatus{UpdateRevision: "b"}}
	for _, c := range []struct {
		phase     core.PodPhase
		now, last core.ContainerState
		want      decide.Check
	}{
		{now: waiting("ContainerCreating"), want: decide.Check{Revision: "b"}},
		{now: waiting("ImagePullBackOff"), want: decide.Check{Revision: "b", Failure: "ImagePullBackOff"}},
		{now: waiting("CrashLoopBackOff"), last: exited(1, "no\n"), want: decide.Check{Revision: "b", Failure: "no"}},
		{now: exited(0, ""), last: exited(1, "no"), want: decide.Check{Revision: "b", Passed: true}},
		{phase: core.PodFailed},
	} {
		pod := checkPod(set)
		pod.Status.Phase = c.phase
		pod.Status.ContainerStatuses = []core.ContainerStatus{
			{Name: nodeContainer, State: c.now, LastTerminationState: c.last}, {Name: "sidecar", State: exited(0, "")},
		}
		if got := snapshotOf(set, []*core.Pod{pod}); *got.Check != c.want || len(got.Pods) > 0 {
			t.Errorf("got %+v and %d pods, want %+v", got.Check, len(got.Pods), c.want)
		}
	}
}
