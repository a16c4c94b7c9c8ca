//go:build blackbox

package monitoring

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/rondokv/rondo/internal/proc"
	"github.com/rondokv/rondo/test/harness"
)

// The jobs of the example configuration, and one more cluster.
const (
	secureJob     = "rondo"
	standaloneJob = "rondo-standalone"
	plainJob      = "sessions"
)

// tool finds a program of Prometheus. The short tests run without it.
func tool(t *testing.T, name string) string {
	t.Helper()
	if testing.Short() {
		t.Skip("make monitoring runs this test")
	}
	return harness.Tool(t, name)
}

func TestPromtool(t *testing.T) {
	promtool := tool(t, "promtool")
	for _, args := range [][]string{
		{"check", "config", "--syntax-only", shipped + "prometheus.yml"},
		{"check", "rules", "--lint-fatal", shipped + "alerts.yml"},
		{"test", "rules", stories},
	} {
		if out, err := exec.Command(promtool, args...).CombinedOutput(); err != nil {
			t.Errorf("promtool %v: %v\n%s", args, err, out)
		}
	}
}

// TestPrometheus has one Prometheus watch two clusters and a standalone node, first healthy and then with nodes killed.
func TestPrometheus(t *testing.T) {
	program := tool(t, "prometheus")
	secure := startSecureRing(t, 3)
	plain := harness.StartRing(t, 3, harness.Options{})
	standalone := harness.StartRondo(t, harness.Options{})
	p := startPrometheus(t, program, secure, plain, standalone)
	d := readDashboard(t)

	stop := startLoad(t, append([]*harness.Node{standalone}, secure.Nodes...))
	secure.backUp(t)
	await(t, "each node is scraped ten times", func() error {
		return p.expect(`count(sum_over_time(rondo:up[1h]) >= 10)`, "7")
	})
	await(t, "the dashboard has data", func() error { return p.checkDashboard(t, d, secureJob) })
	stop()
	// Pending alerts count too: they would fire if the test were longer.
	if err := p.expect(`count_over_time(ALERTS[1h])`); err != nil {
		t.Errorf("alerts on healthy nodes: %v", err)
	}
	p.awaitAvailability(t, d, map[string]string{secureJob: "0", plainJob: "0", standaloneJob: "0"})

	killed := []*harness.Node{secure.Nodes[2], plain.Nodes[1], plain.Nodes[2]}
	for _, n := range killed {
		n.Kill()
	}
	firing := []string{"RondoNoQuorum " + plainJob}
	p.awaitAlerts(t, firing)
	standalone.Kill()
	p.awaitAlerts(t, append(firing,
		"RondoNodeDown "+secureJob, "RondoScrapeFailed "+secureJob+" "+killed[0].Admin,
		"RondoNodeDown "+plainJob, "RondoScrapeFailed "+plainJob+" "+killed[1].Admin, "RondoScrapeFailed "+plainJob+" "+killed[2].Admin,
		"RondoAllNodesDown "+standaloneJob))
	p.awaitAvailability(t, d, map[string]string{secureJob: "1", plainJob: "2", standaloneJob: "3"})

	for _, n := range append(killed, standalone) {
		n.Start()
	}
	p.awaitAlerts(t, nil)
	p.awaitAvailability(t, d, map[string]string{secureJob: "0", plainJob: "0", standaloneJob: "0"})
}

// await repeats a check until it passes. Its limit is above the longest "for" that the test waits for.
func await(t *testing.T, goal string, check func() error) {
	t.Helper()
	began := time.Now()
	harness.Eventually(t, 3*time.Minute, goal, check)
	t.Logf("after %v: %s", time.Since(began).Round(time.Second), goal)
}

// prometheus is a running server.
type prometheus struct{ addr string }

// startPrometheus runs the example configuration with the nodes' addresses and shorter intervals, and with the rule file unchanged.
func startPrometheus(t *testing.T, program string, secure *secureRing, plain *harness.Ring, standalone *harness.Node) prometheus {
	t.Helper()
	config := strings.NewReplacer(
		"15s", "2s", "10.0.1.1:18379", standalone.Admin,
		"10.0.0.1:18379", secure.Nodes[0].Admin, "10.0.0.2:18379", secure.Nodes[1].Admin, "10.0.0.3:18379", secure.Nodes[2].Admin,
	).Replace(read(t, shipped+"prometheus.yml"))
	config += fmt.Sprintf("- {job_name: %s, static_configs: [{targets: [%q, %q, %q]}]}\n",
		plainJob, plain.Nodes[0].Admin, plain.Nodes[1].Admin, plain.Nodes[2].Admin)
	for _, host := range matches(`([\w.-]+):\d+`, config) {
		if host != "127.0.0.1" {
			t.Fatalf("prometheus.yml has a target on %s, which is no node of this test", host)
		}
	}
	dir := t.TempDir()
	for name, text := range map[string]string{"prometheus.yml": config, "alerts.yml": read(t, shipped+"alerts.yml"), "ca.crt": read(t, secure.ca)} {
		if err := os.WriteFile(filepath.Join(dir, name), []byte(text), 0o600); err != nil {
			t.Fatal(err)
		}
	}
	port := harness.ReservePort(t)
	p, log := prometheus{fmt.Sprintf("127.0.0.1:%d", port)}, filepath.Join(dir, "log")
	running, err := proc.Start(exec.Command(program, "--web.listen-address", p.addr,
		"--config.file", filepath.Join(dir, "prometheus.yml"), "--storage.tsdb.path", filepath.Join(dir, "data")), proc.Options{Log: log})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		running.Kill()
		if t.Failed() {
			t.Logf("prometheus ended its log with:\n%s", proc.Tail(log, 20))
		}
	})
	return p
}

type sample struct {
	Metric map[string]string
	Value  [2]any // the time, and the value as text
}

// query evaluates an expression now.
func (p prometheus) query(expr string) ([]sample, error) {
	client := http.Client{Timeout: time.Minute}
	reply, err := client.PostForm("http://"+p.addr+"/api/v1/query", url.Values{"query": {expr}})
	if err != nil {
		return nil, err
	}
	var body struct {
		Error string
		Data  struct{ Result []sample }
	}
	if err := errors.Join(json.NewDecoder(reply.Body).Decode(&body), reply.Body.Close()); err != nil {
		return nil, err
	}
	if body.Error != "" {
		return nil, fmt.Errorf("%s: %s", expr, body.Error)
	}
	return body.Data.Result, nil
}

// expect returns an error unless an expression has exactly these values.
func (p prometheus) expect(expr string, values ...string) error {
	got, err := p.query(expr)
	if err == nil && !slices.EqualFunc(got, values, func(s sample, value string) bool { return s.Value[1] == value }) {
		return fmt.Errorf("%s is %v, want %v", expr, got, values)
	}
	return err
}

// awaitAlerts waits until exactly these alerts fire. An alert is its name, its job and, if it has one, its instance.
func (p prometheus) awaitAlerts(t *testing.T, want []string) {
	t.Helper()
	want = slices.Sorted(slices.Values(want))
	await(t, fmt.Sprintf("the alerts are %q", want), func() error {
		alerts, err := p.query(`ALERTS{alertstate="firing"}`)
		var got []string
		for _, a := range alerts {
			got = append(got, strings.TrimSpace(a.Metric["alertname"]+" "+a.Metric["job"]+" "+a.Metric["instance"]))
		}
		if slices.Sort(got); err == nil && !slices.Equal(got, want) {
			return fmt.Errorf("they are %q", got)
		}
		return err
	})
}

// awaitAvailability waits until the first panel shows a value for each job.
func (p prometheus) awaitAvailability(t *testing.T, d dashboard, want map[string]string) {
	t.Helper()
	await(t, fmt.Sprintf("the panel %s shows %v", d.Panels[0].Title, want), func() (err error) {
		for job, value := range want {
			err = errors.Join(err, p.expect(fill(d.Panels[0].Targets[0].Expr, job), value))
		}
		return err
	})
}

// fill replaces the dashboard's variables as Grafana does when all instances are selected.
func fill(expr, job string) string {
	return strings.NewReplacer("$job", job, "$instance", ".+", "$__rate_interval", "1m").Replace(expr)
}

// checkDashboard returns an error unless each variable and query of the dashboard has data.
func (p prometheus) checkDashboard(t *testing.T, d dashboard, job string) (err error) {
	t.Helper()
	for _, v := range d.Templating.List {
		if v.Type == "query" {
			selector, label := labelValues(t, v.Query)
			err = errors.Join(err, p.hasData(v.Name, fill(selector, job), []string{label}))
		}
	}
	for _, panel := range d.Panels {
		for _, target := range panel.Targets {
			if strings.Contains(target.Expr, "vector(") || strings.Contains(target.Expr, "absent") {
				t.Fatalf("%s has data whatever the nodes export", panel.Title)
			}
			err = errors.Join(err, p.hasData(panel.Title, fill(target.Expr, job), matches(`{{(\w+)}}`, target.LegendFormat)))
		}
	}
	return err
}

// hasData returns an error unless an expression has a sample that is a number and has all the labels.
func (p prometheus) hasData(owner, expr string, labels []string) error {
	got, err := p.query(expr)
	shows := func(s sample) bool {
		return s.Value[1] != "NaN" && !slices.ContainsFunc(labels, func(label string) bool { return s.Metric[label] == "" })
	}
	if err == nil && !slices.ContainsFunc(got, shows) {
		return fmt.Errorf("%s: %s is %v, want a number with the labels %v", owner, expr, got, labels)
	}
	return err
}
