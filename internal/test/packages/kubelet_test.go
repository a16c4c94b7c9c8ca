//go:build blackbox

package packages

import (
	"cmp"
	"fmt"
	"os"
	"strings"
	"syscall"
	"time"
)

// statefulSet has the fields that the test obeys.
type statefulSet struct {
	ServiceName, PodManagementPolicy string
	Replicas                         int
	Template                         struct{ Spec podSpec }
}

type podSpec struct {
	ServiceAccountName string
	SecurityContext    struct{ RunAsUser, RunAsGroup, FSGroup int }
	Containers         []containerSpec
	Volumes            []volume
}

type volume struct {
	Name                  string
	ConfigMap             struct{ Name string }
	PersistentVolumeClaim struct{ ClaimName string }
	Secret                struct {
		SecretName  string
		DefaultMode os.FileMode
		Optional    bool
		Items       []struct{ Key, Path string }
	}
}

type containerSpec struct {
	Name    string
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

// sync reads the objects after a change. Running pods get the new files, and keep their variables.
func (k *kubernetes) sync() {
	k.set = statefulSet{}
	k.get("statefulset/rondo", "spec", &k.set)
	var service struct{ PublishNotReadyAddresses bool }
	if k.get("service/"+k.set.ServiceName, "spec", &service); !service.PublishNotReadyAddresses || k.set.PodManagementPolicy != "Parallel" {
		k.t.Fatal("the founders would wait for each other for ever: the test starts and names pods that are not ready")
	}
	var secrets []struct {
		Metadata struct{ Name string }
		Data     map[string][]byte
	}
	k.get("secrets", "items", &secrets)
	k.secrets = map[string]map[string][]byte{}
	for _, s := range secrets {
		k.secrets[s.Metadata.Name] = s.Data
	}
	write(k.t, k.account+"/token", k.kubectl("create", "token", k.set.Template.Spec.ServiceAccountName))
	write(k.t, k.account+"/ca.crt", read(k.t, k.authority))
	k.project(k.set.Template.Spec)
}

// project writes the files of a pod's ConfigMaps and Secrets.
func (k *kubernetes) project(pod podSpec) {
	for _, v := range pod.Volumes {
		key := pod.Containers[0].Name + "/" + v.Name
		if k.projected[key] == "" {
			k.projected[key] = k.t.TempDir()
		}
		for name, text := range k.files(v) {
			path := k.projected[key] + "/" + name
			must(k.t, os.WriteFile(path+".new", []byte(text), cmp.Or(v.Secret.DefaultMode, 0o644)))
			must(k.t, os.Chown(path+".new", 0, pod.SecurityContext.FSGroup))
			must(k.t, os.Rename(path+".new", path))
		}
	}
}

func (k *kubernetes) files(v volume) map[string]string {
	files := map[string]string{}
	secret, exists := k.secrets[v.Secret.SecretName]
	switch {
	case v.ConfigMap.Name != "":
		k.get("configmap/"+v.ConfigMap.Name, "data", &files)
	case v.Secret.SecretName != "" && !exists && !v.Secret.Optional:
		k.t.Fatalf("the pod would wait for the Secret %s", v.Secret.SecretName)
	case v.Secret.Items != nil:
		for _, item := range v.Secret.Items {
			files[item.Path] = string(secret[item.Key])
		}
	default:
		for name, content := range secret {
			files[name] = string(content)
		}
	}
	return files
}

// claim returns the directory of a persistent volume.
func (k *kubernetes) claim(name string, group int) string {
	if k.claims[name] == "" {
		k.claims[name] = k.t.TempDir()
		run(k.t, "sh", "-ec", `mkdir -m 700 "$1/lost+found"; chgrp "$2" "$1"; chmod 2775 "$1"`, "sh", k.claims[name], fmt.Sprint(group))
	}
	return k.claims[name]
}

func (k *kubernetes) container() containerSpec { return k.set.Template.Spec.Containers[0] }

func (k *kubernetes) host(ordinal int) string {
	return fmt.Sprintf("rondo-%d.%s.%s.svc", ordinal, k.set.ServiceName, namespace)
}

// startPod starts a pod on a machine of its own, whose name is machine-NAME.
func (k *kubernetes) startPod(name, ip string, pod podSpec) *container {
	spec, rights := pod.Containers[0], pod.SecurityContext
	c := &container{name: name, ip: ip, user: fmt.Sprint(rights.RunAsUser, ":", rights.RunAsGroup), argv: spec.Command}
	c.env = k.environment(spec, map[string]string{"metadata.name": name, "metadata.namespace": namespace, "status.podIP": ip, "spec.nodeName": "machine-" + name})
	if k.tlsFlags != nil {
		c.adminFlags = []string{"--config", "/etc/rondo/hooks/admin.yml"}
	}
	sources := map[string]string{"data": k.claim("data-"+name, rights.FSGroup)}
	for _, v := range pod.Volumes {
		sources[v.Name] = k.projected[spec.Name+"/"+v.Name]
		if claim := v.PersistentVolumeClaim.ClaimName; claim != "" {
			sources[v.Name] = k.claim(claim, rights.FSGroup)
		}
	}
	c.mounts = []mount{{k.account, "/var/run/secrets/kubernetes.io/serviceaccount", true}}
	for _, m := range spec.VolumeMounts {
		if sources[m.Name] == "" {
			k.t.Fatalf("%s has no volume %s", name, m.Name)
		}
		c.mounts = append(c.mounts, mount{sources[m.Name], m.MountPath, m.ReadOnly})
	}
	return k.start(c)
}

// awaitExit waits until a pod ends by itself, and returns its exit status; -1 if it had to be killed.
func awaitExit(pod *container) int {
	select {
	case <-pod.exited:
	case <-time.After(happenWithin):
	}
	defer pod.unplug()
	return pod.stop(syscall.SIGKILL)
}

// runJob runs a CronJob once, and returns its exit status.
func (k *kubernetes) runJob(name string) int {
	var pod podSpec
	k.get("cronjob/"+name, "spec.jobTemplate.spec.template.spec", &pod)
	k.project(pod)
	return awaitExit(k.startPod(name, address(200), pod))
}

// create starts a pod of the StatefulSet. Until its startup probe has passed, DNS has the pod's previous address or none.
func (k *kubernetes) create(ordinal int, ip string) {
	spec := k.container()
	k.pods[ordinal] = k.startPod(fmt.Sprint("rondo-", ordinal), ip, k.set.Template.Spec)
	eventually(k.t, k.probe(ordinal, spec.StartupProbe)...)
	run(k.t, k.probe(ordinal, spec.LivenessProbe)...)
	k.publish(k.host(ordinal), ip)
}

// environment returns the variables of a pod with these fields. A value can refer to an earlier variable.
func (k *kubernetes) environment(spec containerSpec, fields map[string]string) (env []string) {
	earlier := []string{"$$", "$"}
	for _, v := range spec.Env {
		value := strings.NewReplacer(earlier...).Replace(v.Value) + fields[v.ValueFrom.FieldRef.FieldPath]
		if from := v.ValueFrom.SecretKeyRef; from.Name != "" {
			value = string(k.secrets[from.Name][from.Key])
		}
		if value == "" && !strings.HasPrefix(v.ValueFrom.FieldRef.FieldPath, "metadata.labels") { // a pod may lack a label
			k.t.Fatalf("%s has no value", v.Name)
		}
		env, earlier = append(env, v.Name+"="+value), append(earlier, "$("+v.Name+")", value)
	}
	return env
}

// port returns the number of a named port of the nodes, or 0.
func (k *kubernetes) port(name string) int {
	for _, named := range k.container().Ports {
		if named.Name == name {
			return named.ContainerPort
		}
	}
	return 0
}

// probe returns the arguments that run a probe of a pod.
func (k *kubernetes) probe(ordinal int, p probe) []string {
	port := k.port(p.HTTPGet.Port)
	return []string{"curl", "--noproxy", "*", "--fail-with-body", "--max-time", "5", fmt.Sprintf("http://%s:%d%s", k.pods[ordinal].ip, port, p.HTTPGet.Path)}
}

func (k *kubernetes) awaitReady(ordinal int) {
	k.t.Helper()
	eventually(k.t, k.probe(ordinal, k.container().ReadinessProbe)...)
}
