//go:build blackbox

package packages

import (
	"encoding/json"
	"fmt"
	"net"
	"net/http/httptest"
	"net/http/httputil"
	"net/url"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/test/harness"
)

const (
	chart    = "deploy/helm/rondo"
	manifest = "deploy/kubernetes/rondo.yaml"
	// oddPassword would break YAML, JSON or a shell that got it without quotes.
	oddPassword = `a "b' \n $(POD_NAME) %s *}`
)

func TestChartMadeTheManifest(t *testing.T) {
	harness.Tool(t, "sha256sum")
	run(t, checkout("deploy/helm/manifest"), "--check")
	if !testing.Short() {
		harness.Tool(t, "helm")
		run(t, "sh", "-ec", `"$1" | diff "$2" -`, "sh", checkout("deploy/helm/manifest"), checkout(manifest))
	}
}

func TestChartRefusesMistakes(t *testing.T) {
	needFullRun(t, "helm")
	run(t, "helm", "lint", "--strict", checkout(chart))
	for _, c := range []struct{ values, want string }{
		{"replicaCount=2", "minimum"},
		{"tls.client.enabled=true", "not allowed"},
		{"tls.clients.mutual=true", "Set tls.clients.enabled"},
		{"users[0].name=app", "rules"},
		{"users[0].name=default,users[0].rules=off", "exists already"},
		{"settings.dir=/tmp", "manages the setting dir"},
		{"settings.tls.required=yes", "manages the setting tls.required"},
		{"settings.tier.secret-key=a", "manages the setting tier.secret-key"},
		{"tier.location=s3://cold", "needs both"},
		{"tier.credentialsSecret=a", "needs both"},
		{"tier.location=s3://cold,tier.localBytes=6Gi", "does not match"},
		{"tier.location=s3://cold,tier.localBytes=6gb,settings.tier.local-bytes=1gb", "would override"},
		{`podLabels.app\.kubernetes\.io/name=a`, "manages the label"},
		{"settings.unixsocketperm=432", "in quotes"},
		{"backup.s3=s3://a,backup.claim=b", "only one of"},
		{"backup.credentialsSecret=a", "need a repository"},
		{"backup.claim=a,backup.keySecret=b", "encrypts nothing"},
		{"backup.claim=a,backup.publicKeys={AGE-SECRET-KEY-1}", "does not match"},
		{"fullnameOverride=a.b", "Rename the release"},
	} {
		if _, err := try("helm", "template", "rondo", checkout(chart), "--set", c.values); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s: got %v, want an error with %q", c.values, err, c.want)
		}
	}
}

func TestChartRendersItsValues(t *testing.T) {
	needFullRun(t, "helm")
	const tier = "tier.location=s3://cold,tier.localBytes=6gb,"
	for _, c := range []struct{ values, want string }{
		{tier + "backup.credentialsSecret=a", `RONDO_TIER_LOCAL_BYTES, value: "6gb"`},
		{tier + "tier.endpoint=https://s3.test", `RONDO_TIER_ENDPOINT, value: "https://s3.test"`},
		{tier + "tier.credentialsSecret=a", `RONDO_TIER_SECRET_KEY, valueFrom: {secretKeyRef: {name: "a"`},
		{"settings.tier.location=s3://cold,settings.tier.local-bytes=6gb,backup.credentialsSecret=a", "local-bytes: 6gb"},
		{"podLabels.team=shop", "team: shop"},
		{"service.type=NodePort", "type: NodePort"},
		{"standalone=true", "replicas: 1\n"},
		{"standalone=true,replicaCount=0", "replicas: 0\n"},
		{"tier=null,service=null,podLabels=null,standalone=null", "replicas: 3\n"}, // as after --reuse-values from release 0.4
	} {
		if out := run(t, "helm", "template", "rondo", checkout(chart), "--set", c.values); !strings.Contains(out, c.want) {
			t.Errorf("%s: the objects lack %q", c.values, c.want)
		}
	}
}

// Helm reads its values as YAML 1.1, and writes them again for the node.
func TestChartKeepsTheMeaningOfSettings(t *testing.T) {
	needFullRun(t, "helm")
	dir := t.TempDir()
	render := func(settings string) (string, error) {
		write(t, dir+"/values.yaml", "settings: {"+settings+"}")
		return try("helm", "template", "rondo", checkout(chart), "--values", dir+"/values.yaml", "--show-only", "templates/hooks.yaml")
	}
	if _, err := render("unixsocketperm: 0660"); err == nil || !strings.Contains(err.Error(), "in quotes") {
		t.Errorf("an octal mode without quotes: %v", err)
	}
	for _, mode := range []string{`"0660"`, "660"} {
		out, err := render("durability: no, repair: {interval: off}, pipeline-order: off, transfer.rate: off, unixsocketperm: " + mode)
		must(t, err)
		var hooks struct{ Data map[string]string }
		must(t, yaml.Unmarshal([]byte(out), &hooks))
		write(t, dir+"/rondo.yml", hooks.Data["rondo.yml"])
		l, err := conf.Load(nil, dir+"/rondo.yml", nil)
		must(t, err)
		if l.Durability != conf.DurabilityNo || l.RepairInterval != 0 || l.PipelineOrder != conf.PipelineOrderOff || l.TransferRate != 0 || l.UnixSocketPerm != 0o660 {
			t.Errorf("the node misreads:\n%s", hooks.Data["rondo.yml"])
		}
	}
}

func TestChartWithAllFeatures(t *testing.T) {
	needFullRun(t, "promtool")
	k := newKubernetes(t)
	values := prepareFeatures(k)
	onVolume := slices.Concat(values, []string{"--set", "backup.s3=,backup.claim=backups"})
	k.apply(run(t, append([]string{"helm", "template", "rondo", checkout(chart)}, onVolume...)...), "--dry-run=server")
	k.helm("install", onVolume...)
	// Helm refuses a second release that has an object of the first.
	run(t, append([]string{"helm", "install", "second", checkout(chart), "--set", "sentinel.enabled=false,racks.onePodPerMachine=false"}, values...)...)

	if status := awaitExit(k.startPod("rondo-0", address(10), k.set.Template.Spec)); status != 1 {
		t.Fatalf("a new node without a rack exited with status %d, want 1", status)
	}
	for i := range 3 {
		k.apply(fmt.Sprintf("apiVersion: v1\nkind: Node\nmetadata: {name: machine-rondo-%d, labels: {topology.kubernetes.io/zone: zone-%[1]d}}", i))
		k.create(i, address(10+i))
	}
	k.expectMembers(3)
	run(t, k.client(writeKeys, "-h", k.host(0), "-p", "7379")...)
	checkClients(k)
	checkMonitoring(k)
	checkBackupJob(k)

	k.kubectl("delete", "node", "machine-rondo-1") // a member restarts without its label
	k.helm("upgrade", values...)
	k.rollOut(20)
	k.expectMembers(3)
	checkRacks(k)
	checkBackupJob(k)
	checkRestore(k)

	k.scale(4)
	k.helm("upgrade", "--reuse-values")
	if k.set.Replicas != 4 {
		t.Errorf("an upgrade has changed the autoscaler's 4 pods to %d", k.set.Replicas)
	}
}

// prepareFeatures creates all that the features need, and returns the flags of helm that turn them on.
func prepareFeatures(k *kubernetes) []string {
	k.defineKind("monitoring.coreos.com", "PodMonitor")
	k.defineKind("monitoring.coreos.com", "PrometheusRule")
	k.defineKind("cert-manager.io", "Certificate")
	s3 := harness.StartS3(k.t)
	k.t.Setenv("AWS_ACCESS_KEY_ID", s3.AccessKey)
	k.t.Setenv("AWS_SECRET_ACCESS_KEY", s3.SecretKey)
	k.follow("Configure the chart", "create secret")
	k.kubectl("patch", "secret", "rondo", "--patch", fmt.Sprintf(`{"stringData": {"user-odd.one": %q}}`, oddPassword))
	k.prepareClientTLS()
	k.shell("rondo cert client --out certs app")
	k.tlsFlags = append(k.tlsFlags, "--cert", k.home+"/certs/clients/app.crt", "--key", k.home+"/certs/clients/app.key")
	write(k.t, k.home+"/values.yaml", block(k.t, "containers.md", "Configure the chart", "users:"))
	return []string{"--values", k.home + "/values.yaml", "--values", "testdata/values.yaml",
		"--set", `settings.backup\.endpoint=` + exposeToPods(k.t, s3.Endpoint), "--set", "backup.publicKeys[0]=" + k.shell("rondo backup keygen backup.key")}
}

// exposeToPods returns a URL at which the pods reach an HTTP server on loopback.
func exposeToPods(t *testing.T, endpoint string) string {
	target, err := url.Parse(endpoint)
	must(t, err)
	proxy := httptest.NewUnstartedServer(httputil.NewSingleHostReverseProxy(target))
	must(t, proxy.Listener.Close())
	proxy.Listener, err = net.Listen("tcp", gateway+":0")
	must(t, err)
	proxy.Start()
	t.Cleanup(proxy.Close)
	return proxy.URL
}

func checkClients(k *kubernetes) {
	node := []string{"-h", k.host(1), "-p", "7379"}
	app := []string{"--user", "app", "-a", string(k.secrets["rondo"]["user-app"])}
	for _, c := range []struct {
		flags         []string
		command, want string
	}{
		{app, "SET app:1 x", "OK"},
		{app, "GET key1", "NOPERM"},
		{app, "CONSISTENCY", "ONE"},
		{[]string{"--user", "odd.one", "-a", oddPassword}, "GET key1", "NOPERM"},
		{nil, "ACL GETUSER odd.one", `~$(POD_NAME)"$$*`},
		{nil, "CONFIG GET maxmemory", "8000000000"},
		{nil, "CONFIG GET acllog-max-len", "77"},
		{[]string{"-p", "26379"}, "SENTINEL GET-MASTER-ADDR-BY-NAME shop", ".rondo-nodes.shop.svc\n27379"},
	} {
		if got := run(k.t, k.client("echo "+c.command+" | cli", slices.Concat(node, c.flags)...)...); !strings.Contains(got, c.want) {
			k.t.Errorf("%s with %q: got %q, want %q", c.command, c.flags, got, c.want)
		}
	}
	for lack, flags := range map[string][]string{"TLS": nil, "a certificate": {"--tls", "--cacert", k.home + "/certs/ca.crt"}} {
		if got, _ := try(k.redis("echo PING | cli", slices.Concat(node, app, flags)...)...); strings.Contains(got, "PONG") {
			k.t.Errorf("a client without %s was served", lack)
		}
	}
}

func checkRacks(k *kubernetes) {
	var ring struct{ Members []struct{ Name, Rack string } }
	must(k.t, json.Unmarshal([]byte(run(k.t, k.pods[0].admin("ring", "status", "--json")...)), &ring))
	for _, m := range ring.Members {
		if m.Rack != "zone-"+strings.TrimPrefix(m.Name, "rondo-") {
			k.t.Errorf("%s is in the rack %q", m.Name, m.Rack)
		}
	}
}

func checkMonitoring(k *kubernetes) {
	var scrape struct {
		Port, Path, Scheme string
		TLSConfig          struct {
			ServerName string
			CA         struct{ Secret struct{ Name, Key string } }
		}
	}
	k.get("podmonitor/rondo", "spec.podMetricsEndpoints[0]", &scrape)
	ca, host := scrape.TLSConfig.CA.Secret, fmt.Sprint(scrape.TLSConfig.ServerName, ":", k.port(scrape.Port))
	write(k.t, k.home+"/scrape.crt", string(k.secrets[ca.Name][ca.Key]))
	k.shell(fmt.Sprintf("curl -fsS --noproxy '*' --cacert scrape.crt --resolve %[1]s:%[2]s %[3]s://%[1]s%[4]s | grep -x 'rondo_ring_members 3'",
		host, k.pods[0].ip, scrape.Scheme, scrape.Path))
	k.shell("kubectl get prometheusrule/rondo --output 'jsonpath={.spec}' >rules.json; promtool check rules rules.json; grep RondoNodeDown rules.json")
	var files map[string]string
	k.get("configmap/rondo-dashboard", "data", &files)
	if strings.TrimSpace(files["rondo.json"]) != strings.TrimSpace(read(k.t, checkout("deploy/monitoring/dashboard.json"))) {
		k.t.Error("the chart has changed the dashboard")
	}
}

// checkBackupJob checks that the job makes a backup, and prunes the previous backup.
func checkBackupJob(k *kubernetes) {
	run(k.t, k.pods[0].admin("backup", "previous")...)
	if status := k.runJob("rondo-backup"); status != 0 {
		k.t.Fatalf("the backup job exited with status %d", status)
	}
	var list struct {
		Backups []struct{ Name, State string }
	}
	must(k.t, json.Unmarshal([]byte(run(k.t, k.pods[0].exec("rondo", "backup", "list", "--json")...)), &list))
	if b := list.Backups; len(b) != 1 || b[0].Name == "previous" || b[0].State != "finished" {
		k.t.Fatalf("the repository has %v, want only the job's backup", b)
	}
}

func checkRestore(k *kubernetes) {
	run(k.t, k.client("echo FLUSHALL | cli | grep -x OK", "-h", k.host(0), "-p", "7379")...)
	restore := k.pods[0].admin("restore", "latest", "--replace")
	if _, err := try(restore...); err == nil || !strings.Contains(err.Error(), "backup.key-file") {
		k.t.Fatalf("a restore without the private key: %v", err)
	}
	k.follow("Backups", "create secret")
	k.sync()
	run(k.t, restore...)
	k.expectMembers(3)
	k.checkKeys("the restore of an encrypted backup")
}
