//go:build blackbox

package packages

import (
	"encoding/json"
	"fmt"
	"os"
	"os/exec"
	"runtime"
	"strings"
	"testing"
)

const namespace = "shop"

// kubernetes is a real API server with the manifests applied. Its methods do the work of the StatefulSet controller, the kubelet and DNS.
type kubernetes struct {
	*engine
	set      statefulSet
	mounts   map[string]string // directories of the ConfigMaps and Secrets, by the name of the volume
	account  string            // directory of the service account
	volumes  map[int]string    // directories of the persistent volumes, by ordinal
	pods     map[int]*container
	adminTLS bool // new pods have tls.admin-required
}

// statefulSet has the fields that the test obeys.
type statefulSet struct {
	ServiceName, PodManagementPolicy string
	Template                         struct {
		Spec struct {
			ServiceAccountName string
			SecurityContext    struct{ RunAsUser, RunAsGroup, FSGroup int }
			Containers         []containerSpec
			Volumes            []struct {
				Name      string
				ConfigMap struct{ Name string }
				Secret    struct {
					SecretName  string
					DefaultMode os.FileMode
				}
			}
		}
	}
}

type containerSpec struct {
	Command []string
	Env     []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Name, Key string }
		}
	}
	Ports []struct {
		Name          string
		ContainerPort int
	}
	StartupProbe, LivenessProbe, ReadinessProbe probe
	Lifecycle                                   struct {
		PreStop struct{ Exec struct{ Command []string } }
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
}

type probe struct{ HTTPGet struct{ Path, Port string } }

func newKubernetes(t *testing.T) *kubernetes {
	needFullRun(t, "etcd", "kube-apiserver", "kubectl", "openssl")
	k := &kubernetes{engine: newEngine(t), mounts: map[string]string{}, account: t.TempDir(), volumes: map[int]string{}, pods: map[int]*container{}}
	authority := k.startAPIServer()
	k.kubectl("create", "namespace", namespace)
	k.kubectl("label", "namespace", namespace, "pod-security.kubernetes.io/warn=restricted")

	// The manual's commands create the Secrets. The API server then checks the manifests, and a warning is an error.
	run(t, "env", "--chdir="+t.TempDir(), "PATH="+unpack(t, runtime.GOARCH)+"/bin:"+os.Getenv("PATH"), "sh", "-ec", block(t, "containers.md", "Kubernetes", "create secret"))
	k.kubectl("apply", "--validate=strict", "--warnings-as-errors", "--filename", checkout("deploy/kubernetes/rondo.yaml"))

	k.get("statefulset/rondo", "spec", &k.set)
	var service struct{ PublishNotReadyAddresses bool }
	if k.get("service/"+k.set.ServiceName, "spec", &service); !service.PublishNotReadyAddresses || k.set.PodManagementPolicy != "Parallel" {
		t.Fatal("the founders would wait for each other for ever: the test starts and names pods that are not ready")
	}
	pod := k.set.Template.Spec
	write(t, k.account+"/token", k.kubectl("create", "token", pod.ServiceAccountName))
	write(t, k.account+"/ca.crt", read(t, authority))
	for _, v := range pod.Volumes {
		dir := t.TempDir()
		k.mounts[v.Name] = dir
		if v.ConfigMap.Name != "" {
			var files map[string]string
			k.get("configmap/"+v.ConfigMap.Name, "data", &files)
			for name, text := range files {
				write(t, dir+"/"+name, text)
			}
			continue
		}
		for name, content := range k.secret(v.Secret.SecretName) {
			must(t, os.WriteFile(dir+"/"+name, content, v.Secret.DefaultMode))
			must(t, os.Chown(dir+"/"+name, 0, pod.SecurityContext.FSGroup))
		}
	}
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

func (k *kubernetes) secret(name string) (data map[string][]byte) {
	k.get("secret/"+name, "data", &data)
	return data
}

func (k *kubernetes) password() string { return string(k.secret("rondo")["password"]) }

func (k *kubernetes) container() containerSpec { return k.set.Template.Spec.Containers[0] }

func (k *kubernetes) host(ordinal int) string {
	return fmt.Sprintf("rondo-%d.%s.%s.svc", ordinal, k.set.ServiceName, namespace)
}

// create starts a pod. Until its startup probe has passed, DNS has the pod's previous address or none.
func (k *kubernetes) create(ordinal int, ip string) {
	spec, rights := k.container(), k.set.Template.Spec.SecurityContext
	pod := &container{name: fmt.Sprint("rondo-", ordinal), ip: ip, user: fmt.Sprint(rights.RunAsUser, ":", rights.RunAsGroup), argv: spec.Command}
	pod.env = k.environment(map[string]string{"metadata.name": pod.name, "metadata.namespace": namespace, "status.podIP": ip})
	if k.adminTLS {
		pod.env = append(pod.env, "RONDO_TLS_CERT=/etc/rondo/tls/node.crt", "RONDO_TLS_KEY=/etc/rondo/tls/node.key", "RONDO_TLS_ADMIN_REQUIRED=yes")
		pod.adminFlags = []string{"--config", "/etc/rondo/hooks/admin.yml"}
	}
	if k.volumes[ordinal] == "" {
		k.volumes[ordinal] = k.t.TempDir()
		run(k.t, "sh", "-ec", `mkdir -m 700 "$1/lost+found"; chgrp "$2" "$1"; chmod 2775 "$1"`, "sh", k.volumes[ordinal], fmt.Sprint(rights.FSGroup))
	}
	pod.mounts = []mount{{k.account, "/var/run/secrets/kubernetes.io/serviceaccount", true}}
	for _, m := range spec.VolumeMounts {
		source, ok := k.mounts[m.Name]
		if !ok {
			source = k.volumes[ordinal]
		}
		pod.mounts = append(pod.mounts, mount{source, m.MountPath, m.ReadOnly})
	}
	k.pods[ordinal] = k.start(pod)
	eventually(k.t, k.probe(ordinal, spec.StartupProbe)...)
	run(k.t, k.probe(ordinal, spec.LivenessProbe)...)
	k.publish(k.host(ordinal), ip)
}

// environment returns the variables of a pod with these fields. A value can refer to an earlier variable.
func (k *kubernetes) environment(fields map[string]string) (env []string) {
	var earlier []string
	for _, v := range k.container().Env {
		value := strings.NewReplacer(earlier...).Replace(v.Value) + fields[v.ValueFrom.FieldRef.FieldPath]
		if from := v.ValueFrom.SecretKeyRef; from.Name != "" {
			value = string(k.secret(from.Name)[from.Key])
		}
		if value == "" && !strings.HasPrefix(v.ValueFrom.FieldRef.FieldPath, "metadata.labels") { // a pod may lack a label
			k.t.Fatalf("%s has no value", v.Name)
		}
		env, earlier = append(env, v.Name+"="+value), append(earlier, "$("+v.Name+")", value)
	}
	return env
}

// probe returns the arguments that run a probe of a pod.
func (k *kubernetes) probe(ordinal int, p probe) []string {
	port := 0
	for _, named := range k.container().Ports {
		if named.Name == p.HTTPGet.Port {
			port = named.ContainerPort
		}
	}
	return []string{"curl", "--noproxy", "*", "--fail-with-body", "--max-time", "5", fmt.Sprintf("http://%s:%d%s", k.pods[ordinal].ip, port, p.HTTPGet.Path)}
}

func (k *kubernetes) awaitReady(ordinal int) {
	k.t.Helper()
	eventually(k.t, k.probe(ordinal, k.container().ReadinessProbe)...)
}
