//go:build blackbox

package packages

import (
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/internal/version"
	"github.com/rondokv/rondo/test/harness"
	"github.com/rondokv/rondo/test/testenv"
)

const (
	chart    = "deploy/helm/rondo"
	manifest = "deploy/kubernetes/rondo.yaml"
)

func TestChartMadeTheManifest(t *testing.T) {
	harness.Tool(t, "sha256sum")
	run(t, checkout("deploy/helm/manifest"), "--check")
	testenv.FullOnly(t, "comparison with Helm", func() {
		harness.Tool(t, "helm")
		run(t, "sh", "-ec", `"$1" | diff "$2" -`, "sh", checkout("deploy/helm/manifest"), checkout(manifest))
	})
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
		{"upgrade.accept=yes", "must be one of"},
		{"upgrade.gate=true,standalone=true", "needs the controller"},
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
		{"image.repository=a/rondo", `image: "a/rondo:` + version.Number + `"`},
		{"image.repository=a/rondo,image.tag=", `image: "a/rondo:` + version.Number + `"`},
		{"image.repository=a/rondo,image.tag=mine", `image: "a/rondo:mine"`},
		{"upgrade.accept=0.10", `RONDO_UPGRADE_ACCEPT, value: "0.10"`},
		{"podLabels.team=shop", "team: shop"},
		{"service.type=NodePort", "type: NodePort"},
		{"standalone=true", "replicas: 1\n"},
		{"standalone=true,replicaCount=0", "replicas: 0\n"},
		{"tier=null,service=null,podLabels=null,standalone=null,upgrade=null", "replicas: 3\n"}, // as after --reuse-values from release 0.4
	} {
		if out := run(t, "helm", "template", "rondo", checkout(chart), "--set", c.values); !strings.Contains(out, c.want) {
			t.Errorf("%s: the objects lack %q", c.values, c.want)
		}
	}
}

// The templates repeat the new defaults of values.yaml, for --reuse-values from release 0.5.
func TestChartHasOneSetOfDefaults(t *testing.T) {
	needFullRun(t, "helm")
	render := func(values string) string {
		return run(t, "helm", "template", "rondo", checkout(chart), "--set", "autoscaling.enabled=true"+values)
	}
	unset := ",controller=null,dnsCacheSeconds=null,autoscaling.minReplicas=null,autoscaling.maxReplicas=null" +
		",autoscaling.growAfterSeconds=null,autoscaling.shrinkAfterSeconds=null"
	if render("") != render(unset) {
		t.Error("the template rondo.defaults differs from values.yaml")
	}
}

// Helm reads its values as YAML 1.1, and writes them again for the node.
func TestChartKeepsTheMeaningOfSettings(t *testing.T) {
	needFullRun(t, "helm")
	dir := t.TempDir()
	render := func(settings string) (string, error) {
		write(t, dir+"/values.yaml", "settings: {"+settings+"}")
		return try("helm", "template", "rondo", checkout(chart), "--values", dir+"/values.yaml", "--show-only", "templates/statefulset.yaml")
	}
	if _, err := render("unixsocketperm: 0660"); err == nil || !strings.Contains(err.Error(), "in quotes") {
		t.Errorf("an octal mode without quotes: %v", err)
	}
	for _, mode := range []string{`"0660"`, "660"} {
		out, err := render("durability: no, repair: {interval: off}, pipeline-order: off, transfer.rate: off, unixsocketperm: " + mode)
		must(t, err)
		var set struct {
			Spec struct {
				Template struct {
					Metadata struct{ Annotations map[string]string }
				}
			}
		}
		_, statefulSet, _ := strings.Cut(out, "kind: StatefulSet\n") // the template has further objects
		must(t, yaml.Unmarshal([]byte(statefulSet), &set))
		settings := set.Spec.Template.Metadata.Annotations["rondo/settings"]
		write(t, dir+"/rondo.yml", settings)
		l, err := conf.Load(nil, dir+"/rondo.yml", nil)
		must(t, err)
		if l.Durability != conf.DurabilityNo || l.RepairInterval != 0 || l.PipelineOrder != conf.PipelineOrderOff || l.TransferRate != 0 || l.UnixSocketPerm != 0o660 {
			t.Errorf("the node misreads:\n%s", settings)
		}
	}
}
