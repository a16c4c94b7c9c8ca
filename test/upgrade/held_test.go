//go:build blackbox

package upgrade

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/rondokv/rondo/test/harness"
)

const needsAccept = "upgrade.accept"

// hold is a state in which an operator with upgrade.finish: manual can leave release 0.9.
type hold struct {
	name     string
	finished bool // finish-upgrade has ended the hold
	manual   bool // the setting stays for this build
}

func (h hold) refused() bool { return h.manual || !h.finished }

// This build refuses the data of an operator who has asked for a way back, until the operator accepts the upgrade.
func TestHold(t *testing.T) {
	t.Parallel()
	holds := []hold{
		{name: "unfinished without the setting"},
		{name: "unfinished with the setting", manual: true},
		{name: "finished with the setting", finished: true, manual: true},
		{name: "finished without the setting", finished: true},
	}
	if testing.Short() {
		holds = holds[:1]
	}
	for _, h := range holds {
		for _, shape := range []string{"cluster", "standalone", "not joinable"} {
			t.Run(h.name+"/"+shape, func(t *testing.T) {
				t.Parallel()
				h.upgrade(t, startHeld(t, shape))
			})
		}
	}
}

// startHeld starts nodes of 0.9 that have all stored a hold. In a cluster, only one member has the setting.
func startHeld(t *testing.T, shape string) (nodes []*harness.Node) {
	o := harness.Options{Binary: harness.LastRelease(t), Flags: []string{holdFlag}}
	switch shape {
	case "cluster":
		o.Flags, o.FlagsOf = patient(), func(number int) []string { return map[int][]string{3: {holdFlag}}[number] }
		nodes = harness.StartRing(t, 3, o).Nodes
	case "not joinable":
		o.Flags = append(o.Flags, "--peer", "0.0.0.0:0")
		fallthrough
	default:
		nodes = append(nodes, harness.StartRondo(t, o))
	}
	for _, n := range nodes {
		awaitOutput(t, n, "status", "rondo admin ring finish-upgrade")
	}
	return nodes
}

// setFlag adds or removes a flag for the next start of some nodes.
func setFlag(flag string, on bool, nodes ...*harness.Node) {
	for _, n := range nodes {
		n.Options.Flags = slices.DeleteFunc(slices.Clone(n.Options.Flags), func(f string) bool { return f == flag })
		if on {
			n.Options.Flags = append(n.Options.Flags, flag)
		}
	}
}

func (h hold) upgrade(t *testing.T, nodes []*harness.Node) {
	first, old := nodes[0], harness.LastRelease(t)
	data := writeSmallKeys(t, first)
	if h.finished {
		mustRun(t, first, "admin", "ring", "finish-upgrade")
	}
	first.Kill() // the refusal must also leave the logs of a crash as they are
	stopAll(nodes)
	setFlag(holdFlag, h.manual, nodes...)
	if h.refused() {
		for _, n := range nodes {
			wantRefusal(t, n, thisBuild(), needsAccept)
		}
		startWith(old, nodes...)
		awaitData(t, first, data)
		writeMore(t, first, data)
		stopAll(nodes)
		for _, n := range nodes {
			n.Options.Env = []string{"RONDO_UPGRADE_ACCEPT=0.10"}
		}
		if h.manual {
			first.Options.Env = nil
			setFlag(acceptFlag, true, first)
		}
	}
	startWith("", nodes...)
	wantFinished(t, nodes)
	awaitData(t, first, data)
	writeMore(t, first, data)

	// The data now has format 17. Release 0.9 refuses it, and this build needs no further acceptance.
	stopAll(nodes)
	setFlag(acceptFlag, false, nodes...)
	setFlag(holdFlag, true, nodes...)
	for _, n := range nodes {
		n.Options.Env = nil
		wantRefusal(t, n, old, "has format 17")
	}
	startWith("", nodes...)
	awaitData(t, first, data)
}

// wantFinished expects that nodes of this build finish their upgrade without an operator.
func wantFinished(t *testing.T, nodes []*harness.Node) {
	t.Helper()
	for _, n := range nodes {
		if len(nodes) > 1 {
			n.AwaitLog(allUpgraded)
		}
		if out, _ := n.Run("status"); len(out) == 0 || strings.Contains(string(out), "unfinished") { // a node may still be catching up
			t.Errorf("the status of %s:\n%s", n, out)
		}
		harness.Must(t, checkOutput(n, "admin ring finish-upgrade", "already finished"))
	}
}

// The setting also protects the data of a release that had no such setting.
func TestManualRefusesOlderFormats(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	for _, r := range []release{releases()[0], release03(), release08()} {
		dir := filepath.Join(unpack(t, r.standalone()), "killed")
		n := harness.StartRondo(t, harness.Options{Flags: []string{holdFlag}})
		n.Stop()
		n.Dir = dir
		wantRefusal(t, n, thisBuild(), needsAccept)
		setFlag(acceptFlag, true, n)
		n.Start()
		data := loadContents(t, dir+".json")
		awaitData(t, n, &data.records)
	}
}

// A new cluster has no earlier release to go back to, so the setting holds nothing.
func TestNewClusterWithManual(t *testing.T) {
	t.Parallel()
	wantFinished(t, harness.StartRing(t, 3, harness.Options{Flags: []string{holdFlag}}).Nodes)
}

// A restore leaves the backup as it is, so the backup of a held upgrade needs no acceptance.
func TestRestoreOfHeldBackup(t *testing.T) {
	skipIfShort(t)
	t.Parallel()
	source, repository := startHeld(t, "standalone")[0], filepath.Join(t.TempDir(), "repository")
	data := writeSmallKeys(t, source)
	source.Stop()
	source.StartWith("--backup.to", repository)
	mustRun(t, source, "admin", "backup", "held")
	target := harness.StartRondo(t, harness.Options{Flags: []string{holdFlag}})
	mustRun(t, target, "admin", "restore", "held", "--from", repository)
	awaitData(t, target, data)
	target.Stop()
	target.Start()
	wantFinished(t, []*harness.Node{target})
}
