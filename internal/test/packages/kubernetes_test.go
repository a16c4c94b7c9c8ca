//go:build blackbox

package packages

import (
	"fmt"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
)

// The chart with its default values, which is the plain manifest.
func TestKubernetes(t *testing.T) {
	k := newKubernetes(t)
	// The API server refuses a manifest that changes an immutable field of the released manifest.
	k.apply(run(t, "git", "show", "010f5807:deploy/kubernetes/rondo.yaml"))
	k.apply(read(t, checkout(manifest)))
	k.sync()
	for i := range 3 {
		k.create(i, address(10+i))
	}
	founders := k.expectMembers(3)
	run(t, k.client(writeKeys, "-c", "-h", k.host(0))...)
	run(t, k.client(`echo SENTINEL MASTERS | cli | grep -x 27379`, "-h", k.host(0), "-p", "26379")...)
	same := func(after string) {
		t.Helper()
		if now := k.expectMembers(3); !slices.Equal(now, founders) {
			t.Fatalf("after %s the members are %v, and were %v", after, now, founders)
		}
		k.checkKeys(after)
	}

	k.rollOut(20)
	same("a rolling update")

	k.scale(0)
	k.delete(0, 1, 2)
	k.prepareClientTLS()
	k.helm("install", "--take-ownership", "--server-side=false", "--set", "tls.clients.enabled=true")
	for i := range 3 {
		k.create(i, address(30+i))
	}
	same("scaling to 0, and a start by Helm with TLS")

	for _, pod := range k.pods {
		pod.stop(syscall.SIGKILL)
		pod.unplug()
	}
	for i := range 3 {
		k.create(i, address(30+(i+1)%3))
	}
	same("a crash of all pods, which then got each other's addresses")

	k.helm("upgrade", "--reuse-values", "--set", "replicaCount=5,image.tag=next")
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
	delete(k.claims, "data-rondo-1")
	k.create(1, address(61))
	k.expectMembers(4)
	k.checkKeys("the loss of a founder's volume")
}

// rollOut replaces three pods, one at a time. Their new addresses begin at first.
func (k *kubernetes) rollOut(first int) {
	for i := 2; i >= 0; i-- {
		k.delete(i)
		k.create(i, address(first+i))
		k.awaitReady(i)
	}
}

func (k *kubernetes) prepareClientTLS() {
	k.follow("TLS for clients", "openssl")
	k.tlsFlags = []string{"--tls", "--cacert", k.home + "/certs/ca.crt"}
}

// client returns the arguments of engine.redis for the default user.
func (k *kubernetes) client(script string, flags ...string) []string {
	return k.redis(script, slices.Concat(k.tlsFlags, []string{"-a", string(k.secrets["rondo"]["password"])}, flags)...)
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
	script := checkKeys
	if k.tlsFlags != nil {
		script = strings.ReplaceAll(script, "3000", "30") // redis-cli makes a new TLS connection for each redirect
	}
	run(k.t, k.client(script, "-c", "-h", k.host(1))...)
	run(k.t, k.client(checkKeys, "-p", "7379", "-h", k.host(2))...)
	k.t.Log("all keys are there after", after)
}
