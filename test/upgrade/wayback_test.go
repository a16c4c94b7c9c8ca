//go:build blackbox

package upgrade

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/conf"
	"github.com/rondokv/rondo/test/harness"
)

// The only ways back to 0.9 are an export, and a backup from before the upgrade.
func TestWayBack(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	dir, old := t.TempDir(), harness.LastRelease(t)
	repository, dump := filepath.Join(dir, "repository"), filepath.Join(dir, "dump.rdb")
	ring := startLastRelease(t, 3, "--backup.to", repository)
	first := ring.Nodes[0]
	data := writeSmallKeys(t, first)
	ring.Admin("backup", "before")
	before := between(*data, *data)
	stopAll(ring.Nodes)
	startWith("", ring.Nodes...)
	awaitWhole(t, ring)
	writeMore(t, first, data)
	ring.Admin("backup", "after")
	harness.Must(t, runTool(t, thisBuild(), "export", "--from", "redis://"+first.Forward, dump))
	stopAll(ring.Nodes)
	for _, n := range ring.Nodes {
		wantRefusal(t, n, old, "has format 17")
	}

	imported := harness.StartRondo(t, harness.Options{Binary: old})
	harness.Must(t, runTool(t, old, "import", dump, "--to", "redis://"+imported.Forward))
	awaitData(t, imported, data)

	restored := harness.StartRondo(t, harness.Options{Binary: old})
	_, err := restored.Run("admin", "restore", "after", "--from", repository)
	if !strings.Contains(fmt.Sprint(err), "version") {
		t.Errorf("0.9 should refuse the backup of this build for its version: %v", err)
	}
	mustRun(t, restored, "admin", "restore", "before", "--from", repository)
	awaitData(t, restored, &before)

	current := harness.StartRondo(t, harness.Options{})
	for name, want := range map[string]*records{"before": &before, "after": data} {
		mustRun(t, current, "admin", "restore", name, "--from", repository, "--replace")
		awaitData(t, current, want)
	}
}

func TestWayBackNamesAllNewSettings(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	guide, err := os.ReadFile("../../docs/upgrade.md")
	harness.Must(t, err)
	_, wayBack, _ := strings.Cut(string(guide), "\n## Go back to 0.9\n")
	wayBack, _, _ = strings.Cut(wayBack, "\n#")
	known, err := exec.CommandContext(t.Context(), harness.LastRelease(t), "config", "print").Output()
	harness.Must(t, err)
	var unknown []string
	for _, s := range conf.Settings() {
		if !regexp.MustCompile(`(?m)^(# )?` + regexp.QuoteMeta(s.Name) + `:`).Match(known) {
			unknown = append(unknown, s.Name)
		}
	}
	if len(unknown) == 0 || slices.ContainsFunc(unknown, func(name string) bool { return !strings.Contains(wayBack, "`"+name+"`") }) {
		t.Errorf("release 0.9 does not know the settings %q, and the guide says:\n%s", unknown, wayBack)
	}
}
