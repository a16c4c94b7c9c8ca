//go:build blackbox

package kubernetes

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

// apiProxy is the kubectl proxy of testdata/machine. A request costs far less than a run of kubectl.
const apiProxy = "http://127.0.0.1:8001"

// api reads the objects of one namespace.
type api struct {
	t         *testing.T
	namespace string
}

type metadata struct {
	Name, UID, DeletionTimestamp string
	Generation                   int
	Labels, Annotations          map[string]string
}

type statefulSet struct {
	Metadata metadata
	Spec     struct{ Replicas int }
	Status   struct {
		ObservedGeneration, ReadyReplicas int
		UpdateRevision                    string
	}
}

type pod struct {
	Metadata metadata
	Status   struct {
		PodIP             string
		ContainerStatuses [1]container
	}
}

type container struct {
	ContainerID      string
	Ready            bool
	RestartCount     int
	State, LastState struct {
		Running    *struct{}
		Terminated struct{ ExitCode int }
	}
}

func (p pod) container() container { return p.Status.ContainerStatuses[0] }
func (p pod) runs() bool           { return p.container().State.Running != nil }
func (p pod) ready() bool          { return p.container().Ready && p.Metadata.DeletionTimestamp == "" }

func (p pod) hasFailed() bool {
	return p.container().State.Terminated.ExitCode != 0 || p.container().LastState.Terminated.ExitCode != 0
}

// killCommand returns a command that ends the pod's process without any notice.
func (p pod) killCommand() string {
	return "ctr --namespace k8s.io tasks kill --signal KILL " + strings.TrimPrefix(p.container().ContainerID, "containerd://")
}

func (a api) get(group, path string, into any) {
	a.t.Helper()
	harness.Must(a.t, getJSON(http.DefaultClient, fmt.Sprintf("%s/%s/namespaces/%s/%s", apiProxy, group, a.namespace, path), into))
}

func (a api) statefulSet() (set statefulSet) {
	a.get("apis/apps/v1", "statefulsets/rondo", &set)
	return set
}

// pods returns the pods of rondo or of rondo-controller, sorted by name.
func (a api) pods(app string) []pod {
	var list struct{ Items []pod }
	a.get("api/v1", "pods?labelSelector=app.kubernetes.io/name%3D"+app, &list)
	return list.Items
}

// pod returns the pod of a node, or the zero value.
func (a api) pod(name string) pod {
	for _, p := range a.pods("rondo") {
		if p.Metadata.Name == name {
			return p
		}
	}
	return pod{}
}

func (a api) secret(name, key string) string {
	var secret struct{ Data map[string][]byte }
	a.get("api/v1", "secrets/"+name, &secret)
	return string(secret.Data[key])
}

func (a api) hasEvent(reason string) bool {
	var list struct{ Items []struct{} }
	a.get("api/v1", "events?fieldSelector=reason%3D"+reason, &list)
	return len(list.Items) > 0
}

func getJSON(client *http.Client, address string, into any) error {
	reply, err := client.Get(address)
	if err != nil {
		return err
	}
	defer reply.Body.Close()
	if reply.StatusCode != http.StatusOK {
		return fmt.Errorf("GET %s: %s", address, reply.Status)
	}
	return json.NewDecoder(reply.Body).Decode(into)
}
