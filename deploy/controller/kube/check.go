package kube

import (
	"cmp"
	"context"
	"strings"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	"k8s.io/apimachinery/pkg/api/resource"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"

	"github.com/rondokv/rondo/deploy/controller/decide"
)

// nodeContainer is the name of the node's container in the pod template.
const nodeContainer = "rondo"

// CreateCheck creates the pod of decide.Check for the snapshot's revision.
func (c *Client) CreateCheck(ctx context.Context, from Snapshot) error {
	return c.core.Post().Namespace(c.namespace).Resource("pods").Body(checkPod(from.object)).Timeout(requestTimeout).Do(ctx).Error()
}

// DeleteCheck deletes the pod of the snapshot's Check, but not its successor.
func (c *Client) DeleteCheck(ctx context.Context, from Snapshot) error {
	return c.core.Delete().Namespace(c.namespace).Resource("pods").Name(from.check.Name).
		Body(meta.NewPreconditionDeleteOptions(string(from.check.UID))).Timeout(requestTimeout).Do(ctx).Error()
}

// checkPod copies the pod template, so that the check gets the image, variables and files of a node. It needs no machine of its own, and
// has an empty directory in place of the data.
func checkPod(s *apps.StatefulSet) *core.Pod {
	template := s.Spec.Template.DeepCopy()
	p := &core.Pod{ObjectMeta: template.ObjectMeta, Spec: template.Spec}
	p.Name = decide.CheckName(s.Name)
	p.OwnerReferences = []meta.OwnerReference{{APIVersion: "apps/v1", Kind: "StatefulSet", Name: s.Name, UID: s.UID}}
	meta.SetMetaDataLabel(&p.ObjectMeta, nameLabel, p.Name) // with the nodes' label, it would count for their Services
	meta.SetMetaDataLabel(&p.ObjectMeta, apps.StatefulSetRevisionLabel, s.Status.UpdateRevision)
	p.Spec.Affinity, p.Spec.TopologySpreadConstraints = nil, nil
	p.Spec.RestartPolicy, p.Spec.TerminationGracePeriodSeconds = core.RestartPolicyOnFailure, nil
	for _, claim := range s.Spec.VolumeClaimTemplates {
		p.Spec.Volumes = append(p.Spec.Volumes, core.Volume{Name: claim.Name, VolumeSource: core.VolumeSource{EmptyDir: new(core.EmptyDirVolumeSource)}})
	}
	p.Spec.Containers = nil
	for _, c := range template.Spec.Containers {
		if c.Name != nodeContainer {
			continue
		}
		p.Spec.Containers = []core.Container{{
			Name: c.Name, Image: c.Image, ImagePullPolicy: c.ImagePullPolicy, Command: c.Command, Args: []string{"check"},
			Env: c.Env, EnvFrom: c.EnvFrom, VolumeMounts: c.VolumeMounts, SecurityContext: c.SecurityContext,
			TerminationMessagePolicy: core.TerminationMessageFallbackToLogsOnError,
			Resources: core.ResourceRequirements{
				Requests: core.ResourceList{core.ResourceCPU: resource.MustParse("10m"), core.ResourceMemory: resource.MustParse("32Mi")},
				Limits:   core.ResourceList{core.ResourceMemory: resource.MustParse("256Mi")},
			},
		}}
	}
	return p
}

// checkOf judges by the container, because an injected sidecar would keep the pod running. An evicted pod gets no revision, so it is replaced.
func checkOf(p *core.Pod) *decide.Check {
	check := new(decide.Check)
	if p.Status.Phase != core.PodFailed {
		check.Revision = p.Labels[apps.StatefulSetRevisionLabel]
	}
	for _, c := range p.Status.ContainerStatuses {
		switch exit := cmp.Or(c.State.Terminated, c.LastTerminationState.Terminated); {
		case c.Name != nodeContainer:
		case exit != nil && exit.ExitCode == 0:
			check.Passed = true
		case exit != nil:
			check.Failure = cmp.Or(strings.TrimSpace(exit.Message), exit.Reason)
		case fails(c):
			check.Failure = cmp.Or(c.State.Waiting.Message, c.State.Waiting.Reason)
		}
	}
	return check
}
