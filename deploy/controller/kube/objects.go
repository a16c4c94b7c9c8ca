package kube

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"
	"strconv"
	"strings"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/equality"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/util/strategicpatch"
	"k8s.io/utils/ptr"

	"github.com/rondokv/rondo/deploy/controller/decide"
)

// The annotations of the StatefulSet; decide.Set explains them. The chart and its hooks use these names too. Spaces separate the items of a list.
const (
	sizeKey        = "rondo/size"
	replicasKey    = "rondo/replicas"
	surplusKey     = "rondo/surplus"
	heldKey        = "rondo/held"
	releasedKey    = "rondo/released"
	heartbeatKey   = "rondo/heartbeat"
	autoscalingKey = "rondo/autoscaling" // no flag, because the previous controller still runs when an upgrade sets the size
	haltedKey      = "rondo/halted"
	settledKey     = "rondo/settled" // holds the size, so that a script cannot mistake the state before its change for the result
)

const (
	releaseKey = "rondo/release" // an annotation of the pods
	nameLabel  = "app.kubernetes.io/name"
)

// Snapshot is the StatefulSet with its pods.
type Snapshot struct {
	Set   decide.Set
	Pods  []decide.Pod
	Check *decide.Check

	object *apps.StatefulSet
	check  *core.Pod
}

func snapshotOf(s *apps.StatefulSet, pods []*core.Pod) Snapshot {
	a := s.Annotations
	snapshot := Snapshot{object: s, Set: decide.Set{
		Name: s.Name, Replicas: int(ptr.Deref(s.Spec.Replicas, 1)), Partition: partitionOf(s), Release: s.Spec.Template.Annotations[releaseKey],
		Deleted: s.DeletionTimestamp != nil, FirstOrdinal: int(ptr.Deref(s.Spec.Ordinals, apps.StatefulSetOrdinals{}).Start),
		Outdated: s.Status.ObservedGeneration < s.Generation, Autoscaling: autoscalingOf(a[autoscalingKey]),
		Size: number(a[sizeKey]), KnownReplicas: number(a[replicasKey]), Halted: a[haltedKey], Settled: a[settledKey] != "",
		Surplus: strings.Fields(a[surplusKey]), Held: strings.Fields(a[heldKey]), Released: strings.Fields(a[releasedKey]),
	}}
	if s.Spec.UpdateStrategy.Type == apps.RollingUpdateStatefulSetStrategyType {
		snapshot.Set.Revision, snapshot.Set.Rolling = s.Status.UpdateRevision, s.Status.CurrentRevision != s.Status.UpdateRevision
	}
	for _, p := range pods {
		if ordinal := decide.Ordinal(s.Name, p.Name); ordinal != decide.None {
			snapshot.Pods = append(snapshot.Pods, podOf(p, ordinal))
		} else if p.Name == decide.CheckName(s.Name) {
			snapshot.Check, snapshot.check = checkOf(p), p
		}
	}
	slices.SortFunc(snapshot.Pods, func(a, b decide.Pod) int { return cmp.Compare(a.Ordinal, b.Ordinal) })
	return snapshot
}

// autoscalingOf reads the chart's block of values. Malformed JSON gives the zero value, which package decide reports as invalid.
func autoscalingOf(text string) *decide.Autoscaling {
	if text == "" {
		return nil
	}
	var v struct{ MinReplicas, MaxReplicas, GrowAfterSeconds, ShrinkAfterSeconds int }
	if err := json.Unmarshal([]byte(text), &v); err != nil {
		return new(decide.Autoscaling)
	}
	return &decide.Autoscaling{
		Min: v.MinReplicas, Max: v.MaxReplicas,
		GrowAfter: time.Duration(v.GrowAfterSeconds) * time.Second, ShrinkAfter: time.Duration(v.ShrinkAfterSeconds) * time.Second,
	}
}

func number(text string) int {
	if text == "" {
		return decide.None
	}
	n, err := strconv.ParseUint(strings.TrimSpace(text), 10, 16)
	if err != nil {
		return decide.Malformed
	}
	return int(n)
}

func partitionOf(s *apps.StatefulSet) int {
	if u := s.Spec.UpdateStrategy.RollingUpdate; u != nil {
		return int(ptr.Deref(u.Partition, 0))
	}
	return 0
}

func podOf(p *core.Pod, ordinal int) decide.Pod {
	pod := decide.Pod{
		Ordinal: ordinal, UID: string(p.UID), IP: p.Status.PodIP, Revision: p.Labels[apps.StatefulSetRevisionLabel],
		Failing: slices.ContainsFunc(p.Status.ContainerStatuses, fails), Release: p.Annotations[releaseKey],
	}
	for _, c := range p.Status.Conditions {
		if c.Type == core.PodReady && c.Status == core.ConditionTrue {
			pod.ReadySince = c.LastTransitionTime.Time
		}
		pod.Failing = pod.Failing || c.Reason == core.PodReasonUnschedulable
	}
	if deadline := p.DeletionTimestamp; deadline != nil {
		pod.DeletedAt = deadline.Add(-time.Duration(ptr.Deref(p.DeletionGracePeriodSeconds, 0)) * time.Second)
	}
	return pod
}

func fails(c core.ContainerStatus) bool {
	if exit := c.State.Terminated; exit != nil {
		return exit.ExitCode != 0 && c.RestartCount > 0
	}
	return c.State.Waiting != nil && c.State.Waiting.Reason != "ContainerCreating" && c.State.Waiting.Reason != "PodInitializing"
}

// apply sets the fields that the controller writes.
func apply(s *apps.StatefulSet, set decide.Set) {
	s.Spec.Replicas = new(int32(set.Replicas))
	if strategy := &s.Spec.UpdateStrategy; set.Partition != partitionOf(s) {
		strategy.RollingUpdate = cmp.Or(strategy.RollingUpdate, new(apps.RollingUpdateStatefulSetStrategy))
		strategy.RollingUpdate.Partition = new(int32(set.Partition))
	}
	settled := ""
	if set.Settled {
		settled = strconv.Itoa(set.Size)
	}
	annotate(s, map[string]string{
		sizeKey: strconv.Itoa(set.Size), replicasKey: strconv.Itoa(set.KnownReplicas), haltedKey: set.Halted, settledKey: settled,
		surplusKey: strings.Join(set.Surplus, " "), releasedKey: strings.Join(set.Released, " "),
	})
	applyHeld(s, set)
}

func applyHeld(s *apps.StatefulSet, set decide.Set) {
	heartbeat := ""
	if !set.Heartbeat.IsZero() {
		heartbeat = strconv.FormatInt(set.Heartbeat.Unix(), 10)
	}
	annotate(s, map[string]string{heldKey: strings.Join(set.Held, " "), heartbeatKey: heartbeat})
}

// annotate deletes an annotation whose value is empty.
func annotate(s *apps.StatefulSet, values map[string]string) {
	for key, value := range values {
		if value == "" {
			delete(s.Annotations, key)
		} else {
			meta.SetMetaDataAnnotation(&s.ObjectMeta, key, value)
		}
	}
}

// disown deletes the records of who has changed the size. With such a record, a server-side apply of another size fails, as in helm upgrade
// and helm rollback. The record of a HorizontalPodAutoscaler stays, because Argo CD can depend on it.
func disown(s *apps.StatefulSet) {
	s.ManagedFields = slices.DeleteFunc(s.ManagedFields, func(e meta.ManagedFieldsEntry) bool {
		return e.Manager == manager || e.Manager == "kubectl-annotate" || e.Subresource == "scale" && e.Manager != "kube-controller-manager"
	})
}

// patchOf returns a patch that applies an edit only to this version of the StatefulSet, or nil if the edit changes nothing. An update
// would drop the fields that this program's libraries do not know.
func patchOf(s *apps.StatefulSet, edit func(*apps.StatefulSet)) ([]byte, error) {
	old, edited := s.DeepCopy(), s.DeepCopy()
	edit(edited)
	if equality.Semantic.DeepEqual(old, edited) {
		return nil, nil
	}
	old.ResourceVersion = "" // puts the version into the patch, where it is a precondition
	before, errBefore := json.Marshal(old)
	after, errAfter := json.Marshal(edited)
	if err := errors.Join(errBefore, errAfter); err != nil {
		return nil, err
	}
	return strategicpatch.CreateTwoWayMergePatch(before, after, s)
}
