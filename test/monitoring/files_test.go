//go:build blackbox

package monitoring

import (
	"encoding/json"
	"os"
	"regexp"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/rondokv/rondo/test/harness"
)

func TestMain(m *testing.M) { os.Exit(harness.Main(m)) }

const (
	root    = "../../"
	shipped = root + "deploy/monitoring/"
	stories = "testdata/alerts_test.yml"
)

// rule is an alerting rule or a recording rule.
type rule struct {
	Alert, Record, Expr string
	Labels, Annotations map[string]string
}

type dashboard struct {
	Templating struct {
		List []struct{ Name, Type, Query string }
	}
	Panels []panel
}

type panel struct {
	Type, Title, Description string
	Targets                  []struct{ Expr, LegendFormat string }
	FieldConfig              struct{ Defaults struct{ Unit string } }
}

func read(t *testing.T, path string) string {
	t.Helper()
	text, err := os.ReadFile(path)
	if err != nil {
		t.Fatal(err)
	}
	return string(text)
}

func readRules(t *testing.T) (rules []rule) {
	t.Helper()
	var file struct{ Groups []struct{ Rules []rule } }
	if err := yaml.Unmarshal([]byte(read(t, shipped+"alerts.yml")), &file); err != nil {
		t.Fatal(err)
	}
	for _, g := range file.Groups {
		rules = append(rules, g.Rules...)
	}
	if len(rules) == 0 {
		t.Fatal("alerts.yml has no rules")
	}
	return rules
}

// readDashboard returns the dashboard without the headings of its rows.
func readDashboard(t *testing.T) (d dashboard) {
	t.Helper()
	if err := json.Unmarshal([]byte(read(t, shipped+"dashboard.json")), &d); err != nil {
		t.Fatal(err)
	}
	if d.Panels = slices.DeleteFunc(d.Panels, func(p panel) bool { return p.Type == "row" }); len(d.Panels) == 0 {
		t.Fatal("dashboard.json has no panels")
	}
	return d
}

// matches returns the first group of each match of a pattern.
func matches(pattern, text string) (found []string) {
	for _, m := range regexp.MustCompile(pattern).FindAllStringSubmatch(text, -1) {
		found = append(found, m[1])
	}
	return found
}

// TestAlertsAreExplained checks that the manual and the rules have the same alerts and severities, that the pointer of each alert leads
// to a heading, and that each alert fires in a story.
func TestAlertsAreExplained(t *testing.T) {
	documented := matches("(?m)^\\| (`Rondo\\w+` \\| \\w+) \\|", read(t, root+"docs/monitoring.md"))
	var defined []string
	for _, r := range readRules(t) {
		if r.Alert == "" {
			continue
		}
		defined = append(defined, "`"+r.Alert+"` | "+r.Labels["severity"])
		if r.Annotations["summary"] == "" {
			t.Errorf("%s has no summary", r.Alert)
		}
		page, anchor, _ := strings.Cut(r.Annotations["manual"], "#")
		hasAnchor := func(heading string) bool { return strings.ReplaceAll(strings.ToLower(heading), " ", "-") == anchor }
		if !slices.ContainsFunc(matches(`(?m)^#+ (.*)$`, read(t, root+page)), hasAnchor) {
			t.Errorf("%s: %s has no heading #%s", r.Alert, page, anchor)
		}
		if !strings.Contains(read(t, stories), `alertname="`+r.Alert+`"`) {
			t.Errorf("%s fires in no story of %s", r.Alert, stories)
		}
	}
	if !slices.Equal(defined, documented) {
		t.Errorf("alerts.yml has\n%s\ndocs/monitoring.md has\n%s", strings.Join(defined, "\n"), strings.Join(documented, "\n"))
	}
}

func TestPanelsAreExplained(t *testing.T) {
	for _, p := range readDashboard(t).Panels {
		if p.Description == "" || p.FieldConfig.Defaults.Unit == "" || len(p.Targets) == 0 {
			t.Errorf("the panel %q lacks a description, a unit or a query", p.Title)
		}
	}
}
