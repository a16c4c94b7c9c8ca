//go:build blackbox

package kubernetes

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/gomodule/redigo/redis"

	"github.com/rondokv/rondo/test/harness"
)

const (
	// oddPassword would break YAML, JSON or a shell that got it without quotes.
	oddPassword = `a "b' \n $(POD_NAME) %s *}`
	zoneLabel   = "topology.kubernetes.io/zone"
)

// One release has client TLS, users, Sentinel, racks and monitoring.
func TestFeatures(t *testing.T) {
	s := newScenario(t, medium)
	harness.Tool(t, "promtool")
	values := prepareFeatures(s)
	s.run(`helm template rondo "$CHART" ` + values + " | kubectl apply --dry-run=server --validate=strict --warnings-as-errors --filename -")
	s.install(values)
	// Helm refuses a second release that has an object of the first.
	s.step(`helm install second "$CHART" --values "$SMALL" %s --set sentinel.enabled=false,replicaCount=0; helm uninstall second`, values)

	s.awaitPod("rondo-0", "fails without a rack", pod.hasFailed)
	s.step("kubectl label node machine %s=zone-a", zoneLabel)
	founders := s.awaitSize(3)
	s.load.start()
	checkClients(s)
	checkSentinel(s)
	checkMonitoring(s)

	s.step("kubectl label node machine %s-; kubectl delete pod rondo-1", zoneLabel) // a member restarts without the label
	s.awaitMembers(founders)
	s.step("kubectl label node machine %s=zone-b", zoneLabel)
	s.scale(4)
	members := s.awaitSize(4)
	ring, err := s.ring(s.api.pod("rondo-0"))
	harness.Must(t, err)
	for i, want := range []string{"zone-a", "zone-a", "zone-a", "zone-b"} {
		if got := member(ring, fmt.Sprint("rondo-", i)).Rack; got != want {
			t.Errorf("rondo-%d is in the rack %q, want %q", i, got, want)
		}
	}

	s.upgrade("autoscaled=true") // keeps the size
	s.load.awaitWrites()
	s.awaitMembers(members)
	s.upgrade("autoscaled=false") // the controller needs TLS to remove the node
	s.awaitMembers(founders)
	s.load.finish()
}

// prepareFeatures creates all that the features need, and returns the flags of helm that turn them on.
func prepareFeatures(s *scenario) string {
	defineKind(s, "monitoring.coreos.com", "PodMonitor")
	defineKind(s, "monitoring.coreos.com", "PrometheusRule")
	defineKind(s, "cert-manager.io", "Certificate")
	s.addVolumes(4, "fast")
	s.run("kubectl label node machine disk=ssd; kubectl create priorityclass databases")
	createS3Secret(s, &harness.S3{AccessKey: "unused", SecretKey: "unused"})
	s.write("patch.json", fmt.Sprintf(`{"stringData": {"user-odd.one": %q}}`, oddPassword))
	s.run("kubectl patch secret rondo --patch-file patch.json")
	prepareClientTLS(s)
	s.write("values.yaml", s.manual("nodeLabel:"))
	return fmt.Sprintf("--values values.yaml --values %q", testdata("features.yaml"))
}

// defineKind lets the API server store the objects of an operator. It does not check their fields.
func defineKind(s *scenario, group, kind string) {
	plural := strings.ToLower(kind) + "s"
	s.apply(fmt.Sprintf(`apiVersion: apiextensions.k8s.io/v1
kind: CustomResourceDefinition
metadata: {name: %[3]s.%[1]s}
spec: {group: %[1]s, scope: Namespaced, names: {kind: %[2]s, plural: %[3]s},
  versions: [{name: v1, served: true, storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}`, group, kind, plural))
	s.await("the kind "+kind, func() error {
		_, err := s.try("kubectl get " + plural)
		return err
	})
}

// prepareClientTLS creates the certificates. All later connections use TLS.
func prepareClientTLS(s *scenario) {
	s.run(s.manual("kubectl create secret generic rondo-client-tls") + "rondo cert client --out certs app")
	certificate, err := tls.LoadX509KeyPair(s.home+"/certs/clients/app.crt", s.home+"/certs/clients/app.key")
	harness.Must(s.t, err)
	authority := x509.NewCertPool()
	authority.AppendCertsFromPEM([]byte(s.read(s.home + "/certs/ca.crt")))
	s.dialer.tls.Store(&tls.Config{RootCAs: authority, Certificates: []tls.Certificate{certificate}})
}

func checkClients(s *scenario) {
	addr := s.dialer.forwardPort()
	app := []redis.DialOption{redis.DialUsername("app"), redis.DialPassword(s.api.secret("rondo", "user-app"))}
	s.expect(addr, "SET app:1 x", "OK", app...)
	s.expect(addr, "GET key1", "NOPERM", app...)
	s.expect(addr, "CONSISTENCY", "ONE", app...)
	s.expect(addr, "GET key1", "NOPERM", redis.DialUsername("odd.one"), redis.DialPassword(oddPassword))
	s.expect(addr, "ACL GETUSER odd.one", `~$(POD_NAME)"$$*`)
	s.expect(addr, "CONFIG GET maxmemory", "8000000000")
	s.expect(addr, "CONFIG GET acllog-max-len", "77")
	for lack, option := range map[string]redis.DialOption{
		"TLS":           redis.DialUseTLS(false),
		"a certificate": redis.DialTLSConfig(&tls.Config{RootCAs: s.dialer.tls.Load().RootCAs}),
	} {
		_, err := s.dialer.ask(addr, "PING", option)
		if err == nil {
			s.t.Errorf("a client without %s was served", lack)
		}
	}
}

func checkSentinel(s *scenario) {
	s.await("a write to the primary that Sentinel names", func() error {
		primary, err := redis.Strings(s.dialer.ask(s.dialer.sentinelPort(), "SENTINEL GET-MASTER-ADDR-BY-NAME shop"))
		harness.Must(s.t, err)
		addr := strings.Join(primary, ":")
		if !strings.HasSuffix(addr, ".rondo-nodes."+s.namespace+".svc:27379") {
			s.t.Fatalf("Sentinel names %s", addr)
		}
		_, err = s.dialer.ask(addr, "SET sentinel x")
		return err
	})
}

func checkMonitoring(s *scenario) {
	var scrape struct {
		Port, Path, Scheme string
		TLSConfig          struct {
			ServerName string
			CA         struct{ Secret struct{ Name, Key string } }
		}
	}
	harness.Must(s.t, json.Unmarshal([]byte(s.run("kubectl get podmonitor/rondo --output 'jsonpath={.spec.podMetricsEndpoints[0]}'")), &scrape))
	port := s.run(fmt.Sprintf("kubectl get pod/rondo-0 --output 'jsonpath={.spec.containers[0].ports[?(@.name==%q)].containerPort}'", scrape.Port))
	s.write("scrape.crt", s.api.secret(scrape.TLSConfig.CA.Secret.Name, scrape.TLSConfig.CA.Secret.Key))
	s.step("curl -fsS --cacert scrape.crt --resolve %[1]s:%[2]s %[3]s://%[1]s%[4]s | grep -x 'rondo_ring_members 3'",
		scrape.TLSConfig.ServerName+":"+port, s.api.pod("rondo-0").Status.PodIP, scrape.Scheme, scrape.Path)
	s.run("kubectl get prometheusrule/rondo --output 'jsonpath={.spec}' >rules.json; promtool check rules rules.json; grep RondoNodeDown rules.json")
	var dashboard struct{ Data map[string]string }
	s.api.get("api/v1", "configmaps/rondo-dashboard", &dashboard)
	if strings.TrimSpace(dashboard.Data["rondo.json"]) != strings.TrimSpace(s.read(checkout("deploy/monitoring/dashboard.json"))) {
		s.t.Error("the chart has changed the dashboard")
	}
}
