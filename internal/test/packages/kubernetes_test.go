//go:build blackbox

package packages

import (
	"fmt"
	"slices"
	"sync"
	"syscall"
	"testing"
)

func TestKubernetes(t *testing.T) {
	k := newKubernetes(t)
	for i := range 3 {
		k.create(i, address(10+i))
	}
	founders := k.expectMembers(3)
	run(t, k.redis(writeKeys, "-c", "-h", k.host(0), "-a", k.password())...)
	run(t, k.redis(`echo SENTINEL MASTERS | cli | grep -x 27379`, "-h", k.host(0), "-p", "26379", "-a", k.password())...)
	same := func(after string) {
		t.Helper()
		if now := k.expectMembers(3); !slices.Equal(now, founders) {
			t.Fatalf("after %s the members are %v, and were %v", after, now, founders)
		}
		k.checkKeys(after)
	}

	for i := 2; i >= 0; i-- {
		k.delete(i)
		k.create(i, address(20+i))
		k.awaitReady(i)
	}
	same("a rolling update")

	k.scale(0)
	k.delete(0, 1, 2)
	k.adminTLS = true
	k.scale(3)
	for i := range 3 {
		k.create(i, address(30+i))
	}
	same("scaling to 0 and back")

	for _, pod := range k.pods {
		pod.stop(syscall.SIGKILL)
		pod.unplug()
	}
	for i := range 3 {
		k.create(i, address(30+(i+1)%3))
	}
	same("a crash of all pods, which then got each other's addresses")

	k.scale(5)
	k.create(3, address(43))
	k.create(4, address(44))
	five := k.expectMembers(5)
	k.delete(4)
	k.create(4, address(45))
	if now := k.expectMembers(5); !slices.Equal(now, five) {
		t.Fatalf("after a restart of pod 4 the members are %v, and were %v", now, five)
	}
	k.scale(3)
	k.delete(3, 4)
	same("scaling from 5 to 3")

	k.scale(4)
	k.create(3, address(53))
	k.expectMembers(4)
	k.checkKeys("scaling up with the volume of a node that has left")

	k.delete(1)
	delete(k.volumes, 1)
	k.create(1, address(61))
	k.expectMembers(4)
	k.checkKeys("the loss of a founder's volume")
}

// delete stops pods together, as the kubelet does: first the preStop hook, then SIGTERM.
func (k *kubernetes) delete(ordinals ...int) {
	var stopping sync.WaitGroup
	for _, i := range ordinals {
		pod := k.pods[i]
		stopping.Go(func() {
			// The hook dies with the container, so its exit status says nothing.
			out, err := try(pod.exec(k.container().Lifecycle.PreStop.Exec.Command...)...)
			if status := pod.stop(syscall.SIGTERM); status != 0 {
				k.t.Errorf("%s exited with status %d; its hook: %s %v", pod.name, status, out, err)
			}
		})
	}
	stopping.Wait()
	for _, i := range ordinals {
		k.pods[i].unplug()
		delete(k.pods, i)
	}
}

func (k *kubernetes) scale(replicas int) {
	k.kubectl("scale", "statefulset", "rondo", fmt.Sprint("--replicas=", replicas))
}

// expectMembers waits until all pods are ready, and the ring is healthy. It returns the ids of the members.
func (k *kubernetes) expectMembers(count int) (ids []string) {
	k.t.Helper()
	for i := range k.pods {
		k.awaitReady(i)
	}
	for _, pod := range k.pods {
		if ids = pod.members(k.t); len(ids) != count {
			k.t.Fatalf("%s knows the members %v, want %d", pod.name, ids, count)
		}
	}
	return ids
}

func (k *kubernetes) checkKeys(after string) {
	k.t.Helper()
	run(k.t, k.redis(checkKeys, "-c", "-h", k.host(1), "-a", k.password())...)
	run(k.t, k.redis(checkKeys, "-p", "7379", "-h", k.host(2), "-a", k.password())...)
	k.t.Log("all keys are there after", after)
}
