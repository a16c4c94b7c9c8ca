package kube

import (
	"reflect"
	"testing"

	apps "k8s.io/api/apps/v1"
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
