//go:build blackbox

package kubernetes

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"slices"
	"testing"
	"time"

	"github.com/rondokv/rondo/test/harness"
)

// No action waits for the previous action's effect.
func TestSeeded(t *testing.T) {
	t.Parallel()
	first := harness.Seed(t)
	for seed := first; seed < first+3; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			s := newScenario(t, long)
			d := &disturber{scenario: s, random: rand.New(rand.NewPCG(seed, 0)), wanted: 4}
			s.start(d.wanted, "")
			actions := slices.Concat(
				slices.Repeat([]func(){d.scaleByHelm, d.scaleByKubectl}, 4),
				slices.Repeat([]func(){d.restart, d.deletePod, d.deletePodAtOnce, d.killController}, 3))
			for _, i := range d.random.Perm(len(actions)) {
				actions[i]()
				time.Sleep(time.Duration(d.random.Int64N(int64(12 * time.Second))))
			}
			s.awaitSize(d.wanted)
			s.load.finish()
			harness.Must(t, rolledOut(s.api.statefulSet(), s.api.pods("rondo"), d.wanted))
		})
	}
}

// disturber has the actions of TestSeeded. How many numbers an action draws does not depend on the cluster's state.
type disturber struct {
	*scenario
	random *rand.Rand
	wanted int
}

func (d *disturber) scaleByHelm() {
	d.wanted = 3 + d.random.IntN(4)
	d.upgrade(fmt.Sprint("replicaCount=", d.wanted))
}

// scaleByKubectl avoids the present number of pods, which would change no object. The controller may change that number meanwhile.
func (d *disturber) scaleByKubectl() {
	choices := d.random.Perm(4)
	d.await("kubectl has scaled", func() error {
		present := d.api.statefulSet().Spec.Replicas
		d.wanted = 3 + choices[0]
		if d.wanted == present {
			d.wanted = 3 + choices[1]
		}
		command := fmt.Sprintf("kubectl scale statefulset/rondo --current-replicas %d --replicas %d", present, d.wanted)
		d.log("%s", command)
		_, err := d.try(command)
		return err
	})
}

// kubectl refuses two restarts within a second.
func (d *disturber) restart() { d.step("kubectl rollout restart statefulset/rondo; sleep 1") }

func (d *disturber) deletePod() {
	d.step("kubectl delete pod %s --wait=false --ignore-not-found", d.anyPod())
}

func (d *disturber) deletePodAtOnce() {
	d.step("kubectl delete pod %s --wait=false --ignore-not-found --grace-period 1", d.anyPod())
}

func (d *disturber) anyPod() string {
	pods := d.api.pods("rondo")
	return pods[int(d.random.Float64()*float64(len(pods)))].Metadata.Name
}

// killController also deletes the pod, because the kubelet would wait longer before each restart.
func (d *disturber) killController() {
	d.await("the controller is killed", func() error {
		pods := d.api.pods("rondo-controller")
		i := slices.IndexFunc(pods, pod.ready)
		if i < 0 {
			return errors.New("no controller runs")
		}
		_, err := d.try(pods[i].killCommand() + "; kubectl delete pod --now --wait=false " + pods[i].Metadata.Name)
		return err
	})
}
