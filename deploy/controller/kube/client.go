package kube

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	apps "k8s.io/api/apps/v1"
	core "k8s.io/api/core/v1"
	apierrors "k8s.io/apimachinery/pkg/api/errors"
	meta "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/apimachinery/pkg/fields"
	"k8s.io/apimachinery/pkg/runtime"
	"k8s.io/apimachinery/pkg/runtime/schema"
	"k8s.io/apimachinery/pkg/runtime/serializer"
	"k8s.io/apimachinery/pkg/types"
	"k8s.io/client-go/rest"
	"k8s.io/client-go/tools/cache"

	"github.com/rondokv/rondo/deploy/controller/decide"
)

// manager is the controller's name in events and in managed fields.
const manager = "rondo-controller"

const requestTimeout = 10 * time.Second

// ErrStale means that the StatefulSet has changed since the snapshot. A signal on Changed follows.
var ErrStale = errors.New("the StatefulSet has changed")

// Client follows a StatefulSet and its pods.
type Client struct {
	namespace, name string
	apps, core      *rest.RESTClient
	sets, pods      cache.SharedInformer
	changed         chan struct{}
}

// New returns a client. It uses two API groups directly, because the generated clientset would link all of them.
func New(config *rest.Config, namespace, name string) (c *Client, err error) {
	c = &Client{namespace: namespace, name: name, changed: make(chan struct{}, 1)}
	if c.apps, err = restClient(*config, "/apis", apps.SchemeGroupVersion); err != nil {
		return nil, err
	}
	if c.core, err = restClient(*config, "/api", core.SchemeGroupVersion); err != nil {
		return nil, err
	}
	byName := fields.OneTermEqualSelector("metadata.name", name)
	byLabel := func(o *meta.ListOptions) {
		o.LabelSelector = fmt.Sprintf("%s in (%s,%s)", nameLabel, name, decide.CheckName(name))
	}
	c.sets = cache.NewSharedInformer(cache.NewListWatchFromClient(c.apps, "statefulsets", namespace, byName), &apps.StatefulSet{}, 0)
	c.pods = cache.NewSharedInformer(cache.NewFilteredListWatchFromClient(c.core, "pods", namespace, byLabel), &core.Pod{}, 0)
	notify := func(any) {
		select {
		case c.changed <- struct{}{}:
		default: // one signal stands for any number of changes
		}
	}
	handler := cache.ResourceEventHandlerFuncs{AddFunc: notify, DeleteFunc: notify, UpdateFunc: func(_, o any) { notify(o) }}
	for _, informer := range []cache.SharedInformer{c.sets, c.pods} {
		if _, err = informer.AddEventHandler(handler); err != nil {
			return nil, err
		}
	}
	return c, nil
}

func restClient(config rest.Config, path string, version schema.GroupVersion) (*rest.RESTClient, error) {
	scheme := runtime.NewScheme()
	if err := errors.Join(apps.AddToScheme(scheme), core.AddToScheme(scheme)); err != nil {
		return nil, err
	}
	config.APIPath, config.GroupVersion, config.UserAgent = path, &version, manager
	config.NegotiatedSerializer = serializer.NewCodecFactory(scheme).WithoutConversion()
	return rest.RESTClientFor(&config)
}

// Watch keeps the client's cache current until ctx ends.
func (c *Client) Watch(ctx context.Context) {
	var pods sync.WaitGroup
	pods.Go(func() { c.pods.RunWithContext(ctx) })
	c.sets.RunWithContext(ctx)
	pods.Wait()
}

// Changed signals that the StatefulSet or a pod has changed.
func (c *Client) Changed() <-chan struct{} { return c.changed }

// Read returns the cached objects. It waits until Watch has filled the cache.
func (c *Client) Read(ctx context.Context) (Snapshot, error) {
	if !cache.WaitForCacheSync(ctx.Done(), c.sets.HasSynced, c.pods.HasSynced) {
		return Snapshot{}, ctx.Err()
	}
	sets := c.sets.GetStore().List()
	if len(sets) == 0 {
		return Snapshot{}, fmt.Errorf("the StatefulSet %s does not exist", c.name)
	}
	var pods []*core.Pod
	for _, p := range c.pods.GetStore().List() {
		pods = append(pods, p.(*core.Pod))
	}
	return snapshotOf(sets[0].(*apps.StatefulSet), pods), nil
}

// Write stores a decision in the StatefulSet of its snapshot. The cache can be arbitrarily old. So if the decision changes anything, also
// by a leave or a deletion, Write succeeds only if the snapshot has the latest version of the StatefulSet.
func (c *Client) Write(ctx context.Context, from Snapshot, d decide.Decision) error {
	written, err := c.patch(ctx, from.object, func(s *apps.StatefulSet) { apply(s, d.Set) })
	if written == from.object && err == nil && len(d.Leave)+len(d.Delete) > 0 {
		err = c.requireLatest(ctx, written)
	}
	if err != nil {
		return err
	}
	// Kubernetes records the owners of the fields that a request changes, so this takes a second request.
	if _, err = c.patch(ctx, written, disown); errors.Is(err, ErrStale) {
		return nil // the next Write repeats it
	}
	return err
}

// Hold stores only the held pods and the heartbeat.
func (c *Client) Hold(ctx context.Context, from Snapshot, to decide.Set) error {
	_, err := c.patch(ctx, from.object, func(s *apps.StatefulSet) { applyHeld(s, to) })
	return err
}

// requireLatest returns ErrStale if the API server has another version. It lists, because the controller has no right to get.
func (c *Client) requireLatest(ctx context.Context, s *apps.StatefulSet) error {
	var latest apps.StatefulSetList
	err := c.apps.Get().Namespace(c.namespace).Resource("statefulsets").
		Param("fieldSelector", fields.OneTermEqualSelector("metadata.name", c.name).String()).Timeout(requestTimeout).Do(ctx).Into(&latest)
	if err == nil && (len(latest.Items) != 1 || latest.Items[0].ResourceVersion != s.ResourceVersion) {
		return ErrStale
	}
	return err
}

// patch returns old if the edit changes nothing, and then sends no request.
func (c *Client) patch(ctx context.Context, old *apps.StatefulSet, edit func(*apps.StatefulSet)) (*apps.StatefulSet, error) {
	body, err := patchOf(old, edit)
	if body == nil {
		return old, err
	}
	written := new(apps.StatefulSet)
	err = c.apps.Patch(types.StrategicMergePatchType).Namespace(c.namespace).Resource("statefulsets").Name(c.name).
		Param("fieldManager", manager).Body(body).Timeout(requestTimeout).Do(ctx).Into(written)
	if apierrors.IsConflict(err) {
		err = ErrStale
	}
	return written, err
}

// Delete deletes a pod, but not its successor.
func (c *Client) Delete(ctx context.Context, pod decide.Pod) error {
	return c.core.Delete().Namespace(c.namespace).Resource("pods").Name(decide.PodName(c.name, pod.Ordinal)).
		Body(meta.NewPreconditionDeleteOptions(pod.UID)).Timeout(requestTimeout).Do(ctx).Error()
}

// Publish creates an event about the StatefulSet. The recorder of client-go would drop events after a burst, also the latest.
func (c *Client) Publish(ctx context.Context, about Snapshot, e decide.Event) error {
	now := meta.Now()
	event := &core.Event{
		ObjectMeta:     meta.ObjectMeta{Name: fmt.Sprintf("%s.%x", c.name, now.UnixNano())},
		InvolvedObject: core.ObjectReference{APIVersion: "apps/v1", Kind: "StatefulSet", Namespace: c.namespace, Name: c.name, UID: about.object.UID},
		Source:         core.EventSource{Component: manager},
		Type:           core.EventTypeNormal, Reason: e.Reason, Message: e.Message, FirstTimestamp: now, LastTimestamp: now, Count: 1,
	}
	if e.Warning {
		event.Type = core.EventTypeWarning
	}
	return c.core.Post().Namespace(c.namespace).Resource("events").Body(event).Timeout(requestTimeout).Do(ctx).Error()
}
