//go:build blackbox

package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"
)

const namespace = "shop"

// kubernetes is a real API server. The methods in kubelet_test.go do the work of the controllers, the kubelet and DNS.
type kubernetes struct {
	*engine
	home      string // the operator's working directory
	authority string // the file of the API server's authority
	set       statefulSet
	secrets   map[string]map[string][]byte
	projected map[string]string // directories of the ConfigMaps and Secrets, by container and volume
	claims    map[string]string // directories of the persistent volumes, by claim
	account   string            // directory of the service account
	pods      map[int]*container
	tlsFlags  []string // for redis-cli
}

// newKubernetes returns an API server with a namespace, and with the Secrets that every cluster needs.
func newKubernetes(t *testing.T) *kubernetes {
	needFullRun(t, "etcd", "kube-apiserver", "kubectl", "helm", "openssl")
	k := &kubernetes{engine: newEngine(t), home: t.TempDir(), account: t.TempDir(),
		projected: map[string]string{}, claims: map[string]string{}, pods: map[int]*container{}}
	k.authority = k.startAPIServer()
	k.kubectl("create", "namespace", namespace)
	k.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/warn=restricted")
	k.follow("Kubernetes", "create secret")
	return k
}

// startAPIServer points kubectl at a new API server, and returns the file of that server's authority.
func (k *kubernetes) startAPIServer() string {
	dir := k.t.TempDir()
	write(k.t, dir+"/tokens", "test,admin,admin,system:masters\n")
	run(k.t, "openssl", "genrsa", "-out", dir+"/accounts.key", "2048")
	background(k.t, "etcd", exec.Command("etcd", "--data-dir", dir+"/etcd", "--unsafe-no-fsync", "--log-level", "error"))
	background(k.t, "kube-apiserver", exec.Command("kube-apiserver", "--etcd-servers=http://127.0.0.1:2379", "--cert-dir="+dir,
		"--bind-address="+gateway, "--advertise-address="+gateway, "--secure-port=443", "--service-cluster-ip-range=10.89.0.0/24",
		"--authorization-mode=RBAC", "--token-auth-file="+dir+"/tokens", "--service-account-issuer=https://kubernetes.default.svc",
		"--service-account-key-file="+dir+"/accounts.key", "--service-account-signing-key-file="+dir+"/accounts.key"))
	k.publish("kubernetes.default.svc", gateway)
	write(k.t, dir+"/config", fmt.Sprintf(`{current-context: test,
contexts: [{name: test, context: {cluster: test, user: test, namespace: %s}}], users: [{name: test, user: {token: test}}],
clusters: [{name: test, cluster: {server: "https://%s", certificate-authority: apiserver.crt}}]}`, namespace, gateway))
	k.t.Setenv("KUBECONFIG", dir+"/config")
	k.t.Setenv("KUBECACHEDIR", dir+"/cache")
	eventually(k.t, "kubectl", "get", "--raw", "/readyz")
	return dir + "/apiserver.crt"
}

func (k *kubernetes) kubectl(args ...string) string {
	k.t.Helper()
	return run(k.t, append([]string{"kubectl"}, args...)...)
}

func (k *kubernetes) get(object, field string, into any) {
	k.t.Helper()
	must(k.t, json.Unmarshal([]byte(k.kubectl("get", object, "--output", "jsonpath={."+field+"}")), into))
}

// shell runs a script as the operator.
func (k *kubernetes) shell(script string) string {
	k.t.Helper()
	return run(k.t, "env", "--chdir="+k.home, "PATH="+k.image.root+"/usr/bin:"+os.Getenv("PATH"), "sh", "-ec", script)
}

// follow runs a block of the manual.
func (k *kubernetes) follow(heading, text string) {
	k.t.Helper()
	k.shell(block(k.t, "containers.md", heading, text))
}

// apply gives objects to the API server. An unknown field or a warning is an error.
func (k *kubernetes) apply(objects string, flags ...string) {
	k.t.Helper()
	write(k.t, k.home+"/objects.yaml", objects)
	k.kubectl(append([]string{"apply", "--validate=strict", "--warnings-as-errors", "--filename", k.home + "/objects.yaml"}, flags...)...)
}

// helm installs or upgrades the release rondo.
func (k *kubernetes) helm(command string, flags ...string) {
	k.t.Helper()
	run(k.t, slices.Concat([]string{"helm", command, "rondo", checkout(chart)}, flags)...)
	k.sync()
}

// defineKind lets the API server store the objects of an operator. It does not check their fields.
func (k *kubernetes) defineKind(group, kind string) {
	plural := strings.ToLower(kind) + "s"
	k.apply(fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[3]s.%[1]s}
spec: {group: %[1]s, scope: Namespaced, names: {kind: %[2]s, plural: %[3]s},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}`, group, kind, plural))
	eventually(k.t, "kubectl", "get", plural)
}
