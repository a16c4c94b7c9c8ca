//go:build blackbox

package monitoring

import (
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestNames checks that a node exports each metric and label that the dashboard and the rules name.
func TestNames(t *testing.T) {
	ring := startSecureRing(t, 2)
	ring.backUp(t)
	exported := labelsByMetric(ring.metrics(t))
	exported["up"] = nil // Prometheus adds it
	rules := readRules(t)
	for _, r := range rules {
		if r.Record != "" {
			exported[r.Record] = nil
		}
	}
	check := func(owner, expr string, shown []string) {
		metrics, labels := namesIn(expr)
		if len(metrics) == 0 {
			t.Errorf("%s reads no metric", owner)
		}
		known := []string{"job", "instance"}
		for _, metric := range metrics {
			has, ok := exported[metric]
			if !ok {
				t.Errorf("%s: the node exports no metric %s", owner, metric)
			}
			known = append(known, has...)
		}
		for _, label := range append(labels, shown...) {
			if !slices.Contains(known, label) {
				t.Errorf("%s: none of %v has the label %s", owner, metrics, label)
			}
		}
	}
	for _, r := range rules {
		check(r.Alert+r.Record, r.Expr, matches(`\$labels\.(\w+)`, r.Annotations["summary"]))
	}
	d := readDashboard(t)
	for _, p := range d.Panels {
		for _, target := range p.Targets {
			check(p.Title, target.Expr, matches(`{{(\w+)}}`, target.LegendFormat))
		}
	}
	for _, v := range d.Templating.List {
		if v.Type == "query" {
			selector, label := labelValues(t, v.Query)
			check(v.Name, selector, []string{label})
		}
	}
}

// labelValues returns the arguments of a variable's query.
func labelValues(t *testing.T, query string) (selector, label string) {
	t.Helper()
	m := regexp.MustCompile(`^label_values\((.+), (\w+)\)$`).FindStringSubmatch(query)
	if m == nil {
		t.Fatalf("%q is no call of label_values", query)
	}
	return m[1], m[2]
}

// labelsByMetric returns the names of the metrics on a page, with the names of their labels.
func labelsByMetric(page string) map[string][]string {
	all := map[string][]string{}
	for _, m := range regexp.MustCompile(`(?m)^(\w+)(.*)$`).FindAllStringSubmatch(page, -1) {
		all[m[1]] = matches(`(\w+)="`, m[2])
	}
	return all
}

// namesIn returns the metrics and labels of a PromQL expression. Each word that is no label, function or operator counts as a metric,
// so a misspelled name cannot hide.
func namesIn(expr string) (metrics, labels []string) {
	expr = regexp.MustCompile(`"[^"]*"|\[[^]]*]`).ReplaceAllString(expr, "")
	expr = regexp.MustCompile(`{[^}]*}|\b(by|on|without|ignoring) \([^)]*\)`).ReplaceAllStringFunc(expr, func(list string) string {
		labels = append(labels, matches(`(\w+)`, list[strings.IndexAny(list, "{("):])...)
		return ""
	})
	for _, word := range matches(`\b([a-zA-Z_][\w:]*(\s*\()?)`, expr) {
		if !strings.HasSuffix(word, "(") && !slices.Contains([]string{"and", "or", "unless", "bool"}, word) {
			metrics = append(metrics, word)
		}
	}
	return metrics, labels
}
